// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package miner

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
)

// sliceTime is how long a fill runs between two reports of its progress.
const sliceTime = 15 * time.Millisecond

// endOfSlice is a signal of upstream's builder that sessions have no other use for.
const endOfSlice = commitInterruptNewHead

// commitInSlices takes a group of the pool's transactions, and pauses now and then for a report. It goes on in the same
// queue, so the order is that of one call.
func (s *Session) commitInSlices(ctx context.Context, config Config, pending senders, signal *atomic.Int32, report func()) error {
	env := s.env
	queue := newTransactionsByPriceAndNonce(env.signer, pending, env.header.BaseFee)
	noBlobs := newTransactionsByPriceAndNonce(env.signer, nil, env.header.BaseFee)
	for {
		miner := s.fillMiner(config)
		pause := time.AfterFunc(sliceTime, func() { signal.CompareAndSwap(commitInterruptNone, endOfSlice) })
		err := miner.commitTransactions(ctx, env, queue, noBlobs, signal)
		pause.Stop()
		if !errors.Is(err, errBlockInterruptedByNewHead) {
			return err
		}
		signal.CompareAndSwap(endOfSlice, commitInterruptNone)
		report()
	}
}

// newReporter returns a function that shows the transactions added from now on, to Progress and to a listener, which may be nil.
func (s *Session) newReporter(listener func(txs [][]byte)) func() {
	var taken []*types.Transaction // a copy, since a rollback lets the block's own list be overwritten
	start := len(s.env.txs)
	return func() {
		added := s.env.txs[start+len(taken):]
		taken = append(taken, added...)
		shown := taken
		s.progress.Store(&shown)
		if listener != nil && len(added) > 0 {
			listener(encodeTxs(added))
		}
	}
}

// Progress returns the encoded transactions that the running Fill has added, from an index on. It lags by a few
// milliseconds, and does not wait for the Fill.
func (s *Session) Progress(from uint64) [][]byte {
	taken := s.progress.Load()
	if taken == nil || from > uint64(len(*taken)) {
		return nil
	}
	return encodeTxs((*taken)[from:])
}

func encodeTxs(txs []*types.Transaction) [][]byte {
	raw := make([][]byte, len(txs))
	for i, tx := range txs {
		raw[i], _ = tx.MarshalBinary() // the pool has only what encodes
	}
	return raw
}
