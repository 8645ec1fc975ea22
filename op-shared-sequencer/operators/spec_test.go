package operators

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/vectors"
)

func TestSpecContract(t *testing.T) {
	c := deployEvidence(t)
	var reverts []string
	for _, v := range append(vectors.Load(t, "signatures.json"), vectors.Load(t, "version2.json")...) {
		if v.Type != "Evidence" {
			continue
		}
		e := new(Evidence)
		require.NoError(t, rlp.DecodeBytes(v.Encoding, e))
		signer, revert, err := c.equivocator(common.Hash(v.Given["set"]), e, bytesOf(e.Signatures))
		require.NoError(t, err)
		require.Equal(t, common.BytesToAddress(v.Derived["signer"]), signer, v.Name)
		require.Equal(t, v.Breaks == "", revert == "", v.Name)
		reverts = append(reverts, revert)
	}
	require.Subset(t, reverts, []string{"", "SameSubblock", "TwoSigners", "MalformedSignature"})
}
