package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Limits are the ages above which a head is a problem. Zero switches a limit off.
type Limits struct {
	Lag     time.Duration // of a chain's unsafe head
	SafeLag time.Duration // of its cross-safe head
}

// Problem explains something that is wrong, in a sentence. In JSON it is its text.
type Problem struct {
	// Kind identifies the problem, and the chain or operator that has it. It stays the same while
	// numbers in the text change.
	Kind string
	Text string
}

// MarshalText implements encoding.TextMarshaler.
func (p Problem) MarshalText() ([]byte, error) { return []byte(p.Text), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Problem) UnmarshalText(text []byte) error {
	p.Kind, p.Text = string(text), string(text)
	return nil
}

// withoutNumbers removes the digits, which may change while a reason stays the same.
func withoutNumbers(reason string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, reason)
}

// problem adds a problem. Its kind consists of the format and the subject, such as a chain ID.
func (o *Overview) problem(subject any, format string, args ...any) {
	o.Problems = append(o.Problems, Problem{Kind: fmt.Sprint(format, subject), Text: fmt.Sprintf(format, args...)})
}

// onlyWarns says whether a trouble leaves the node healthy. Rolling upgrades must not wait for a certificate's renewal.
func (t Trouble) onlyWarns() bool { return t.Kind == string(trouble.Certificate) }

// judge finds the problems. Causes come before their effects.
func (o *Overview) judge(l Limits) {
	o.judgeFaultProofs()
	for _, t := range o.Troubles {
		if t.onlyWarns() {
			continue
		}
		known := trouble.Trouble{Kind: trouble.Kind(t.Kind), What: t.What, Reason: t.Reason, Since: t.Since}
		o.problem(t.Kind+t.What, "%s", known.Text())
	}
	if o.Protocol != nil {
		o.judgeProtocol()
	}
	if o.Agreement != nil {
		o.judgeAgreement(l)
	}
	o.judgeChains(l)
	if o.Failsafe {
		o.problem("", "the failsafe is on: blocks that this operator leads execute no messages until it is switched off (op-shared-sequencer failsafe off)")
	}
	if a := o.Agreement; a != nil && a.Evidence > 0 {
		o.problem(a.Evidence, "%d proofs of double-signing: see sharedseq_evidence", a.Evidence)
	}
	o.Healthy = len(o.Problems) == 0
}

func (o *Overview) judgeChains(l Limits) {
	if len(o.Chains) == 0 {
		o.problem("", "no chain is sequenced")
	}
	lost := o.Agreement != nil && o.Agreement.Quorum.Loss() != ""
	for _, c := range o.Chains {
		if c.Outside || o.isOffSchedule(c.ChainID) {
			continue
		}
		if !c.Ready {
			o.problem(fmt.Sprint(c.ChainID, withoutNumbers(c.Reason)), "chain %d is not sequenced: %s", c.ChainID, c.Reason)
		}
		for _, w := range c.Warnings {
			o.problem("", "%s", w)
		}
		// If the quorum is lost, all chains lag, and a chain's lag is no problem of its own.
		if behind := time.Duration(c.LagSeconds) * time.Second; l.Lag > 0 && behind > l.Lag && !lost {
			o.problem(c.ChainID, "chain %d is %s behind", c.ChainID, behind)
		}
		if c.Error != "" {
			o.problem(c.ChainID, "chain %d: op-node does not answer: %s", c.ChainID, c.Error)
		}
		o.judgeSafeHead(&c, l.SafeLag)
	}
}

// isOffSchedule says whether a trouble with its fork schedule explains all that is wrong with a chain. Advice on the effects
// would send the operator to the batcher.
func (o *Overview) isOffSchedule(chain uint64) bool {
	return slices.ContainsFunc(o.Troubles, func(t Trouble) bool { return t.What == client.ForkSchedule(chain) })
}

// judgeSafeHead tells the chain whose batcher has stopped from the others, whose cross-safe heads stop with it,
// and from one whose batches this node has yet to read.
func (o *Overview) judgeSafeHead(c *Chain, limit time.Duration) {
	if limit <= 0 || c.CrossSafe == nil || c.CrossSafe.age(o.Time) <= limit || c.CrossSafe.Number >= c.Unsafe.Number {
		return
	}
	advice := "check its batcher and L1, or raise --max-safe-lag if it posts less often"
	if c.LocalSafe != nil && (c.LocalSafe.age(o.Time) <= limit || c.LocalSafe.Number >= c.Unsafe.Number) {
		advice = "its own batches are on L1, so check the other chains of its dependency set"
	} else if c.isReadingL1(limit) {
		advice = fmt.Sprintf("this node has read L1 only up to block %d of %d, as after a restart with Alt-DA. If that does not advance, check L1, "+
			"its beacon API and any DA server", c.reading.Number, c.l1Head.Number)
	}
	o.problem(c.ChainID, "chain %d: its cross-safe head is %s behind: %s", c.ChainID, c.CrossSafe.age(o.Time), advice)
}

// isReadingL1 says whether derivation is behind L1, and the batches were on time as far as it has come.
func (c *Chain) isReadingL1(limit time.Duration) bool {
	return c.LocalSafe != nil && c.reading.Number < c.l1Head.Number && c.LocalSafe.age(time.Unix(int64(c.reading.Timestamp), 0)) <= limit
}

func (o *Overview) judgeAgreement(l Limits) {
	a := o.Agreement
	if a.Removed {
		o.problem("", "this operator was removed from the set: its node stays in sync, but neither votes nor leads")
	}
	if !a.Running {
		o.problem("", "consensus is not running at this operator")
	}
	q := a.Quorum
	if loss := q.Loss(); loss != "" {
		o.problem("quorum", "%s", loss)
	} else if a.Syncing {
		o.problem("", "this operator is syncing from its peers, and does not vote yet")
	}
	if q == nil {
		o.judgeVotes()
		return
	}
	missing := map[common.Address]bool{}
	for _, m := range q.Missing {
		missing[m.Address] = true
		if m.Address == a.Operator && a.Syncing {
			continue // that this operator does not vote is a problem already
		}
		o.problem(m.Address, "%s", m.Absence())
	}
	for _, op := range a.Operators {
		if op.Shortened && !missing[op.Address] && !o.hasOutdatedVoter() {
			o.problem(op.Address, "operator %s missed its last turns: they are shortened until it has voted for a while", op.Name)
		}
	}
	if !q.Lost && !a.Syncing && q.AgreedAt != nil && l.Lag > 0 && o.Time.Sub(*q.AgreedAt) > l.Lag {
		o.problem("", "consensus has stalled since %s, although enough operators vote: %d rounds have failed. Their logs say why (\"Turn is passed on\", \"Proposal is rejected\")",
			at(q.AgreedAt), q.Round)
	}
}

// judgeVotes is for an operator of an earlier version, whose RPC does not say who takes part.
func (o *Overview) judgeVotes() {
	a := o.Agreement
	var voting uint64
	for _, op := range a.Operators {
		if op.Votes {
			voting += op.Power
		}
	}
	enough := a.Counted > recent // fewer heights would blame operators that just started
	for _, op := range a.Operators {
		switch {
		case enough && !op.Votes && op.LastVoted == 0:
			o.problem(op.Address, "operator %s does not vote", op.Name)
		case enough && !op.Votes:
			o.problem(op.Address, "operator %s does not vote: last at height %d of %d", op.Name, op.LastVoted, a.Height)
		case op.Shortened:
			o.problem(op.Address, "operator %s is not proposing: its turns are shortened until it has voted for a while", op.Name)
		}
	}
	if enough && 3*voting <= 2*a.TotalPower {
		o.problem("", "%d of %d voting power is online, and more than two thirds is needed", voting, a.TotalPower)
	}
}
