package audit

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxListed is how many violations a report lists, and how many patterns and refunds. It counts all of them.
const maxListed = 10_000

// Kinds of violations.
const (
	KindAgreement    = "agreement"    // the votes, the leader or its signature are wrong, or the operators' state is
	KindParent       = "parent"       // a subblock does not follow the previous one
	KindPlace        = "place"        // cross-chain work has the wrong place in its subblock
	KindOrder        = "order"        // a fill does not follow the rule
	KindBlock        = "block"        // a block has another hash than its content, its seal or its opening
	KindTransactions = "transactions" // a block has other transactions than the subblocks
	KindRefund       = "refund"       // gas was given back that no bundle promises, or too much
	KindEncrypted    = "encrypted"    // encrypted bundles are not decrypted rightly, or not in their order
	KindResult       = "result"       // a block has another result than the one that was agreed on
)

// Report is the result of an audit. In JSON its quantities are numbers.
type Report struct {
	OK         bool        `json:"ok"`         // there are no violations, contradictions or emptied blocks
	Violations []Violation `json:"violations"` // the first maxListed
	// ViolationCount, PatternCount and RefundCount are how many there are in all.
	ViolationCount uint64 `json:"violationCount"`
	PatternCount   uint64 `json:"patternCount"`
	RefundCount    uint64 `json:"refundCount"`

	// Contradictions are agreed blocks that L1 has replaced. No leader is responsible for them.
	Contradictions []contradiction.Contradiction `json:"contradictions"`
	// Emptied are blocks that lack their agreed transactions. No leader is responsible for them either.
	Emptied []Emptied `json:"emptied"`

	From         sequence.Slot `json:"from"` // first slot that was audited; 0: none
	To           sequence.Slot `json:"to"`   // last one
	Slots        uint64        `json:"slots"`
	Subblocks    uint64        `json:"subblocks"`
	Transactions uint64        `json:"transactions"` // without deposits
	Order        string        `json:"order"`        // rule for fills, or several with / between; empty: it was not checked
	ToleranceMs  int64         `json:"toleranceMs"`
	// Orderings are those of the slots of a set at protocol version 3.
	Orderings []Ordering `json:"orderings"`

	Leaders []*Leader `json:"leaders"` // the one with the most subblocks first
	// Patterns are the first maxListed that have the shape of a sandwich. Many are harmless.
	Patterns []Found  `json:"patterns"`
	Refunds  []Refund `json:"refunds"` // the first maxListed
	// Outbid are the first maxListed of OutbidCount. They are only looked for if bundles are auctioned.
	Outbid      []Outbid `json:"outbid"`
	OutbidCount uint64   `json:"outbidCount"`

	Encrypted Encrypted `json:"encrypted"`

	Unproven []Unproven `json:"unproven"` // subblocks whose votes or leader could not be checked, by reason
	Missing  uint64     `json:"missing"`  // blocks that are not in the ledger; their hash, result and tips were not checked
	GivenUp  uint64     `json:"givenUp"`  // how often subblocks are missing between two slots, because they were given up
	Rebased  uint64     `json:"rebased"`  // how often a chain went back, or has blocks that derivation made
}

// Violation is a broken rule. The leader of the subblock is responsible for it.
type Violation struct {
	Slot     sequence.Slot    `json:"slot"`
	Height   uint64           `json:"height,omitempty"`
	Subblock int              `json:"subblock"`
	Chain    sequence.ChainID `json:"chainId,omitempty"`
	Leader   common.Address   `json:"leader"`
	Name     string           `json:"name,omitempty"`
	Kind     string           `json:"kind"` // one of the constants above
	Text     string           `json:"text"`
}

// Leader sums up the subblocks of one leader. An operator that is alone has no address.
type Leader struct {
	Leader     common.Address `json:"leader"`
	Name       string         `json:"name,omitempty"`
	Subblocks  uint64         `json:"subblocks"`
	Missed     uint64         `json:"missed"` // turns in which it did not deliver
	Violations uint64         `json:"violations"`
	Patterns   uint64         `json:"patterns"` // whose middle transaction is in its subblocks

	Fills        uint64 `json:"fills"`
	Transactions uint64 `json:"transactions"` // in them
	OutOfOrder   uint64 `json:"outOfOrder"`   // transactions that do not follow the rule
	Bundles      uint64 `json:"bundles"`

	Arrival       Deviations `json:"arrival"` // of transactions in fills
	Auctions      Auctions   `json:"auctions"`
	BundleArrival Deviations `json:"bundleArrival"` // of bundles; those before and after the fills are not compared with each other
}

// Deviations compare an order with the order of arrival, over the pairs that the auditing operator saw.
type Deviations struct {
	Pairs    uint64 `json:"pairs"`
	Inverted uint64 `json:"inverted"` // by more than the tolerance
	WorstMs  int64  `json:"worstMs"`
}

func (d *Deviations) add(n inversions) {
	d.Pairs, d.Inverted = d.Pairs+n.pairs, d.Inverted+n.inverted
	d.WorstMs = max(d.WorstMs, n.worst.Milliseconds())
}

func (d *Deviations) String() string {
	if d.Pairs == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f%% of %d (worst %d ms)", 100*float64(d.Inverted)/float64(d.Pairs), d.Pairs, d.WorstMs)
}

// Found is a Pattern and where it is.
type Found struct {
	Slot     sequence.Slot    `json:"slot"`
	Chain    sequence.ChainID `json:"chainId"`
	Block    uint64           `json:"block"`
	Leader   common.Address   `json:"leader"` // of the subblock with the middle transaction
	Name     string           `json:"name,omitempty"`
	Contract common.Address   `json:"contract"`
	Around   common.Address   `json:"around"`  // account of the first and the last transaction
	Between  common.Address   `json:"between"` // account of the middle one
	Txs      [3]common.Hash   `json:"txs"`
	Places   [3]string        `json:"places"` // bundle, fill, relay or late bundle
}

// Unproven counts the subblocks whose votes or leader could not be checked for one reason.
type Unproven struct {
	Reason    string        `json:"reason"`
	Subblocks uint64        `json:"subblocks"`
	From      sequence.Slot `json:"from"` // first and last
	To        sequence.Slot `json:"to"`
}

func newReport(cfg Config) *Report {
	r := &Report{Violations: []Violation{}, Leaders: []*Leader{}, Patterns: []Found{}, Refunds: []Refund{}, Outbid: []Outbid{}, Unproven: []Unproven{}, ToleranceMs: cfg.Tolerance.Milliseconds()}
	r.Contradictions = cfg.audited()
	r.Emptied = []Emptied{}
	r.Encrypted.Bundles = []*Envelope{}
	r.Orderings = []Ordering{}
	return r
}

func (r *Report) slot(slot sequence.Slot) {
	if r.Slots == 0 {
		r.From, r.To = slot, slot
	}
	r.Slots++
	r.From, r.To = min(r.From, slot), max(r.To, slot)
}

const alone = "the operator was alone: nobody voted"

func (r *Report) unproven(slot sequence.Slot, h *cometbft.Height) {
	reason := cmp.Or(h.Unproven, alone)
	i := slices.IndexFunc(r.Unproven, func(u Unproven) bool { return u.Reason == reason })
	if i < 0 {
		i = len(r.Unproven)
		r.Unproven = append(r.Unproven, Unproven{Reason: reason, From: slot})
	}
	r.Unproven[i].Subblocks++
	r.Unproven[i].To = slot
}

func (r *Report) finish(leaders map[common.Address]*Leader) {
	for _, l := range leaders {
		r.Leaders = append(r.Leaders, l)
	}
	slices.SortFunc(r.Leaders, func(a, b *Leader) int {
		return cmp.Or(cmp.Compare(b.Subblocks, a.Subblocks), a.Leader.Cmp(b.Leader))
	})
	r.OK = r.ViolationCount == 0 && len(r.Contradictions) == 0 && len(r.Emptied) == 0
}

// shown is how many violations and patterns are written for people.
const shown = 20

// Write writes the report for people.
func (r *Report) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "slots %d to %d: %d slots, %d subblocks, %d transactions\n", r.From, r.To, r.Slots, r.Subblocks, r.Transactions)
	r.writeOrderings(&b)
	r.writeViolations(&b)
	r.writeContradictions(&b)
	r.writeEmptied(&b)
	r.writeGaps(&b)
	fmt.Fprintln(&b)
	r.writeLeaders(&b)
	r.writePatterns(&b)
	r.writeRefunds(&b)
	r.writeOutbid(&b)
	r.writeEncrypted(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *Report) writeViolations(b *strings.Builder) {
	for _, v := range r.Violations[:min(shown, len(r.Violations))] {
		chain := ""
		if v.Chain != 0 {
			chain = fmt.Sprintf(", chain %s", v.Chain)
		}
		fmt.Fprintf(b, "VIOLATION (%s) slot %d, subblock %d%s, leader %s: %s\n", v.Kind, v.Slot, v.Subblock, chain, cmp.Or(v.Name, v.Leader.Hex()), v.Text)
	}
	writeRest(b, r.ViolationCount)
	if r.OK {
		fmt.Fprintln(b, "no violations")
	}
}

// writeRest says how many violations or patterns are not shown.
func writeRest(b *strings.Builder, count uint64) {
	if count > shown {
		fmt.Fprintf(b, "… and %d more (--json)\n", count-shown)
	}
}

// writeGaps says what the audit could not check.
func (r *Report) writeGaps(b *strings.Builder) {
	for _, u := range r.Unproven {
		fmt.Fprintf(b, "not proven: %d subblocks, slots %d to %d: %s\n", u.Subblocks, u.From, u.To, u.Reason)
	}
	for _, gap := range []struct {
		count uint64
		text  string
	}{
		{r.Missing, "blocks are not in this ledger: their hash, results and tips were not checked"},
		{r.GivenUp, "times subblocks are missing between two slots: they were given up"},
		{r.Encrypted.Unchecked, "slots follow a gap: their order of encrypted bundles was not checked"},
		{r.Rebased, "times a chain went back, or has blocks that derivation made"},
	} {
		if gap.count > 0 {
			fmt.Fprintf(b, "%d %s\n", gap.count, gap.text)
		}
	}
}

func (r *Report) writeLeaders(b *strings.Builder) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "leader\tsubblocks\tmissed\tviolations\tplain\tnot as %s\tbundles\tpatterns\tinverted by arrival\tbundles inverted\toutbid\n", cmp.Or(r.Order, "(no order)"))
	for _, l := range r.Leaders {
		fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%s\t%s\t%s\n", cmp.Or(l.Name, l.Leader.Hex()), l.Subblocks, l.Missed, l.Violations,
			l.Transactions, l.OutOfOrder, l.Bundles, l.Patterns, &l.Arrival, &l.BundleArrival, &l.Auctions)
	}
	_ = t.Flush()
}

func (r *Report) writePatterns(b *strings.Builder) {
	if len(r.Patterns) == 0 {
		return
	}
	fmt.Fprint(b, "\ncalls of a contract around another account's (most are harmless):\n")
	for _, p := range r.Patterns[:min(shown, len(r.Patterns))] {
		fmt.Fprintf(b, "slot %d, chain %s, block %d, leader %s: contract %s, %s around %s: %s (%s), %s (%s), %s (%s)\n", p.Slot, p.Chain, p.Block,
			cmp.Or(p.Name, p.Leader.Hex()), p.Contract, p.Around, p.Between, p.Txs[0], p.Places[0], p.Txs[1], p.Places[1], p.Txs[2], p.Places[2])
	}
	writeRest(b, r.PatternCount)
}
