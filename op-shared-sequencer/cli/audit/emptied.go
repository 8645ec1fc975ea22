package audit

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Emptied is a block that has only its deposits, because the execution clients rejected a transaction that was agreed on.
type Emptied struct {
	Slot         sequence.Slot    `json:"slot"`
	Chain        sequence.ChainID `json:"chainId"`
	Block        uint64           `json:"block"`
	Transactions int              `json:"transactions"` // that were confirmed, and are not in it
}

// emptied says whether the block has lost its steps in the one way that the rules allow: all of them, by a sealing
// subblock that adds none.
func (b *blockAudit) emptied() bool {
	hasSteps := func(sub *sequence.Subblock) bool { return len(sub.Transactions(b.opening.Chain)) > 0 }
	subs := b.record.Subblocks
	return b.payload != nil && slices.ContainsFunc(subs, hasSteps) && !hasSteps(subs[b.last]) &&
		slices.EqualFunc(b.payload.ExecutionPayload.Transactions, b.opening.Deposits, func(x eth.Data, y []byte) bool { return bytes.Equal(x, y) })
}

func (b *blockAudit) reportEmptied() {
	e := Emptied{Slot: b.record.Slot(), Chain: b.opening.Chain, Block: b.seal.Number}
	for _, sub := range b.record.Subblocks {
		e.Transactions += len(sub.Transactions(e.Chain))
	}
	b.report.Emptied = append(b.report.Emptied, e)
}

func (r *Report) writeEmptied(b *strings.Builder) {
	for _, e := range r.Emptied[:min(shown, len(r.Emptied))] {
		fmt.Fprintf(b, "EMPTIED slot %d, chain %s: block %d lacks its %d agreed transactions, because the execution clients rejected one\n",
			e.Slot, e.Chain, e.Block, e.Transactions)
	}
	writeRest(b, uint64(len(r.Emptied)))
}
