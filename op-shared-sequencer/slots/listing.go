package slots

import (
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// outlook is where the chains are after a complete subblock. An envelope holds its chains from the subblock that lists it, so
// it is listed only if the next subblock with one of them has them all.
type outlook struct {
	*Candidate
	*running
	ready []chains.Position
}

func (r *running) outlook(c *Candidate) outlook { return outlook{c, r, r.lineup.Ready()} }

// upcoming is the next subblock that has a chain.
type upcoming struct {
	slot sequence.Slot
	open bool // the slot has begun
}

// of says when a chain takes bundles again, and its L1 origin so far. False: it is not expected to.
func (o outlook) of(chain sequence.ChainID) (next upcoming, origin uint64, ok bool) {
	if b := o.slot.block(chain); b != nil {
		if next = (upcoming{o.slot.Time, true}); o.Subblock.Last() {
			next = upcoming{slot: o.slot.Time + sequence.Slot(b.Rollup.BlockTime)}
		}
		deferred := slices.ContainsFunc(o.Subblock.Seals, func(s sequence.Seal) bool { return s.Chain == chain && s.Deferred() })
		return next, b.opening.L1Origin.Number, !b.opening.NoTxPool && !deferred && !o.Beside()
	}
	i := slices.IndexFunc(o.ready, func(p chains.Position) bool { return p.ID == chain })
	if i < 0 {
		return next, 0, false
	}
	return upcoming{slot: o.ready[i].Next()}, o.ready[i].Head.L1Origin.Number, true
}

// meet is the voters' rule.
func (o outlook) meet(e *lane.Entry) error {
	first, lowest, _ := o.of(sequence.ChainID(e.Envelope.Chains[0]))
	highest, apart := lowest, uint64(1) // a new slot can move an origin on
	if first.open {
		apart = 0
	}
	for _, chain := range e.Envelope.Chains {
		next, origin, ok := o.of(sequence.ChainID(chain))
		lowest, highest = min(lowest, origin), max(highest, origin)
		buildsWithFirst := ok && next == first && highest-lowest <= apart
		if !buildsWithFirst || next.slot > e.Until {
			return fmt.Errorf("%w: bundle %s is listed, and chain %d has no block for it next", lane.ErrRefused, e.Envelope.Bundle, chain)
		}
	}
	return nil
}

func (r *running) checkListed(c *Candidate, listed []lane.Entry) (err error) {
	if len(listed) == 0 {
		return nil
	}
	o := r.outlook(c)
	for i := 0; i < len(listed) && err == nil; i++ {
		err = o.meet(&listed[i])
	}
	return err
}

// lists is the leader's rule, which also heeds what only it knows. quorum is as Lead.Ready.
func (o outlook) lists(e *lane.Entry, quorum []sequence.ChainID) bool {
	var group []sequence.ChainID
	for _, id := range e.Envelope.Chains {
		group = append(group, sequence.ChainID(id))
	}
	return o.meet(e) == nil && o.lineup.Together(group) && !slices.ContainsFunc(group, func(chain sequence.ChainID) bool {
		b, c := o.slot.block(chain), o.lineup.Chain(chain)
		failing := b != nil && b.err != nil || c.Aside()
		bare := o.lineup.Bare(chain) || o.doubts.Bare(chain)
		lacksQuorum := quorum != nil && !slices.Contains(quorum, chain)
		return failing || bare || lacksQuorum
	})
}

// list has a leader add envelopes to its complete subblock.
func (r *running) list(c *Candidate, quorum []sequence.ChainID) {
	var o *outlook // most subblocks need none
	seats := r.seats(c)
	r.lane.CompleteIf(c.Subblock, func(e *lane.Entry) bool {
		if o == nil {
			o = new(r.outlook(c))
		}
		return (c.slot.rules.Version < protocol.V3 || o.lists(e, quorum)) && seats.take(e.Envelope)
	})
}
