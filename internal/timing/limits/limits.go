// Package limits has the constants of a slot's time, each with its reason. Package pace says how they work together. What an
// operator can set is in sequencer.Config, and how long fills take in package planner. Limits that follow from the block time are
// functions: turns.Pace, slowness.Patience and slowness.Hopeless.
package limits

import "time"

// A leader's time. Package turns applies these.
const (
	// A round's timeout grows by a quarter with each round, and so does its block time, so that a set which is slow for a while
	// comes to an agreement. The growth ends: when leaders have nothing to propose for minutes, thousands of rounds go by, and
	// the set must go on at once afterwards.
	TimeoutGrowsFor   = 40 // rounds
	BlockTimeGrowsFor = 8  // rounds, up to three block times

	// MostOwed is how many block times a leader can owe. An outage of the set is charged to whoever leads, so debts need a bound.
	MostOwed = 4
)

// Chains that wait for a turn. Package lineup applies these.
const (
	// LateAfter is how many seconds a chain's next block is behind another's head when that one stops waiting for it. One second
	// would part chains after any hiccup.
	LateAfter = 2
	// ClockSkew is how far this operator's clock may be behind, before it takes a block of the present for one of the future.
	ClockSkew = 500 * time.Millisecond

	// StarvedAfter is how long a chain waits for spare time before it takes a turn anyway. A set under load has no spare time.
	StarvedAfter = 3 * time.Second
	// RetryAfter is how often some leader spends spare time on a try: nothing else shows that operators agree again.
	RetryAfter = 2500 * time.Millisecond
	// A leader rests between its own tries of a chain, since each lost one costs the other chains a round. The rest doubles from
	// FirstRest to LongestRest.
	FirstRest   = time.Second
	LongestRest = 16 * time.Second

	// EndEarlyEvery so many slots, one has a subblock less while a chain lacks a quorum, so that other operators get to open slots.
	// That costs the other chains one confirmation.
	EndEarlyEvery = 3

	// MarkHolds is how long an operator counts as a suspect, or as a leader with another table. It outlasts several graces, so
	// that a liar cannot wait it out between two stalls.
	MarkHolds = time.Minute
)

// Slow chains.
const (
	// OverdueAfter is how long after its timestamp a block is late. Only while one is does a client's time count against it.
	OverdueAfter = 250 * time.Millisecond
	// PingEvery is how often clients are asked something trivial while blocks are late. A voter, or a leader whose turns run out,
	// makes too few calls to tell.
	PingEvery = 200 * time.Millisecond
	// Allowance is how long a client may take for a call before the wait counts against its chain.
	Allowance = 80 * time.Millisecond
	// SampleEvery is how often the chains are sampled while one is late. A gap of over twice that is a pause of this process,
	// and no chain's fault.
	SampleEvery = 50 * time.Millisecond
	// LongestQuiet is how long they are not sampled while none is late. Heads can go back, so the next late block cannot be foreseen.
	LongestQuiet = time.Second

	// DelayBudget is the delay that a chain may have cost recently. A chain above it is set aside.
	DelayBudget = 750 * time.Millisecond
	// Forgiven is the share of the time, one of this many, by which that delay shrinks. So rare hiccups never add up.
	Forgiven = 10
	// OutlierFactor is how many times the delay of the fastest chain a chain must have to be set aside. If all are slow, the
	// operator is, and to part them would not help.
	OutlierFactor = 4
	// CalmBelow is the delay above which a chain that is set aside starts its hold again, whenever its client keeps it waiting.
	CalmBelow = DelayBudget / 4

	// FirstHold is how long a chain that is set aside has to keep time before it returns. Each relapse doubles that, up to MaxHold,
	// because each costs the other chains the DelayBudget.
	FirstHold = 5 * time.Second
	MaxHold   = 64 * FirstHold
	// RelapseWithin is for how long after its return a chain that is set aside again counts as a relapse.
	RelapseWithin = 10 * time.Minute

	// MaxOffers is how often an operator offers one block of such a chain before it makes another. A transaction in it may be
	// what the others refuse.
	MaxOffers = 4
)

// Polling. Nothing tells when a chain becomes ready, so it is looked at.
const (
	// PollToLead is how often a leader looks whether its slot can begin. It can shorten the slot by that much.
	PollToLead = 10 * time.Millisecond
	// PollAside is how often a chain that is set aside is looked at. It adds to the time of each of its blocks.
	PollAside = 5 * time.Millisecond
)
