package bench

import (
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// stalePool keeps a transaction queued until its sender's next one comes. One that is pending leaves at each look.
type stalePool struct {
	pending, received hexutil.Uint
	queued            map[common.Address]uint64
}

func (p *stalePool) Status() poolSize {
	p.pending -= min(1, p.pending)
	return poolSize{p.pending, hexutil.Uint(len(p.queued))}
}

func (p *stalePool) SendRawTransaction(raw hexutil.Bytes) (common.Hash, error) {
	var tx types.Transaction
	if err := tx.UnmarshalBinary(raw); err != nil {
		return common.Hash{}, err
	}
	if p.received == 0 && p.pending > 0 {
		return common.Hash{}, errors.New("it could be queued in the same way")
	}
	from, err := types.LatestSignerForChainID(tx.ChainId()).Sender(&tx)
	if nonce, ok := p.queued[from]; ok && tx.Nonce() == nonce+1 {
		delete(p.queued, from)
		p.pending++
	}
	p.pending++
	p.received++
	return tx.Hash(), err
}

func TestFlushReleasesQueuedTransactions(t *testing.T) {
	senders := newSenders(3)
	sent, err := signLoad(senders, chainIDs(2), 6, transfers)
	require.NoError(t, err)
	pools := map[uint64]*stalePool{901: {pending: 3}, 902: {pending: 3, queued: map[common.Address]uint64{senders[2].Address: 1}}}
	s := &system{clients: map[uint64]*rpc.Client{}}
	for chain, pool := range pools {
		server := rpc.NewServer()
		t.Cleanup(server.Stop)
		require.NoError(t, errors.Join(server.RegisterName("txpool", pool), server.RegisterName("eth", pool)))
		s.clients[chain] = rpc.DialInProc(server)
		t.Cleanup(s.clients[chain].Close)
	}
	require.NoError(t, s.flush(t.Context(), senders, sent))
	require.Zero(t, *pools[901], "nothing is sent without need")
	require.Empty(t, pools[902].queued)
	require.Zero(t, pools[902].pending)
}
