// Package overview sums up the state of a shared sequencer in one value. It asks an operator's RPC and
// op-node, computes lags, and has package health say what is wrong. It is for people and scripts.
package overview

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
)

// Sequencer is an operator's sharedseq RPC. client.Client is one.
type Sequencer interface {
	Status(context.Context) (*client.Status, error)
	LeaderSchedule(ctx context.Context, n uint64) ([]client.Turn, error)
	// Operators and Evidence fail with client.CodeUnavailable if the operator is alone.
	Operators(context.Context) (*client.Operators, error)
	Evidence(context.Context) (*client.Evidence, error)
}

// Node is an operator's op-node.
type Node interface {
	SyncStatus(ctx context.Context, chain uint64) (*SyncStatus, error)
}

// Overview is the state of a shared sequencer, as one operator sees it. It is the output of status --json,
// for which docs/cli.md refers to this type. Members may be added, and are never renamed or removed.
type Overview struct {
	Time     time.Time `json:"time"`
	Healthy  bool      `json:"healthy"` // there are no problems
	Problems []Problem `json:"problems"`
	Slot     uint64    `json:"slot"`  // the present one or the next, in Unix seconds
	Leads    bool      `json:"leads"` // whether this operator leads it
	// Last is the last turn whose leader is known. It is absent if the operator is alone, or has just
	// started.
	Last    *Turn   `json:"last,omitempty"`
	Next    []Turn  `json:"next"` // beginning with the present height
	Chains  []Chain `json:"chains"`
	Bundles Bundles `json:"bundles"`
	// Failsafe says whether this operator's blocks execute no messages.
	Failsafe bool `json:"failsafe"`
	// Troubles concern the disk and L1, which all chains need.
	Troubles []Trouble `json:"troubles"`
	// Agreement is absent if the operator is alone.
	Agreement *Agreement `json:"agreement,omitempty"`
	// Protocol is the result of sharedseq_protocol. It is absent if the operator runs an earlier release.
	Protocol *client.Protocol `json:"protocol,omitempty"`
	// Registry is the result of sharedseq_registry, without the certificate. It is absent if the set has none.
	Registry *client.Registry `json:"registry,omitempty"`
	// Ordering is that of sharedseq_status. It is absent if the operator runs an earlier release.
	Ordering *client.Ordering `json:"ordering,omitempty"`
	// FaultProofs is that of sharedseq_status. Its findings are among the problems.
	FaultProofs *client.FaultProofs `json:"faultProofs,omitempty"`
	// DependencySets are those of sharedseq_status.
	DependencySets []client.DependencySet `json:"dependencySets,omitempty"`
	// Unchecked names what Healthy does not cover, each with the way to check it.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Turn is the turn of a leader at a height.
type Turn struct {
	Height uint64         `json:"height"`
	Leader common.Address `json:"leader"`
	Name   string         `json:"name,omitempty"`
	// Round is how many leaders failed before this one. It is only known of the last turn.
	Round uint64 `json:"round,omitempty"`
	// At is when the subblock is due. It is absent while the set is late.
	At *time.Time `json:"at,omitempty"`
}

// Chain is the state of one rollup.
type Chain struct {
	ChainID uint64 `json:"chainId"`
	Ready   bool   `json:"ready"`
	Reason  string `json:"reason,omitempty"` // why it is not sequenced
	// Outside says that the chain has left the set, or has yet to join it. That is no problem of this operator.
	Outside bool `json:"outside,omitempty"`
	// Warnings are other problems of the chain at this operator.
	Warnings []string `json:"warnings,omitempty"`
	// Notes are advice for its owner. They leave the node healthy.
	Notes []string `json:"notes,omitempty"`
	// LastSlot is the last slot with a block of the chain.
	LastSlot uint64 `json:"lastSlot"`
	// LagSeconds is the age of the unsafe head. Both are zero while the head is not known.
	LagSeconds int64 `json:"lagSeconds"`
	Unsafe     Block `json:"unsafe"`
	// The safe heads are op-node's. They are absent if it does not answer, or does not have them yet.
	LocalSafe *Block `json:"localSafe,omitempty"`
	CrossSafe *Block `json:"crossSafe,omitempty"`
	Finalized *Block `json:"finalized,omitempty"`
	// Error says why op-node did not answer.
	Error string `json:"error,omitempty"`
}

// Block identifies a block of a chain.
type Block struct {
	Number    uint64      `json:"number"`
	Hash      common.Hash `json:"hash"`
	Timestamp uint64      `json:"timestamp"`
}

// Limits are the ages above which a head is a problem. Zero switches a limit off.
type Limits health.Limits

// Problem explains something that is wrong, in a sentence. In JSON it is its text.
type Problem health.Problem

// MarshalText implements encoding.TextMarshaler.
func (p Problem) MarshalText() ([]byte, error) { return []byte(p.Text), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Problem) UnmarshalText(text []byte) error {
	p.Kind, p.Text = string(text), string(text)
	return nil
}

// Bundles counts the bundles that the operator knows.
type Bundles struct {
	Pending      uint64 `json:"pending"`
	PendingBytes uint64 `json:"pendingBytes"`
	Executed     uint64 `json:"executed"` // executed, and not safe yet
	Undone       uint64 `json:"undone"`
	Ended        uint64 `json:"ended"`
}

// Trouble is a disk that the operator cannot write to, or an L1 that does not answer.
type Trouble struct {
	Kind   string    `json:"kind"` // disk or l1
	What   string    `json:"what"` // what cannot be written, or which L1
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
	Times  uint64    `json:"times"` // how often it has failed since then
}

// Taker makes overviews.
type Taker struct {
	Sequencer Sequencer
	Node      Node // nil: overviews have no safe heads
	Limits    Limits
	Turns     uint64 // how many turns Overview.Next has
	Now       func() time.Time
}

// Take asks once. It fails if the sharedseq RPC does not answer. If op-node does not answer, that is
// among the problems.
func (t *Taker) Take(ctx context.Context) (*Overview, error) {
	var (
		status   *client.Status
		turns    []client.Turn
		set      *client.Operators
		evidence *client.Evidence
		rules    *client.Protocol
		registry *client.Registry
		unread   error // the registry, without which the rest still holds
	)
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) { status, err = t.Sequencer.Status(gctx); return err })
	g.Go(func() (err error) { turns, err = t.Sequencer.LeaderSchedule(gctx, max(t.Turns, 1)); return err })
	g.Go(func() (err error) { set, err = t.Sequencer.Operators(gctx); return unlessAlone(err) })
	g.Go(func() (err error) { evidence, err = t.Sequencer.Evidence(gctx); return unlessAlone(err) })
	g.Go(func() (err error) { rules, err = t.protocol(gctx); return err })
	g.Go(func() error { registry, unread = t.registry(gctx); return unlessAnswered(unread) })
	if err := g.Wait(); err != nil {
		return nil, err
	}
	now := t.Now()
	status, unconfided := t.confided(ctx, status)
	o := &Overview{
		Time: now.UTC(), Problems: []Problem{}, Slot: uint64(status.Slot), Leads: status.Leader, Next: []Turn{},
		Chains: make([]Chain, len(status.Chains)), Failsafe: status.Failsafe, Troubles: []Trouble{}, Protocol: rules, Registry: registry, Ordering: status.Ordering,
		FaultProofs: status.FaultProofs, DependencySets: status.DependencySets, Unchecked: status.Unchecked,
		Bundles: Bundles{
			Pending: uint64(status.Bundles.Pending), PendingBytes: uint64(status.Bundles.PendingBytes), Executed: uint64(status.Bundles.Executed),
			Undone: uint64(status.Bundles.Undone), Ended: uint64(status.Bundles.Ended),
		},
	}
	for _, t := range status.Troubles {
		o.Troubles = append(o.Troubles, Trouble{t.Kind, t.What, t.Reason, time.Unix(int64(t.Since), 0).UTC(), uint64(t.Times)})
	}
	names := Names(set)
	for _, turn := range turns {
		o.Next = append(o.Next, NewTurn(turn, names))
	}
	heads := make([]health.Heads, len(status.Chains))
	var asking sync.WaitGroup
	for i, c := range status.Chains {
		asking.Go(func() { o.Chains[i], heads[i] = t.chain(ctx, now, c) })
	}
	asking.Wait()
	facts := health.Facts{Now: now, Status: status, Protocol: rules, Heads: map[uint64]health.Heads{}, Unread: unconfided}
	if status.Agreement != nil && set != nil {
		o.addAgreement(status.Agreement, set, evidence, names)
		facts.Set, facts.Evidence = set, o.Agreement.Evidence
	}
	for i, c := range status.Chains {
		o.Chains[i].Outside = facts.Outside(&c)
		facts.Heads[uint64(c.ChainID)] = heads[i]
	}
	for _, p := range health.Judge(facts, health.Limits(t.Limits)) {
		o.Problems = append(o.Problems, Problem(p))
	}
	o.Healthy = len(o.Problems) == 0
	o.nameUnchecked(t.Node != nil, unread)
	return o, nil
}

// unlessAlone drops the error of an operator that is alone.
func unlessAlone(err error) error {
	if client.ErrorCode(err) == client.CodeUnavailable {
		return nil
	}
	return err
}

// unlessAnswered drops an error that the operator has given as its answer.
func unlessAnswered(err error) error {
	if client.ErrorCode(err) != 0 {
		return nil
	}
	return err
}

// Names returns the operators' names. The set is nil if the operator is alone.
func Names(set *client.Operators) map[common.Address]string {
	names := map[common.Address]string{}
	if set != nil {
		for _, o := range set.Operators {
			names[o.Address] = o.Name
		}
	}
	return names
}

// NewTurn converts a turn of the RPC's leader schedule.
func NewTurn(t client.Turn, names map[common.Address]string) Turn {
	out := Turn{Height: uint64(t.Height), Leader: t.Leader, Name: names[t.Leader]}
	if t.Expected != nil {
		at := time.UnixMilli(int64(*t.Expected)).UTC()
		out.At = &at
	}
	return out
}

func (t *Taker) chain(ctx context.Context, now time.Time, c client.ChainStatus) (Chain, health.Heads) {
	out := Chain{
		ChainID: uint64(c.ChainID), Ready: c.Ready, Reason: c.Reason, Warnings: c.Warnings, Notes: c.Notes, LastSlot: uint64(c.LastSlot), Unsafe: Block(health.Head(&c)),
	}
	out.LagSeconds = int64(health.Age(health.Head(&c), now).Seconds())
	if t.Node == nil {
		return out, health.Heads{}
	}
	s, err := t.Node.SyncStatus(ctx, out.ChainID)
	if err != nil {
		out.Error = redact.URLs(err.Error())
		return out, health.Heads{Error: out.Error}
	}
	out.LocalSafe, out.CrossSafe, out.Finalized = block(s.LocalSafeL2), block(s.SafeL2), block(s.FinalizedL2)
	return out, health.Heads{
		LocalSafe: health.Block(s.LocalSafeL2), CrossSafe: health.Block(s.SafeL2), Reading: health.Block(s.CurrentL1), L1: health.Block(s.HeadL1),
	}
}

// block returns nil for the zero reference, which op-node reports just after its start.
func block(r Block) *Block {
	if r == (Block{}) {
		return nil
	}
	return &r
}
