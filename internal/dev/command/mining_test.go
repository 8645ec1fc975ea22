package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
)

func TestRepeatedTransactionHasItsNewReceipt(t *testing.T) {
	r := deployed(t)
	for i, tx := range []devtest.Tx{countHere, countOnB} {
		from := r.Accounts[i+1].Address
		tx = tx.With("from", from).With("gas", 2_000_000).With("gasPrice", 10*params.GWei)
		id, dumped := r.a.Do("evm_snapshot"), r.a.Do("anvil_dumpState")
		first := r.a.Write(tx)
		for _, setBack := range [][]any{{"anvil_setNonce", from, 0}, {"anvil_loadState", dumped}, {"evm_revert", id}} {
			r.a.Do(setBack[0].(string), setBack[1:]...)
			r.a.Do("evm_mine")
			again := r.a.Write(tx)
			require.Equal(t, first.TxHash, again.TxHash)
			require.Equal(t, r.a.Head().Hash(), again.BlockHash, setBack[0])
		}
	}
}
