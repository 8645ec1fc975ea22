package vectors

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSpecStorage(t *testing.T) {
	id := genesis().ID()
	signState := filepath.Join(t.TempDir(), "sign state")
	signer := must(operators.OpenSigner(signState, keyOf("alice"), id))
	first := must(signer.Sign(1, opening()))
	require.NoError(t, signer.Close())

	evidence := filepath.Join(t.TempDir(), "evidence")
	pool := must(operators.NewEvidencePool(evidence, id, operators.EvidenceLimits{}))
	must(pool.Observe(first))
	must(pool.Observe(signed("alice", 1, rival())))
	require.NoError(t, pool.AddVotes(operators.VoteEvidence{Kind: "DUPLICATE_VOTE", Operator: addressOf("bob"), Height: 2, Time: slot, Power: 1}))

	alice := Values{"signer": addressOf("alice").Bytes()}
	Require(t, "storage.json", []Vector{
		{Type: "sign state file", Name: "one view", Encoding: must(os.ReadFile(signState)), Derived: alice},
		{Type: "evidence file", Name: "both kinds", Encoding: must(os.ReadFile(evidence)), Derived: alice},
		{Type: "ledger segment", Name: "all kinds", Encoding: segment(t), Derived: Values{"kinds": {1, 2, 6, 3, 5, 7, 4}, "last": sealing().Hash().Bytes()}},
	})
}

func segment(t *testing.T) []byte {
	payload := func(chain string) *eth.ExecutionPayloadEnvelope {
		return &eth.ExecutionPayloadEnvelope{ParentBeaconBlockRoot: new(hashOf("beacon")), ExecutionPayload: &eth.ExecutionPayload{
			ParentHash: hashOf("parent " + chain), BlockHash: hashOf("block " + chain), BlockNumber: 42, Timestamp: slot,
			Withdrawals: &types.Withdrawals{}, WithdrawalsRoot: new(hashOf("withdrawals")),
			BlobGasUsed: new(eth.Uint64Quantity), ExcessBlobGas: new(eth.Uint64Quantity),
		}}
	}
	dir, ctx := t.TempDir(), t.Context()
	l := must(ledger.Open(dir, log.Root(), ledger.WithRand(strings.NewReader("the mark"))))
	require.NoError(t, l.Append(ctx, &ledger.Record{
		Subblocks: []*sequence.Subblock{opening(), sealing()},
		Payloads:  map[sequence.ChainID]*eth.ExecutionPayloadEnvelope{901: payload("901")},
		Lane:      (&lane.State{Set: genesis().ID(), Height: 1, Now: slot, Pace: 1}).Encode(),
	}))
	require.NoError(t, l.Advance(ctx, 902, payload("902")))
	require.NoError(t, l.Rewind(ctx, 901, opening().Openings[0].Parent()))
	require.NoError(t, l.Advance(ctx, 901, payload("901")))
	require.NoError(t, l.Finalize(ctx, 901, payload("901").ID()))
	require.NoError(t, l.Prune(ctx, 901, 42))
	require.NoError(t, l.Close())
	files := must(filepath.Glob(filepath.Join(dir, "*.log")))
	require.Len(t, files, 1)
	return must(os.ReadFile(files[0]))
}
