package chains

import (
	"fmt"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/timelimit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Cause is the kind of a reason why a chain cannot be built on: a word for metrics and scripts.
type Cause string

// Causes are all there are.
var Causes = [...]Cause{
	NoDriver, SwitchedOff, NotMember, Starting, Resetting, Deriving, BackingOff, NoHead,
	FewOperators, FailedSlots, Invalidated, SafeLag, EngineFault, CatchingUp,
}

const (
	NoDriver     Cause = "no_driver"
	SwitchedOff  Cause = "switched_off"
	NotMember    Cause = "not_member"
	Starting     Cause = "starting"
	Resetting    Cause = "resetting"
	Deriving     Cause = "deriving"
	BackingOff   Cause = "backing_off"
	NoHead       Cause = "no_head"
	FewOperators Cause = "few_operators" // the operators say with their votes what they can build on
	FailedSlots  Cause = "failed_slots"  // it can be built on, alone
	Invalidated  Cause = "invalidated"
	SafeLag      Cause = "safe_lag"
	EngineFault  Cause = "engine"
	CatchingUp   Cause = "catching_up"
	Unfit        Cause = "unfit" // the operator's release, settings or client do not fit the chain's next block
)

// texts are the reasons that need no detail.
var texts = map[Cause]string{
	NoDriver:     "its virtual node is not running",
	SwitchedOff:  "sequencing is switched off (admin_startSequencer turns it on)",
	NotMember:    "it has not joined the set, or has left it",
	Starting:     "waiting for the initial engine reset",
	Resetting:    "its derivation pipeline is resetting",
	Deriving:     "derivation is building a block",
	BackingOff:   "it is backing off",
	NoHead:       "its head is not known yet",
	FewOperators: "too few operators can build on it",
	FailedSlots:  "its last slots failed, so leaders retry it alone",
	CatchingUp:   "resyncing the ledger with its head",
}

// Reason is why a chain cannot be built on. The zero value: it can.
type Reason struct {
	Cause  Cause
	detail string
}

// Ready: there is no reason.
func (r Reason) Ready() bool { return r.Cause == "" }

// Buildable says whether the chain can be built on, be it alone.
func (r Reason) Buildable() bool { return r.Ready() || r.Cause == FailedSlots }

// String says it to people; "" if there is none.
func (r Reason) String() string {
	if r.detail != "" {
		return r.detail
	}
	return texts[r.Cause]
}

// Because makes a reason with a text of its own.
func Because(cause Cause, format string, args ...any) Reason {
	return Reason{cause, redact.URLs(fmt.Sprintf(format, args...))} // everybody can read it
}

// observation is all that a chain's readiness follows from.
type observation struct {
	now      time.Time
	member   bool
	driver   *driverState // nil: no virtual node runs
	head     eth.L2BlockRef
	denied   *uint64 // highest block that was invalidated
	unread   error   // why that is not known
	fault    error   // of the engine
	inLine   bool    // engine, ledger and history are where the driver is
	silent   error   // the engine does not answer the call that brings them there
	left     string  // why the reconciler could not bring them there
	quorum   bool    // enough operators can build on the chain
	unfit    string  // why the operator must not build or check its next block
	failures bool    // it is on probation

	unfollowed replacement
}

// reason says why the chain cannot be built on. It is the one place where that is decided.
func (o *observation) reason() Reason {
	if !o.member {
		return Reason{Cause: NotMember}
	}
	if o.unfollowed.stuck() {
		return o.unfollowed.reason()
	}
	if o.unfit != "" {
		return Because(Unfit, "this node has stopped it: %s", o.unfit)
	}
	if o.driver == nil {
		return Reason{Cause: NoDriver}
	}
	why := o.driver.paused(o.now)
	if why.Ready() && o.unread != nil {
		why = Because(CatchingUp, "its deny list cannot be read: %v", o.unread)
	}
	if why.Ready() {
		why = o.driver.blocked(o.head, o.denied)
	}
	switch {
	case why.Cause == NoDriver || why.Cause == SwitchedOff:
	case o.fault != nil: // which has the driver reset, derive or back off
		why = engineFault(o.fault)
	case !why.Ready():
	case !o.inLine && o.silent != nil:
		why = engineFault(o.silent)
	case !o.inLine: // its block is delivered, or its reconciler is at it
		why = Reason{CatchingUp, o.left}
	case !o.quorum:
		why = Reason{Cause: FewOperators}
	case o.failures:
		why = Reason{Cause: FailedSlots}
	}
	return why
}

func engineFault(err error) Reason { return Because(EngineFault, "its engine failed: %v", err) }

// observe looks at the chain for whoever has a lease of it: everything else is in line, or will be. It changes
// nothing and waits for nothing: neither for an engine, nor for L1, nor for what the chain's driver is at.
func (c *Chain) observe(d *Driver) observation {
	o := observation{now: c.env.Clock.Now(), member: true, fault: c.engineError(), inLine: true, quorum: true, unfollowed: c.unfollowed()}
	if d != nil {
		// The state last: a reset after the head was read is seen.
		o.head = d.Head()
		o.denied, o.unread = d.Denied()
		state := d.snapshot()
		o.driver = &state
	}
	if c.stop != nil {
		o.unfit = c.stop.Building(o.head.Time + c.Rollup.BlockTime)
	}
	return o
}

// Readiness says whether a block can be built on the chain, and where. quorum names the chains that enough operators
// can build on, nil if that is not known. Planning, votes, status and metrics follow from it.
func (c *Chain) Readiness(quorum []sequence.ChainID) (Position, Reason) {
	d := c.Driver()
	o := c.observe(d)
	o.member = c.Member.Load()
	o.quorum = quorum == nil || slices.Contains(quorum, c.ID)
	o.failures = c.OnProbation()
	if d != nil {
		o.inLine = !c.needsReconciling(o.head)
		if !o.inLine {
			o.silent, o.left = c.watched.silent(), c.remainder()
		}
	}
	return Position{Chain: c, Driver: d, Head: o.head}, o.reason()
}

// Usable says where the chain can be built on under the lease, or why it cannot.
func (l *Lease) Usable() (eth.L2BlockRef, Reason) {
	o := l.chain.observe(l.Driver)
	return o.head, o.reason()
}

// TakesBlocks says on which head an agreed block can be delivered under the lease, or why none can.
func (l *Lease) TakesBlocks() (eth.L2BlockRef, Reason) {
	o := l.chain.observe(l.Driver)
	if o.driver == nil {
		return o.head, Reason{Cause: NoDriver}
	}
	if why := o.driver.paused(o.now); !why.Ready() {
		return o.head, why
	}
	if o.fault != nil {
		return o.head, engineFault(o.fault)
	}
	return o.head, Reason{}
}

// Status is how a chain is doing, for people and monitoring.
type Status struct {
	Chain   sequence.ChainID
	Member  bool
	LeftOut bool // a member that the others go on without
	// Reason is why it cannot be built on. That its last block is being delivered is none, as long as the
	// others wait for it.
	Reason Reason
	// BlockTime in seconds.
	BlockTime uint64
	Head      eth.L2BlockRef // that the next block goes on; zero if the chain has no driver
	// The following are those that the driver last said, zero if not known.
	Unsafe, LocalSafe, Safe, Finalized eth.L2BlockRef
	// DerivedFrom is the L1 block that derivation reads, zero if it has read none yet.
	DerivedFrom eth.BlockID
	// WindowUsed is the share of the sequencing window that has passed for the oldest block that is not on L1.
	WindowUsed float64
	// Overdue explains that this is too much, "" if it is not.
	Overdue string
	// Lacking names the operators that cannot build a chain that is behind, and what each lacks. "" if there are none.
	Lacking string
	// Ahead says that the head is in the future, and that the set has not put it there.
	Ahead bool
	// Unfollowed is how many blocks L1 has replaced that the client cannot take back.
	Unfollowed uint64
	// Working says that a slot needs its engine at this moment.
	Working bool
	// Gas is what its blocks have time for, and their target.
	Gas timelimit.Gas
}

// Status says how the chain is doing. why is why it is not built on.
func (c *Chain) Status(why Reason) Status {
	out := Status{Chain: c.ID, Member: c.Member.Load(), Reason: why, BlockTime: c.Rollup.BlockTime, Gas: c.Blocks.Gas()}
	out.LeftOut = out.Member && c.LeftOut.Load()
	out.Working = c.watched.working()
	if d := c.Driver(); d != nil {
		at := d.snapshot()
		out.Head, out.Unsafe, out.LocalSafe, out.Safe, out.Finalized = d.Head(), at.unsafe, at.localSafe, at.safe, at.finalized
		out.DerivedFrom = at.derivedFrom
		out.Ahead = (&Position{Chain: c, Head: out.Head}).Ahead()
	}
	out.Unfollowed = c.unfollowed().blocks
	out.WindowUsed = c.window().share()
	if err := c.Overdue(); err != nil && out.Member {
		out.Overdue = err.Error()
	}
	return out
}
