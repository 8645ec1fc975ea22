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
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// forgetfulSequencer takes all transactions, keeps one, and does not tell about another.
type forgetfulSequencer struct {
	kept, untold *types.Transaction
	asked        chan struct{} // about the one that it keeps
}

func (forgetfulSequencer) SendRawTransaction(hexutil.Bytes) {}

func (s forgetfulSequencer) GetTransactionByHash(hash common.Hash) (*types.Transaction, error) {
	switch hash {
	case s.kept.Hash():
		s.asked <- struct{}{}
		return s.kept, nil
	case s.untold.Hash():
		return nil, errors.New("too many requests")
	}
	return nil, nil
}

func TestSessionEngineForgetsDroppedTransactions(t *testing.T) {
	t.Parallel()
	to := opRecipient(0)
	dropped := opTransfer(0, 0, to)
	sequencer := forgetfulSequencer{opTransfer(1, 0, to), opTransfer(2, 0, to), make(chan struct{}, 100)}
	methods := rpc.NewServer()
	require.NoError(t, methods.RegisterName("eth", sequencer))
	server := httptest.NewServer(methods)
	t.Cleanup(server.Close)
	n := startOpNode(t, opNodeOptions{eth: func(c *ethconfig.Config) { c.RollupSequencerHTTP = server.URL }})
	for _, tx := range []*types.Transaction{dropped, opTransfer(0, 1, to), sequencer.untold, sequencer.kept} {
		tx.SetTime(time.Now().Add(-time.Minute))
		require.NoError(t, n.eth.APIBackend.SendTx(t.Context(), tx))
	}
	for range 2 { // the first check is over when the second begins
		select {
		case <-sequencer.asked:
		case <-time.After(2 * time.Minute):
			t.Fatal("the sequencer is not asked")
		}
	}
	for tx, want := range map[*types.Transaction]uint64{dropped: 0, sequencer.kept: 1, sequencer.untold: 1} {
		from, err := types.Sender(types.LatestSigner(n.config), tx)
		require.NoError(t, err)
		nonce, err := n.eth.APIBackend.GetPoolNonce(t.Context(), from)
		require.NoError(t, err)
		require.Equal(t, want, nonce)
	}
}
