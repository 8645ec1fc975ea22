package cometbft

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (o *operator) peersAre(n int) bool { return len(o.rotation.Status().Peers) == n }

// Without a quorum on either side nothing is agreed on, and each side reports that the other one is missing. When the
// network heals, the set goes on. One operator that is cut off does not stop the others, and catches up when it is back.
func TestPartition(t *testing.T) {
	t.Parallel()
	w, proxied := through(t, 0)
	c := newCluster(t, 4, 4, proxied, leisurely)
	c.start()
	c.advance(3)
	a, b, x, y := c.ops[0], c.ops[1], c.ops[2], c.ops[3]

	w.split(true, a, b)
	c.wait("two halves", func() bool {
		return !slices.ContainsFunc(c.ops, func(o *operator) bool { return !o.peersAre(1) })
	})
	top := c.top()
	c.wait("both halves to miss the other", func() bool { return a.misses(x, y) && b.misses(x, y) && x.misses(a, b) && y.misses(a, b) })
	require.LessOrEqual(t, c.top(), top+1, "half of the power agreed on something")
	w.split(false, a, b)
	c.advance(3)
	c.wait("nobody to miss anybody", func() bool {
		return !slices.ContainsFunc(c.ops, func(o *operator) bool { return !o.names() || o.rotation.Status().Quorum.Lost })
	})

	w.split(true, a)
	c.wait("one cut off", func() bool { return a.peersAre(0) })
	stuck := a.machine.height()
	c.wait("it to miss all others, and these it", func() bool { return a.misses(b, x, y) && b.names(a) && !b.rotation.Status().Quorum.Lost })
	c.wait("the others to go on", func() bool { return min(b.machine.height(), x.machine.height(), y.machine.height()) >= stuck+10 })
	require.LessOrEqual(t, a.machine.height(), stuck+1)
	w.split(false, a)
	c.awaitTurns(a)
	c.same()
}

// ballot has operators approve changes of the set.
type ballot struct {
	*cluster
	nonce uint64
}

func (b *ballot) approve(change operators.Change, by ...*operator) {
	b.nonce++
	change.Nonce, change.Expiry = b.nonce, sequence.Slot(100000)
	for _, o := range by {
		signed, err := operators.SignChange(b.genesis.ID(), change, o.key)
		require.NoError(b.t, err)
		require.NoError(b.t, b.ops[1].rotation.SubmitChange(signed)) // one operator's node is enough
	}
}

// await waits until the set of all running operators meets a condition.
func (b *ballot) await(what string, cond func(s *operators.Set) bool) {
	b.t.Helper()
	b.wait(what, func() bool {
		return !slices.ContainsFunc(b.running(), func(o *operator) bool { return !cond(o.rotation.Operators()) })
	})
}

// Changes that two thirds approve come in force at a slot boundary, at all operators: an
// operator joins and leads, another leaves and does not lead any more, powers change, a chain joins.
func TestChanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4)
	c.start()
	c.advance(3)
	leaver, member, restarted, other, joiner := c.ops[0], c.ops[1], c.ops[2], c.ops[3], c.ops[4]
	b := &ballot{cluster: c}

	b.approve(operators.Change{Kind: operators.JoinChain, Chain: 777}, leaver, member) // two of four are not enough
	b.approve(operators.Change{Kind: operators.AddOperator, Operator: joiner.member(10)}, leaver, member, restarted)
	b.await("an operator joins", func(s *operators.Set) bool { _, ok := s.Operator(joiner.address()); return ok })
	c.awaitTurns(joiner)
	require.NotContains(t, leaver.rotation.Operators().Chains(), sequence.ChainID(777))

	b.approve(operators.Change{Kind: operators.JoinChain, Chain: 903}, leaver, restarted, other, joiner)
	b.await("a chain joins", func(s *operators.Set) bool { return slices.Contains(s.Chains(), 903) })
	c.advance(1)
	for _, o := range c.ops {
		o.machine.mu.Lock()
		require.Contains(t, o.machine.chains, sequence.ChainID(903))
		o.machine.mu.Unlock()
	}

	b.approve(operators.Change{Kind: operators.SetPower, Operator: operators.Operator{Address: member.address(), Power: 20}}, leaver, restarted, other, joiner)
	b.await("a power changes", func(s *operators.Set) bool { o, _ := s.Operator(member.address()); return o.Power == 20 })

	b.approve(operators.Change{Kind: operators.RemoveOperator, Operator: operators.Operator{Address: leaver.address()}}, member, restarted, other, joiner)
	b.await("an operator leaves", func(s *operators.Set) bool { _, ok := s.Operator(leaver.address()); return !ok })
	from := c.advance(3)
	c.advance(10)
	order, _ := member.machine.history()
	for _, s := range order[from:] {
		require.NotEqual(t, leaver.address(), leaderOf(s), "an operator that has left does not lead")
	}

	restarted.stop()
	restarted.start()
	c.advance(5)
	member.sameVotersAsLibrary()
	restarted.sameVotersAsLibrary()
	c.same()

	a, err := DecodeAgreement(restarted.machine.Agreed())
	require.NoError(t, err)
	require.Len(t, a.Votes, 3)
	require.EqualValues(t, a.Height, a.Votes[2].Height)
	require.Equal(t, uint64(50), a.Set.TotalPower())
}

// sameVotersAsLibrary checks that the operator's state has the voters that CometBFT has.
func (o *operator) sameVotersAsLibrary() {
	o.t.Helper()
	env, err := o.rotation.node.Load().ConfigureRPC()
	require.NoError(o.t, err)
	o.wait("voters at one height", func() bool {
		theirs, ours := env.ConsensusState.GetState(), o.rotation.app.current()
		if uint64(theirs.LastBlockHeight) != ours.Height {
			return false
		}
		require.Equal(o.t, theirs.Validators.Hash(), ours.Now.Hash())
		require.Equal(o.t, theirs.NextValidators.Hash(), ours.Next.Hash())
		require.Equal(o.t, theirs.LastValidators.Hash(), ours.Last.Hash())
		require.Equal(o.t, theirs.NextValidators.GetProposer().Address, ours.Next.GetProposer().Address)
		require.Equal(o.t, theirs.AppHash, ours.Hash[:])
		return true
	})
}

// A node without votes follows from genesis, and one from a copy of another's data and ledger.
func TestJoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 6, 4, leisurely)
	for _, o := range c.ops[4:] {
		o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.OperatorKey = nil }
	}
	for _, o := range c.ops[:4] {
		o.start()
	}
	c.advance(10)
	c.ops[4].start() // from genesis
	c.advance(5)

	source, copied := c.ops[3], c.ops[5]
	source.stop()
	for _, db := range []string{"blockstore.db", "state.db"} {
		require.NoError(t, os.CopyFS(filepath.Join(copied.dir, "data", db), os.DirFS(filepath.Join(source.dir, "data", db))))
	}
	copied.ledger = source.ledger.copy()
	from := copied.ledger.len()
	require.Positive(t, from)
	source.start()
	copied.start()
	c.advance(5)
	_, at := copied.machine.history()
	require.LessOrEqual(t, len(at), copied.machine.height()-3*from, "nothing of the copied ledger is committed again")
	c.same()
	c.wait("the end of the sync", func() bool { return !copied.rotation.Status().Syncing })
	require.Zero(t, copied.rotation.Status().Power)
}

// bundles counts what an operator's pool receives.
type bundles struct {
	mu   sync.Mutex
	got  map[string]int
	fail error
}

func (b *bundles) take(data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.got[string(data)]++
	return b.fail
}

func (b *bundles) has(data string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.got[data]
}

// All other operators receive a bundle once, also those that are not connected to its sender, and one
// that connects later.
func TestBundles(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4)
	pools := make([]*bundles, 4)
	for i, o := range c.ops {
		pools[i] = &bundles{got: map[string]int{}}
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			cfg.OnBundle, cfg.OnCancel = pools[i].take, pools[i].take
			cfg.Bundles = func() [][]byte { return [][]byte{[]byte("earlier")} }
		}
	}
	// 0 and 3 are not connected: what 0 sends reaches 3 by the others.
	apart := func(o, p *operator) {
		o.peers = slices.DeleteFunc(o.peers, func(peer string) bool { return peer[:40] == p.keys.NodeID })
	}
	apart(c.ops[0], c.ops[3])
	apart(c.ops[3], c.ops[0])
	c.start()
	c.wait("connections", func() bool { return c.ops[0].peersAre(2) && c.ops[3].peersAre(2) })
	for i := range 50 {
		require.NoError(t, c.ops[0].rotation.Broadcast([]byte{'b', byte(i)}))
	}
	c.wait("bundles everywhere", func() bool {
		for _, p := range pools[1:] {
			for i := range 50 {
				if p.has(string([]byte{'b', byte(i)})) == 0 {
					return false
				}
			}
		}
		return true
	})
	c.wait("earlier bundles at a peer that connects", func() bool { return pools[3].has("earlier") > 0 && pools[0].has("earlier") > 0 })
	for _, p := range pools[1:] {
		for i := range 50 {
			require.Equal(t, 1, p.has(string([]byte{'b', byte(i)})))
		}
	}
	require.Zero(t, pools[0].has("b\x00"), "a bundle does not come back")

	// Cancellations go the same way, and cost nobody a connection.
	require.NoError(t, c.ops[0].rotation.BroadcastCancel([]byte("cancel")))
	c.wait("the cancellation everywhere", func() bool {
		return pools[1].has("cancel") == 1 && pools[2].has("cancel") == 1 && pools[3].has("cancel") == 1
	})
	require.True(t, c.ops[0].peersAre(2))
	require.ErrorContains(t, c.ops[0].rotation.Broadcast(make([]byte, 1<<20)), "too long")
}
