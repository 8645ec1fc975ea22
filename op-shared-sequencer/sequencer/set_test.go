package sequencer

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// byHand is a rotation that does nothing: the test makes the calls.
type byHand struct{}

func (byHand) Start(context.Context) error  { return nil }
func (byHand) Stop(context.Context) error   { return nil }
func (byHand) Schedule(int) []rotation.Turn { return nil }

// set is several operators. The test makes them propose, verify and commit.
type set struct {
	t         *testing.T
	ops       []*world
	subblocks int  // of a slot
	mute      bool // no shares are gossiped
}

// inSet runs a test with n operators over one L1.
func inSet(t *testing.T, n, subblocks int, test func(t *testing.T, s *set), change ...func(*world)) {
	t.Helper()
	t.Parallel()
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		s := &set{t: t, subblocks: subblocks}
		for i := range n {
			w := newWorld(t, filepath.Join(dir, fmt.Sprint(i)))
			w.cfg.Subblocks, w.balances = subblocks, true
			w.rotation = func(rotation.Machine) (rotation.Rotation, error) { return byHand{}, nil }
			if i > 0 {
				w.l1 = s.ops[0].l1
				for _, c := range w.chains {
					c.view.l1 = w.l1
				}
			}
			for _, f := range change {
				f(w)
			}
			s.ops = append(s.ops, w)
		}
		defer func() {
			for _, w := range s.ops {
				w.finish()
			}
		}()
		for _, w := range s.ops {
			w.start()
		}
		s.ops[0].run(max(3*time.Second, s.ops[0].seq.attendance.Pace().Block)) // a driver rests for a block time after its start
		for s.ops[0].seq.Due(nil).Before(time.Now()) {
			s.slot(0) // those that were missed
		}
		test(t, s)
	})
}

// inSets runs a test in several sets of n operators: one for each number of subblocks that a slot may have.
func inSets(t *testing.T, n int, subblocks []int, test func(t *testing.T, s *set)) {
	t.Helper()
	for _, k := range subblocks {
		t.Run(fmt.Sprintf("%d subblocks", k), func(t *testing.T) { inSet(t, n, k, test) })
	}
}

// propose has an operator build the next subblock at its time.
func (s *set) propose(leader int) *sequence.Subblock {
	s.t.Helper()
	w := s.ops[leader]
	w.run(0) // drivers hear of a block in the background, and only then look for the next L1 origin
	w.seq.Lead(nil)
	w.run(time.Until(w.seq.Due(nil)))
	sub, err := w.seq.Propose(bg, nil)
	require.NoError(s.t, err)
	return sub
}

// verify has all operators verify a subblock, but for some.
func (s *set) verify(sub *sequence.Subblock, but ...int) {
	s.t.Helper()
	for i, w := range s.ops {
		if !slices.Contains(but, i) {
			require.NoError(s.t, w.seq.Verify(bg, sub), "operator %d", i)
		}
	}
}

// commit has all operators commit a subblock.
func (s *set) commit(sub *sequence.Subblock) {
	s.t.Helper()
	for i, w := range s.ops {
		wanted, vote := w.lane.Vote()
		for _, other := range s.ops {
			other.lane.Heard(addresses[w.operator], wanted, vote)
		}
		require.NoError(s.t, w.seq.Commit(bg, sub, fmt.Appendf(nil, "agreement on %s", sub.Hash())), "operator %d", i)
	}
	for _, w := range s.ops {
		if shares := w.lane.Shares(); shares != nil && !s.mute {
			for _, other := range s.ops {
				_ = other.lane.TakeShares(shares) // its own are known
			}
		}
	}
}

// agree has all operators verify and commit a subblock.
func (s *set) agree(sub *sequence.Subblock) {
	s.t.Helper()
	s.verify(sub)
	s.commit(sub)
}

// slot has all subblocks of a slot agreed on, each led by the next operator.
func (s *set) slot(leader int) (subs []*sequence.Subblock) {
	s.t.Helper()
	for {
		sub := s.propose((leader + len(subs)) % len(s.ops))
		s.agree(sub)
		subs = append(subs, sub)
		if sub.Last() {
			return subs
		}
	}
}

// same checks that all operators have the same heads.
func (s *set) same() {
	s.t.Helper()
	for i := range s.ops[0].chains {
		for o, w := range s.ops {
			require.Equal(s.t, s.ops[0].chains[i].head(), w.chains[i].head(), "operator %d", o)
		}
	}
}

// reorgL1 replaces the L1 origins of the first operator's newest blocks. All drivers reset.
func (s *set) reorgL1() {
	s.ops[0].reorgL1(s.ops[0].a().head())
	for _, c := range s.everyChain() {
		c.reset()
	}
}

// everyChain are the chains of all operators.
func (s *set) everyChain() (out []*testChain) {
	for _, w := range s.ops {
		out = append(out, w.chains...)
	}
	return out
}

func clone(t *testing.T, sub *sequence.Subblock) *sequence.Subblock {
	c, err := sequence.DecodeSubblock(sub.Encode())
	require.NoError(t, err)
	return c
}
