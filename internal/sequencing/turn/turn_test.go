package turn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func idleLane(*sequence.Subblock) bool { return true }

func candidate(name uint64, index uint64, last bool) *Candidate {
	sub := &sequence.Subblock{Index: index}
	if last {
		sub.Seals = []sequence.Seal{{Chain: 1}}
	}
	return &Candidate{Subblock: sub, Hash: common.BytesToHash(fmt.Append(nil, name)), Run: new(slots.Candidate), Slot: new(slots.Slot)}
}

func accept(t *Turn, c *Candidate) {
	t.Check(c.Subblock, c.Hash)
	t.Accepted(c)
	t.Answered()
}

func TestDraftGoesOnThroughTheCommitOfItsBase(t *testing.T) {
	turn, first := New(idleLane), candidate(1, 0, false)
	accept(&turn, first)
	draft := turn.Lead()
	require.Equal(t, Draft, draft.Work)
	require.True(t, draft.Start.OnCandidate)
	require.Equal(t, Nothing, turn.Ask().Work, "its base is not agreed yet")

	require.Equal(t, Nothing, turn.Commit(first.Subblock, first.Hash, true).Work)
	turn.Committed(first, time.Time{})
	turn.Answered()
	require.Equal(t, Order{Work: AwaitDraft, Job: draft.Job}, turn.Ask())
}

func TestNoDraftBeforeTheVotesThatItNeeds(t *testing.T) {
	sealed := New(idleLane)
	accept(&sealed, candidate(1, 0, true))
	require.Equal(t, Nothing, sealed.Lead().Work)

	encrypted := New(func(*sequence.Subblock) bool { return false })
	accept(&encrypted, candidate(1, 0, false))
	require.Equal(t, Nothing, encrypted.Lead().Work)
}

func TestLeadDuringACheck(t *testing.T) {
	checking, proposal := New(idleLane), candidate(1, 0, false)
	checking.Check(proposal.Subblock, proposal.Hash)
	require.Equal(t, Nothing, checking.Lead().Work)

	refused := checking
	refused.Refused(proposal.Hash, errors.New("no"))
	require.Equal(t, Draft, refused.Answered().Work)

	accepted := checking
	accepted.Accepted(proposal)
	require.Equal(t, Nothing, accepted.Answered().Work, "it was to build on the subblock before")
}

func TestOneForecastForEachSubblock(t *testing.T) {
	turn := New(idleLane)
	turn.Expect(common.Address{1})
	require.Equal(t, Nothing, turn.Streamed(false).Work)
	follow := turn.Streamed(true)
	require.Equal(t, Follow, follow.Work)
	require.Equal(t, FollowOn, turn.Streamed(true).Work)
	turn.Failed(follow.Job, false)
	turn.Expect(common.Address{2})
	require.Equal(t, Nothing, turn.Streamed(true).Work)
}

func TestLeaderWaitsForItsSlot(t *testing.T) {
	turn := New(idleLane)
	turn.Expect(common.Address{1})
	turn.Failed(turn.Lead().Job, true)
	require.Equal(t, Waiting, turn.Phase)
	require.Equal(t, Nothing, turn.Streamed(true).Work)
	require.Equal(t, Draft, turn.Resume().Work)
}

// operator carries out orders as a worker does, and knows what its sessions hold.
type operator struct {
	t *testing.T
	Turn
	rng   *rand.Rand
	names uint64
	// held is the candidate in the sessions, and ahead the order of the work on top of it.
	held   *Candidate
	ahead  Order
	inCall bool
}

func (o *operator) carryOut(order Order) Order {
	switch order.Work {
	case Draft, Follow:
		require.False(o.t, o.inCall, "work ahead would share the sessions with a call")
		base := o.Agreed
		if o.held != nil {
			base = o.held.Hash
			require.False(o.t, o.held.Subblock.Last())
		}
		require.False(o.t, order.Start.Overtaken)
		require.Equal(o.t, base, order.Start.Base)
		o.ahead = order
	case FollowOn:
		require.Equal(o.t, Follow, o.ahead.Work)
	case AwaitDraft:
		require.Equal(o.t, Draft, o.ahead.Work)
		require.Equal(o.t, o.ahead.Job, order.Job)
		require.Nil(o.t, o.held, "the draft would be proposed on top of a subblock that is not agreed")
	case Answer, KeepDraft:
		o.ahead = Order{}
	case Nothing:
	}
	if order.Lose != nil && o.held != nil && order.Lose == o.held.Run {
		o.held = nil
	}
	return order
}

// disturb draws the events that may come at any time.
func (o *operator) disturb() {
	for range o.rng.IntN(3) {
		switch o.rng.IntN(7) {
		case 0, 1:
			o.carryOut(o.Lead())
		case 2:
			o.Expect(common.Address{1})
		case 3:
			o.carryOut(o.Streamed(true))
		case 4:
			o.Failed(o.ahead.Job-uint64(o.rng.IntN(2)), o.rng.IntN(2) == 0) // perhaps of a job that was ended
		case 5:
			o.carryOut(o.Resume())
		case 6:
			o.carryOut(o.Clear())
		}
	}
}

func (o *operator) next() *Candidate {
	o.names++
	var index uint64
	if o.Open.Last != nil && o.rng.IntN(10) > 0 {
		index = o.Open.Last.Index + 1
	}
	return candidate(o.names, index, o.rng.IntN(3) == 0)
}

func (o *operator) call(order Order, work func()) {
	o.inCall = o.carryOut(order).Work == Answer
	o.disturb()
	work()
	o.disturb()
	o.inCall = false
	o.carryOut(o.Answered())
}

func (o *operator) propose() {
	own := o.next()
	if ask := o.carryOut(o.Ask()); ask.Work == AwaitDraft && o.Phase == Drafting {
		require.Equal(o.t, KeepDraft, o.carryOut(o.Adopt(ask.Job, own, false)).Work)
		o.held = own
		return
	}
	o.call(o.Build(), func() {
		require.Nil(o.t, o.held)
		o.Proposed(own, false)
		o.held = own
	})
}

func (o *operator) verify() {
	c := o.next()
	o.call(o.Check(c.Subblock, c.Hash), func() {
		require.Nil(o.t, o.held)
		if o.rng.IntN(3) > 0 {
			o.Accepted(c)
			o.held = c
		}
	})
}

func (o *operator) commit() {
	c, open := o.held, o.Open.Slot
	if c == nil || o.rng.IntN(4) == 0 {
		c = o.next()
	}
	order := o.Commit(c.Subblock, c.Hash, true)
	require.Equal(o.t, c.Subblock.Index == 0 && open != nil, order.Abandon != nil)
	if order.Work == Nothing {
		require.Equal(o.t, c.Hash, o.ahead.Start.Base, "work ahead goes on that does not build on the subblock")
	}
	o.call(order, func() {
		require.True(o.t, o.held == nil || o.held == c, "another candidate is left in the sessions")
		o.Committed(c, time.Time{})
		o.held = nil
	})
}

// Whatever comes in whichever order, one piece of work has the sessions, and it builds on what they hold.
func TestDrawnEvents(t *testing.T) {
	for _, seed := range testflags.Seeds(500) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := &operator{t: t, Turn: New(idleLane), rng: rand.New(rand.NewPCG(uint64(seed), 0))}
			for range 100 {
				o.disturb()
				[]func(){o.propose, o.verify, o.commit}[o.rng.IntN(3)]()
				require.Same(t, o.held, o.Candidate)
				require.False(t, o.Phase.answersCall())
			}
			o.carryOut(o.Stop())
			o.disturb()
			require.Equal(t, Idle, o.Phase)
		})
	}
}
