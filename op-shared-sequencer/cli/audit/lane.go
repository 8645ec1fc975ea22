package audit

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Encrypted sums up the encrypted bundles.
type Encrypted struct {
	Count   uint64      `json:"count"`   // envelopes that were listed, or opened or ended after that
	Bundles []*Envelope `json:"bundles"` // the first maxListed
	// Overtaken is how many of them had to wait when they could be read, while something else ran on their chains.
	Overtaken uint64 `json:"overtaken"`
	// Unchecked are slots whose order of encrypted bundles was not checked, because the ledger lacks what is before them.
	Unchecked uint64 `json:"unchecked"`
}

// Envelope is what became of an encrypted bundle.
type Envelope struct {
	Bundle common.Hash    `json:"bundleHash"`
	Sender common.Address `json:"sender"`
	Epoch  uint64         `json:"epoch"`
	Listed Position       `json:"listed"`
	Opened Position       `json:"opened,omitzero"`
	// SharedBy are the operators whose shares have opened it, as far as their proofs show.
	SharedBy  []common.Address `json:"sharedBy"`
	Result    lane.EventKind   `json:"result"`
	Overtaken bool             `json:"overtaken"`
}

// Position names a subblock.
type Position struct {
	Slot  sequence.Slot `json:"slot"`
	Index uint64        `json:"subblock"`
}

// laneAudit follows the lane from record to record.
type laneAudit struct {
	reader *lane.Reader
	stored []byte                    // the state in the previous record
	open   map[common.Hash]*Envelope // that have not ended
}

// encrypted applies a slot's subblocks to the lane's state before it, by the rules that operators vote by. Whether a bundle
// has failed rightly only execution shows.
func (a *auditor) encrypted(r *ledger.Record, at func(subblock int) location) error {
	after, err := lane.DecodeState(r.Lane)
	if err != nil || after == nil && !slices.ContainsFunc(r.Subblocks, func(s *sequence.Subblock) bool { return s.Lane != nil }) {
		return err
	}
	state, err := lane.DecodeState(a.lane.stored)
	if err != nil {
		return err
	}
	if after = cmp.Or(after, &lane.State{}); r.Subblocks[0].Parent != a.lastSubblock || state != nil && state.Set != after.Set {
		a.report.Encrypted.Unchecked++
		return nil
	}
	for i, sub := range r.Subblocks {
		step, err := state.Next(a.lane.reader, after.Set, after.Members, sub)
		if err != nil {
			a.wrong(at(i), 0, KindEncrypted, "%v", err)
			return nil
		}
		for _, e := range step.Events {
			a.envelope(&e)
		}
		state = step.State
	}
	if !bytes.Equal(state.Encode(), r.Lane) {
		a.wrong(at(len(r.Subblocks)-1), 0, KindEncrypted, "the ledger has other keys or waiting envelopes than the agreed subblocks make")
	}
	return nil
}

func (a *auditor) envelope(e *lane.Event) {
	sum, found := &a.report.Encrypted, a.lane.open[e.ID]
	if found == nil {
		found = &Envelope{Bundle: e.Envelope.Bundle, Sender: e.Envelope.Sender, Epoch: e.Envelope.Epoch, Listed: Position(e.Way.Listed), SharedBy: []common.Address{}}
		a.lane.open[e.ID] = found
		sum.Count++
		if sum.Count <= maxListed {
			sum.Bundles = append(sum.Bundles, found)
		}
	}
	if e.Way.Overtaken && !found.Overtaken {
		sum.Overtaken++
	}
	found.Result, found.Opened, found.Overtaken = e.Kind, Position(e.Way.Opened), e.Way.Overtaken
	for _, s := range e.Shares {
		if by := e.Under.Owner(s.Index()); !slices.Contains(found.SharedBy, by) && a.lane.reader.Proven(&e.Entry, e.Under, s) {
			found.SharedBy = append(found.SharedBy, by)
		}
	}
	if e.Kind.Ends() {
		delete(a.lane.open, e.ID)
	}
}

func (r *Report) writeEncrypted(b *strings.Builder) {
	sum := &r.Encrypted
	if sum.Count == 0 {
		return
	}
	names := map[common.Address]string{}
	for _, l := range r.Leaders {
		names[l.Leader] = l.Name
	}
	fmt.Fprintf(b, "\nencrypted bundles: %d, of which %d were overtaken\n", sum.Count, sum.Overtaken)
	for _, e := range sum.Bundles[:min(shown, len(sum.Bundles))] {
		fmt.Fprintf(b, "%s of %s: %s; listed in slot %d, subblock %d", e.Bundle, e.Sender, e.Result, e.Listed.Slot, e.Listed.Index)
		if e.Opened != (Position{}) {
			fmt.Fprintf(b, "; opened in slot %d, subblock %d, by shares of", e.Opened.Slot, e.Opened.Index)
		}
		for _, by := range e.SharedBy {
			fmt.Fprint(b, " ", cmp.Or(names[by], by.Hex()))
		}
		if e.Overtaken {
			fmt.Fprint(b, "; OVERTAKEN")
		}
		fmt.Fprintln(b)
	}
	writeRest(b, sum.Count)
}
