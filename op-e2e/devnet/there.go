package devnet

import (
	"math/big"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// gasThere is enough for one remote call with ether.
const gasThere = 400_000

// There returns a transaction of a home chain, by which the sender's proxy makes a call on another. It needs a gateway, or a
// bundle's sync item. Unless it has a value, it succeeds also if that call reverts.
func There(home uint64, tx Tx) Tx {
	data := call("tryCall", new(big.Int).SetUint64(tx.Chain), tx.To, uint32(0), tx.Data)
	return Tx{Chain: home, Nonce: tx.Nonce, Gas: gasThere, To: intent.RouterV2, Value: tx.Value, Data: data}
}
