// Package health defines "healthy": a node is healthy if [Judge] finds no problem.
//
// The command status gathers the [Facts] by RPC. op-node gathers the same ones for its status page and for the metric
// behind the alert Unhealthy. None of them has a rule of its own.
package health

import (
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Route is the path below op-node's rollup RPC at which sharedseq_status has what the public RPC leaves out.
const Route = "sharedseq"

// Facts are what a node says about itself.
type Facts struct {
	Now    time.Time
	Status *client.Status
	// Set is nil if the operator is alone.
	Set *client.Operators
	// Evidence is the number of proofs that operators were dishonest.
	Evidence int
	// Protocol is nil if the node does not tell.
	Protocol *client.Protocol
	// Heads are by chain. They lack the chains about which op-node was not asked.
	Heads map[uint64]Heads
	// Unread is why the findings about fault proofs that only the operator gets could not be read.
	Unread error
}

// Limits are the ages above which a head is a problem. Zero switches a limit off.
type Limits struct {
	Lag     time.Duration // of a chain's unsafe head
	SafeLag time.Duration // of its cross-safe head, or NodesSafeLag
}

// The limits that hold unless somebody sets others.
const (
	DefaultLag     = 10 * time.Second
	DefaultSafeLag = 10 * time.Minute
	// NodesSafeLag stands for the limit in the node's status, since only its operator knows how often the batchers post.
	NodesSafeLag time.Duration = -1
)

// Problem explains something that is wrong, in a sentence.
type Problem struct {
	// Kind identifies the problem, and the chain or operator that has it. It stays the same while
	// numbers in the text change.
	Kind string
	Text string
}

// Judge returns the node's problems, causes before their effects.
func Judge(f Facts, l Limits) []Problem {
	if l.SafeLag == NodesSafeLag {
		l.SafeLag = DefaultSafeLag
		if seconds := f.Status.MaxSafeLag; seconds != nil {
			l.SafeLag = time.Duration(*seconds) * time.Second
		}
	}
	j := &judge{Facts: f, limits: l}
	j.faultProofs()
	j.troubles()
	j.protocol()
	j.agreement()
	j.chains()
	if f.Status.Failsafe {
		j.problem("", "the failsafe is on: blocks that this operator leads execute no messages until it is switched off (op-shared-sequencer failsafe off)")
	}
	if f.Evidence > 0 {
		j.problem(f.Evidence, "%d proofs of double-signing: see sharedseq_evidence", f.Evidence)
	}
	if len(j.problems) == 0 { // otherwise those are the better explanation
		j.readiness()
	}
	return j.problems
}

type judge struct {
	Facts
	limits   Limits
	problems []Problem
}

// problem adds a problem. Its kind consists of the format and the subject, such as a chain ID.
func (j *judge) problem(subject any, format string, args ...any) {
	j.problems = append(j.problems, Problem{Kind: fmt.Sprint(format, subject), Text: fmt.Sprintf(format, args...)})
}

func (j *judge) faultProofs() {
	if j.Unread != nil {
		j.problem("", "it is not known whether fault proofs work: %s", j.Unread)
	}
	p := j.Status.FaultProofs
	if p == nil {
		return
	}
	if !p.Checked {
		j.problem("", "it is not known yet whether fault proofs work: the node is still asking L1 and its chains")
	}
	for _, f := range p.Findings {
		j.problem(fmt.Sprint(f.Kind, f.Chains), "%s", f.Text)
	}
}

// ExpiredCertificate is the What of a certificate's trouble once it is too late for a warning.
const ExpiredCertificate = "expired"

// OnlyWarns says whether a trouble leaves the node healthy. Rolling upgrades must not wait for the renewal of a valid certificate,
// nor for strangers to stop asking.
func OnlyWarns(kind, what string) bool {
	return kind == string(trouble.Overload) || kind == string(trouble.Certificate) && what != ExpiredCertificate
}

func (j *judge) troubles() {
	for _, t := range j.Status.Troubles {
		if !OnlyWarns(t.Kind, t.What) {
			known := trouble.Trouble{Kind: trouble.Kind(t.Kind), What: t.What, Reason: t.Reason, Since: time.Unix(int64(t.Since), 0)}
			j.problem(t.Kind+t.What, "%s", known.Text())
		}
	}
}
