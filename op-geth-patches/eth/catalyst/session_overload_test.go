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

package catalyst

import (
	"context"
	"net/http"
	"runtime"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/stretchr/testify/require"
)

// aheadOfPool opens a session on a block that is not the head yet. The pool has one transaction for it.
func aheadOfPool(t *testing.T) (n *opNode, next *miner.Session, parent common.Hash) {
	n = startWithPool(t, opNodeOptions{})
	s := openHead(t, n)
	fill(t, s, miner.FillOptions{})
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.addTxs(opTransfer(80, 0, opRecipient(80)))
	next, _ = openSessionOn(t, n, sealed.Block.Header(), n.attrs(sealed.Block.Header()))
	return n, next, sealed.Block.Hash()
}

// On one processor, users' transactions and new connections wait for a fill. That fill outlasts its own time, as it waits for the pool.
func TestLateFillGoesBeforeNewTransactions(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	n, next, parent := aheadOfPool(t)
	_, _, err := next.Fill(t.Context(), miner.FillOptions{MaxTime: time.Nanosecond, Patience: time.Millisecond})
	require.ErrorIs(t, err, miner.ErrPoolBehind, "patience ends")

	filled := make(chan int, 1)
	go func() {
		res, _, _ := next.Fill(t.Context(), miner.FillOptions{MaxTime: time.Nanosecond, Patience: time.Minute})
		filled <- len(res)
	}()
	sent := opTransfer(0, 0, opRecipient(1)) // its nonce is used, so the fill cannot take it
	send := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		return n.eth.APIBackend.SendTx(ctx, sent)
	}
	require.Eventually(t, func() bool { return send() == context.DeadlineExceeded }, time.Minute, time.Millisecond)
	connect := func(within time.Duration) error {
		client := http.Client{Timeout: within, Transport: &http.Transport{DisableKeepAlives: true}}
		res, err := client.Get(n.stack.HTTPEndpoint())
		if err != nil {
			return err
		}
		return res.Body.Close()
	}
	require.ErrorIs(t, connect(200*time.Millisecond), context.DeadlineExceeded)
	n.setHead(parent)
	require.NoError(t, connect(time.Minute))
	require.Equal(t, 1, <-filled)
	require.NoError(t, n.eth.APIBackend.SendTx(t.Context(), opTransfer(81, 0, opRecipient(81))))
}
