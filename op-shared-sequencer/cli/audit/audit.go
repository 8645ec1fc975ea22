// Package audit checks afterwards what a ledger says was agreed on: who led and voted, whether the
// blocks contain it, and whether each subblock follows the stated rules for the order. It does not
// see everything that a leader saw, and docs/cli.md#audit lists what remains open.
//
// Under the order priority, each fill takes the highest tip next. That rule does not apply to an account that already has a
// transaction in the block, nor to the accounts that the clients treat as local. The ledger does not show payments by contracts,
// so a bundle that seems to be outbid is no violation. Wallets' transactions have their own queue, and neither their bids nor
// their arrival are compared.
package audit

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Agreement checks how slots were agreed on. It receives them in the ledger's order.
type Agreement interface {
	Slot(subs []*sequence.Subblock, agreement []byte) ([]cometbft.Height, error)
}

// Config says which slots are audited, and what they are compared with.
type Config struct {
	// From and To are the first and the last slot. If To is 0, the audit goes to the ledger's end.
	From, To sequence.Slot
	// Agreement checks records that have one. The others are from an operator that is alone.
	Agreement Agreement
	// Rule is the order of fills. If it is nil, their order is not checked.
	// In the slots of a set at protocol version 3, the ledger's parameters replace any other Rule, and Auction.
	Rule Rule
	// PriorityAccounts are those of a Priority that replaces Rule.
	PriorityAccounts map[common.Address]bool
	// Auction says that the operators have agreed on auctions for bundles.
	Auction bool
	// Seen is when the auditing operator saw transactions and bundles. It may be nil.
	Seen Seen
	// Tolerance is how close two arrivals may be before another operator may have seen them in
	// the other order.
	Tolerance time.Duration
	// Contradictions are the agreed blocks that the operator saw L1 replace.
	Contradictions []contradiction.Contradiction
	// Payload finds a block that is not in its slot's record. It returns false if there is none.
	Payload func(chain sequence.ChainID, hash common.Hash) (*eth.ExecutionPayloadEnvelope, bool)
}

// Lookback is how many slots before the first one the records should begin. These slots are not in
// the report, but they determine who may lead and vote in the first one.
const Lookback = 64

// Run audits the records of a ledger. It returns an error if it cannot read all of them.
func Run(ctx context.Context, records iter.Seq2[*ledger.Record, error], cfg Config) (*Report, error) {
	a := &auditor{cfg: cfg, report: newReport(cfg), leaders: map[common.Address]*Leader{}, heads: map[sequence.ChainID]common.Hash{}}
	a.lane = laneAudit{reader: lane.NewReader(), open: map[common.Hash]*Envelope{}}
	for r, err := range records {
		if err != nil {
			return nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if err := a.slot(r); err != nil {
			return nil, fmt.Errorf("slot %d: %w", r.Slot(), err)
		}
	}
	a.report.finish(a.leaders)
	return a.report, nil
}

type auditor struct {
	cfg     Config
	report  *Report
	lane    laneAudit
	leaders map[common.Address]*Leader
	heads   map[sequence.ChainID]common.Hash // the last block of each chain that the audit has seen

	rule    Rule // of the slot's fills; nil: they are not checked
	auction bool // of its bundles

	lastSubblock common.Hash // of the previous record; zero if there is none
	lastHeight   uint64      // of that subblock; 0 if not known
}

// location is a subblock, and what is known of the agreement on it.
type location struct {
	slot     sequence.Slot
	subblock int
	height   cometbft.Height
}

// slot audits a record.
func (a *auditor) slot(r *ledger.Record) error {
	heights := make([]cometbft.Height, len(r.Subblocks)) // they stay empty if the operator was alone
	if len(r.Agreement) > 0 {
		var err error
		if heights, err = a.cfg.Agreement.Slot(r.Subblocks, r.Agreement); err != nil {
			return err
		}
	}
	defer func() {
		last := len(r.Subblocks) - 1
		a.lastSubblock, a.lastHeight = r.Subblocks[last].Hash(), heights[last].Height
		a.lane.stored = r.Lane
	}()
	if r.Slot() < a.cfg.From || (a.cfg.To != 0 && r.Slot() > a.cfg.To) {
		for _, o := range r.Subblocks[0].Openings {
			delete(a.heads, o.Chain)
		}
		return nil
	}
	a.report.slot(r.Slot())
	a.followOrdering(r, heights[0].Params)
	at := func(subblock int) location { return location{r.Slot(), subblock, heights[subblock]} }
	a.parent(at(0), r.Subblocks[0].Parent)
	for i, sub := range r.Subblocks {
		a.subblock(at(i), sub, len(r.Agreement) > 0)
	}
	if a.auction {
		a.auctions(r, at)
	}
	for i := range r.Subblocks[0].Openings {
		a.block(r, &r.Subblocks[0].Openings[i], at)
	}
	return a.encrypted(r, at)
}

// parent compares the parent of a slot's first subblock with the last one before it.
func (a *auditor) parent(at location, parent common.Hash) {
	if a.lastSubblock == (common.Hash{}) || parent == a.lastSubblock {
		return
	}
	if at.height.Height != 0 && at.height.Height == a.lastHeight+1 {
		a.wrong(at, 0, KindParent, "it follows subblock %s, the one agreed on before is %s", parent, a.lastSubblock)
		return
	}
	// The subblocks between the two belong to a slot that was given up. No ledger has them.
	a.report.GivenUp++
}

func (a *auditor) subblock(at location, sub *sequence.Subblock, agreed bool) {
	h := &at.height
	l := a.leader(h)
	l.Subblocks++
	a.report.Subblocks++
	if h.Round > 0 {
		for _, m := range h.Missed {
			a.leader(&cometbft.Height{Leader: m}).Missed++
		}
	}
	for _, err := range h.Wrong {
		a.wrong(at, 0, KindAgreement, "%v", err)
	}
	if h.Unproven != "" || !agreed {
		a.report.unproven(at.slot, h)
	}
	places, err := sub.Places()
	if err != nil {
		a.wrong(at, 0, KindPlace, "%v", err)
		return
	}
	a.bundles(l, sub, places)
}

// leader returns the entry of a height's leader in the report.
func (a *auditor) leader(h *cometbft.Height) *Leader {
	l := a.leaders[h.Leader]
	if l == nil {
		l = &Leader{Leader: h.Leader}
		a.leaders[h.Leader] = l
	}
	if h.Name != "" {
		l.Name = h.Name
	}
	return l
}

// wrong reports a violation. The chain is 0 if it concerns all chains.
func (a *auditor) wrong(at location, chain sequence.ChainID, kind, format string, args ...any) {
	a.leader(&at.height).Violations++
	a.report.ViolationCount++
	if a.report.ViolationCount > maxListed {
		return
	}
	a.report.Violations = append(a.report.Violations, Violation{
		Slot: at.slot, Height: at.height.Height, Subblock: at.subblock, Chain: chain, Leader: at.height.Leader, Name: at.height.Name,
		Kind: kind, Text: fmt.Sprintf(format, args...),
	})
}

// bundles compares the order of a subblock's bundles with the order of their arrival.
func (a *auditor) bundles(l *Leader, sub *sequence.Subblock, places []sequence.Place) {
	var runs [sequence.AfterFills + 1][]Tx
	i := 0
	for run := range sub.Bundles() {
		for sub.Steps[i].Bundle != run[0].Bundle {
			i++
		}
		l.Bundles++
		if isUnmarkedWalletTx(run) {
			i += len(run)
			continue
		}
		hash := run[0].Bundle
		runs[places[i]] = append(runs[places[i]], Tx{
			// A bundle has no sender. With one of its own it is compared with all other bundles.
			Hash: hash, From: common.Address(hash[:common.AddressLength]), Arrived: a.cfg.Seen.Bundle(hash),
		})
		i += len(run)
	}
	for _, run := range runs {
		l.BundleArrival.add(inverted(run, a.cfg.Tolerance))
	}
}
