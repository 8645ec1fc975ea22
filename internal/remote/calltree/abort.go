package calltree

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A transaction whose remote calls abort runs alone. Its chain shows only that the router has turned it away, as if it had
// bypassed the gateway. The ledger has the reason.

// Ledger finds the slot of a block by its parent. ledger.Ledger implements it.
type Ledger interface {
	Following(chain sequence.ChainID, parent common.Hash) (*ledger.Record, error)
}

var notInExecution = crypto.Keccak256([]byte("NotInExecution()"))[:4]

func turnedAway(f *client.Frame) bool { return f.Error != "" && bytes.Equal(f.Output, notInExecution) }

// TurnedAway says whether the router has refused a remote call in a tree, for want of a bracket.
func TurnedAway(f client.Frame) bool {
	return f.To == intent.RouterV2 && turnedAway(&f) || slices.ContainsFunc(f.Calls, TurnedAway)
}

// explainAlone gives the calls of a transaction without a bracket the reason for that, and returns it.
func (r *Reader) explainAlone(p *part, root *client.Frame) *client.Abort {
	switch step := r.stepOf(p); {
	case step != nil && step.Reason != nil:
		return ExplainAbort(root, synccall.Recorded(step.Reason))
	case !p.tx.IsDepositTx() && (step == nil || step.Sync): // pruned, or before protocol version 4
		excuse(root, fmt.Sprintf("the transaction ran without its remote calls, and this node has no record of why: repeat it by eth_call at block %d", p.block.Number-1))
	}
	return nil
}

// stepOf returns nil if the ledger lacks the transaction.
func (r *Reader) stepOf(p *part) *sequence.Step {
	record, err := r.ledger.Following(sequence.ChainID(p.chain), p.block.ParentHash)
	if err != nil {
		r.log.Debug("A call tree's slot cannot be read", "chain", p.chain, "block", p.block.Number, "err", err)
		return nil
	}
	raw, _ := p.tx.MarshalBinary() // it was decoded
	for _, sub := range record.Subblocks {
		for _, step := range sub.Steps {
			if uint64(step.Chain) == p.chain && slices.ContainsFunc(step.Transactions, func(tx []byte) bool { return bytes.Equal(tx, raw) }) {
				return &step
			}
		}
	}
	return nil
}

// ExplainAbort follows ExplainReverts for a transaction that runs alone. If that fails, it gets the error that eth_call gives.
func ExplainAbort(root *client.Frame, a *synccall.Abort) *client.Abort {
	reason := strings.TrimPrefix(a.Explain(bundlepool.RevertReason), "reverted: ")
	excuse(root, "the transaction ran without its remote calls, which abort: "+reason)
	if root.Error != "" {
		root.RevertReason, root.Output = reason, a.Data
		if _, routers := intent.Explain(a.Data); !a.Reverted && (routers || len(a.Data) == 0 && a.Reason != "") {
			root.Output = ErrorData(reason)
		}
	}
	return &client.Abort{ChainID: hexutil.Uint64(a.Chain), Reason: reason, Data: a.Data}
}

// excuse replaces the second router's refusals in a tree, also where callers have passed them on. It says whether it found any.
func excuse(f *client.Frame, why string) (found bool) {
	for i := range f.Calls {
		found = excuse(&f.Calls[i], why) || found
	}
	// A merged trace ends at a proxy.
	if turnedAway(f) && (found || f.To == intent.RouterV2 || len(f.Calls) == 0 && f.To != intent.Router) {
		f.RevertReason, f.Output, found = why, nil, true
	}
	return found
}

// ErrorData is Solidity's Error(string). Tools show a revert's data rather than its message, and know none of the router's errors.
func ErrorData(reason string) []byte {
	text, _ := abi.Arguments{{Type: abi.Type{T: abi.StringTy}}}.Pack(reason) // any string can be packed
	return slices.Concat(crypto.Keccak256([]byte("Error(string)"))[:4], text)
}
