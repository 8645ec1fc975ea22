package builder

import (
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// whyReverted says in one line why an included transaction has failed.
func whyReverted(r *engine.TxResult) string {
	tx := new(types.Transaction)
	if len(r.ReturnData) > 0 || tx.UnmarshalBinary(r.Raw) != nil {
		return bundlepool.RevertReason(r.ReturnData)
	}
	used := r.GasUsed
	if r.GasRefund != nil {
		used += *r.GasRefund
	}
	switch {
	case strings.Contains(r.Halt, "out of gas"):
		return fmt.Sprintf("out of gas: its limit is %d", tx.Gas())
	case r.Halt != "":
		return r.Halt
	case used >= tx.Gas()-tx.Gas()/16:
		// A caller keeps a 64th of its gas. So a proxy or the messenger reverts, without data, if its callee runs out.
		return fmt.Sprintf("probably out of gas in an inner call: it used %d of %d, and gave no reason", used, tx.Gas())
	}
	return bundlepool.RevertReason(nil)
}
