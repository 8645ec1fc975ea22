package superroot

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// The verifier's result names L1 block 50. Only a filled gap changes that, and nothing changes the super root.
func TestRequiredL1(t *testing.T) {
	a, b := eth.ChainIDFromUInt64(901), eth.ChainIDFromUInt64(902)
	headA, headB := eth.BlockID{Number: 7, Hash: common.Hash{0xa}}, eth.BlockID{Number: 9, Hash: common.Hash{0xb}}
	root := eth.SuperRoot(eth.NewSuperV1(100, eth.ChainIDAndOutput{ChainID: a, Output: eth.Bytes32{1}}, eth.ChainIDAndOutput{ChainID: b, Output: eth.Bytes32{2}}))
	for name, tt := range map[string]struct {
		safeB         eth.BlockID
		l1OfB, wanted uint64
	}{
		"the records that it was made from": {headB, 50, 50},
		"a gap that was filled":             {headB, 45, 45},
		"a reorg to an earlier L1 block":    {eth.BlockID{Number: 9, Hash: common.Hash{0xc}}, 45, 50},
		"a reorg to a later L1 block":       {headB, 55, 50},
	} {
		t.Run(name, func(t *testing.T) {
			chain := func(safe eth.BlockID, l1 uint64, verified eth.BlockID, output eth.Bytes32) *mockCC {
				return &mockCC{optL2: safe, optL1: eth.BlockID{Number: l1}, status: &eth.SyncStatus{}, byHashOutputs: map[common.Hash]eth.Bytes32{verified.Hash: output}}
			}
			chains := map[eth.ChainID]cc.ChainContainer{a: chain(headA, 40, headA, eth.Bytes32{1}), b: chain(tt.safeB, tt.l1OfB, headB, eth.Bytes32{2})}
			result := interop.VerifiedResult{Timestamp: 100, L1Inclusion: eth.BlockID{Number: 50}, L2Heads: map[eth.ChainID]eth.BlockID{a: headA, b: headB}}
			answer, err := newSuperroot(chains, &mockVerifiedReader{result: result}).atTimestamp(t.Context(), 100)
			require.NoError(t, err)
			require.Equal(t, root, answer.Data.SuperRoot)
			require.Equal(t, tt.wanted, answer.Data.VerifiedRequiredL1.Number)
		})
	}
}
