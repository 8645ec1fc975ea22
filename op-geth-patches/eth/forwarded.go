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

package eth

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/ethereum/go-ethereum/core/txpool/legacypool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"
)

const (
	// forwardedCheck is how often the sequencer is asked, and how old a transaction must be for that.
	forwardedCheck = 5 * time.Second
	// forwardedQuestions bounds one check: questions count against the same rate limit as the users' transactions.
	forwardedQuestions = 32
)

// forwarded drops the pool's copies of forwarded transactions that the sequencer no longer has. A pool never expires a
// pending transaction, so its sender would sign all later ones behind a nonce gap.
type forwarded struct {
	sequencer *rpc.Client
	pool      *legacypool.LegacyPool

	stop    context.CancelFunc
	stopped chan struct{}
}

func (f *forwarded) Start() error {
	ctx, stop := context.WithCancel(context.Background())
	f.stop = stop
	f.stopped = make(chan struct{})
	go func() {
		defer close(f.stopped)
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(forwardedCheck):
				f.check(ctx)
			}
		}
	}()
	return nil
}

func (f *forwarded) Stop() error {
	f.stop()
	<-f.stopped
	return nil
}

func (f *forwarded) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, forwardedCheck)
	defer cancel()
	for _, tx := range f.sample() {
		var known *struct{}
		if err := f.sequencer.CallContext(ctx, &known, "eth_getTransactionByHash", tx.Hash()); err != nil {
			log.Debug("Sequencer does not say whether it has a forwarded transaction", "tx", tx.Hash(), "err", err)
			continue
		}
		if known != nil {
			continue
		}
		log.Info("Dropping a forwarded transaction that the sequencer no longer has", "tx", tx.Hash())
		f.pool.Drop(tx.Hash())
	}
}

// sample draws from the senders' next transactions that have waited. Each later one becomes the next in its turn.
func (f *forwarded) sample() (txs []*types.Transaction) {
	pending, _ := f.pool.Content()
	for _, own := range pending {
		if len(own) > 0 && time.Since(own[0].Time()) >= forwardedCheck {
			txs = append(txs, own[0])
		}
	}
	rand.Shuffle(len(txs), func(i, j int) { txs[i], txs[j] = txs[j], txs[i] })
	return txs[:min(len(txs), forwardedQuestions)]
}

// Forwards says whether transactions are passed on to a sequencer.
func (s *Ethereum) Forwards() bool { return s.seqRPCService != nil }
