package stock

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func sealOf(env *eth.ExecutionPayloadEnvelope) sequence.Seal {
	p := env.ExecutionPayload
	return sequence.Seal{BlockHash: p.BlockHash, StateRoot: common.Hash(p.StateRoot), WithdrawalsRoot: *p.WithdrawalsRoot}
}

// A voter's client builds only what a leader has misstated, and the voter has the true block either way.
func TestVotersDoNotBuild(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	leader := newBench(t, chain, startClient(t, chain))
	cfg := startClient(t, chain)
	var builds, imports atomic.Int32
	cfg.Auth = answering(t, cfg.Auth, func(method string, _ []byte) string {
		if strings.HasPrefix(method, "engine_getPayload") {
			builds.Add(1)
		}
		if strings.HasPrefix(method, "engine_newPayload") {
			imports.Add(1)
		}
		return ""
	})
	voter := newBench(t, chain, cfg)
	for nonce, c := range []struct {
		name            string
		lie             func(p *eth.ExecutionPayload) // the block's hash fits it
		builds, imports int32
	}{
		{"true", func(*eth.ExecutionPayload) {}, 0, 1},
		{"state root", func(p *eth.ExecutionPayload) { p.StateRoot[3]++ }, 1, 2},
		{"withdrawals root", func(p *eth.ExecutionPayload) { p.WithdrawalsRoot = &common.Hash{1} }, 1, 2},
		{"no withdrawals root", func(p *eth.ExecutionPayload) { p.WithdrawalsRoot = new(common.Hash) }, 1, 2},
		{"randao, which a client takes as it is", func(p *eth.ExecutionPayload) { p.PrevRandao[0]++ }, 1, 1},
		{"transactions", func(p *eth.ExecutionPayload) { p.Transactions = p.Transactions[:1] }, 1, 1},
		{"true again", func(*eth.ExecutionPayload) {}, 0, 1},
	} {
		tx := chain.Transfer(0, uint64(nonce), depositor)
		want := leader.seal(leader.run(nil, tx))
		stated := *want
		stated.ExecutionPayload = new(*want.ExecutionPayload)
		c.lie(stated.ExecutionPayload)
		stated.ExecutionPayload.BlockHash, _ = stated.CheckBlockHash()

		got, err := engine.SealAs(t.Context(), voter.run(nil, tx), sealOf(&stated))
		require.NoError(t, err, c.name)
		require.Equal(t, want, got, c.name)
		voter.adopt(got)
		require.Equal(t, leader.head(), voter.head(), c.name)
		require.Equal(t, c.builds, builds.Swap(0), c.name)
		require.Equal(t, c.imports, imports.Swap(0), c.name)
	}
}

// The leader's header is true, and op-node runs the block in another way.
func TestVoterThatDiffers(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	logger := common.Address{0xc0}
	chain.Genesis.Alloc[logger] = walker("6001", 1, 1)
	leader, voter := newBench(t, chain, startClient(t, chain)), newBench(t, chain, startClient(t, chain))
	tx := chain.Call(0, 0, logger, nil, 100_000)
	voter.misread(logger, common.U2560) // without its code
	_, err := engine.SealAs(t.Context(), voter.run(nil, tx), sealOf(leader.seal(leader.run(nil, tx))))
	require.ErrorIs(t, err, engine.ErrDiffers)
}
