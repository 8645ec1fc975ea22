package registrycmd

import (
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestTermsThatMakeAQuorum(t *testing.T) {
	check := func(most uint64, powers ...hexutil.Uint64) error {
		var founders []client.Signer
		for _, p := range powers {
			founders = append(founders, client.Signer{Power: p})
		}
		return checkFounders(founders, most)
	}
	require.ErrorContains(t, check(10, 1, 1, 1, 1), "(power 10 of 13): choose about 1")
	require.ErrorContains(t, check(1, 10, 10, 10, 10), "(power 10 of 13): choose about 10")
	require.Error(t, check(7, 1, 1, 1, 1))
	require.NoError(t, check(6, 1, 1, 1, 1))
	require.NoError(t, check(2, 10, 10, 10, 10))
	require.NoError(t, check(1, 10), "it is a quorum already")
}
