package cometbft

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cmtcrypto "github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var (
	wireSeeds  = flag.Int("wire-seeds", 2, "how many seeds TestDishonestOperator runs")
	wireFirst  = flag.Int64("wire-first", 0, "its first seed")
	wireTactic = flag.String("wire-tactics", "", "only the tactics whose names match this")
)

// TestDishonestOperator has one of four operators lie on the wire, with its own keys. Behind wiretaps it runs an honest node, or
// two of them as twins. A seed draws the protocol version, the order of the tactics, which ones overlap, and who gets which lie.
// It does not fix the timing. With -short it has only the tactics that no quicker test stands for.
func TestDishonestOperator(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(*wireSeeds) {
		seed += *wireFirst
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			newAttack(t, uint64(seed)).run()
		})
	}
}

// attack is one seed's.
type attack struct {
	*cluster
	seed    uint64
	honest  []*operator // the first has all blocks, the second is away for a while, the third begins from a snapshot
	liar    *operator
	twin    *operator // nil if it has none
	key     cmtcrypto.PrivKey
	history *store.BlockStore // the first honest node's
	taps    []*tap
	delays  sync.WaitGroup

	mu      sync.Mutex
	tactics []tactic       // in use
	valid   map[int64]bool // heights at which an honest node got a precommit of the liar with its own extension
}

func newAttack(t *testing.T, seed uint64) *attack {
	a := &attack{seed: seed, valid: map[int64]bool{}}
	a.cluster = newCluster(t, 5, 4, func(c *cluster) {
		c.pace.interval, c.timeouts.Propose = 80*time.Millisecond, wireTimeout
		if testing.Short() { // no proposal is withheld then, and who was away would earn its turns back for most of the run
			c.timeouts.Propose, c.timeouts.Misses = 3*wireTimeout, 1000
		}
		switch seed % 4 {
		case 0:
			atVersion2(c)
			c.genesis.Params.Registry = common.Address{0x1e} // at version 3 its first double vote would end the test
		case 1, 2:
			atNewest(c)
		}
	})
	a.honest, a.liar, a.key = a.ops[:3], a.ops[3], a.ops[3].consensusKey()
	twin := a.ops[4]
	a.ops = a.honest // the cluster waits for these alone
	if seed%3 == 1 {
		a.twin, twin.key, twin.keys = twin, a.liar.key, a.liar.keys
		require.NoError(t, os.RemoveAll(twin.dir))
		require.NoError(t, os.CopyFS(twin.dir, os.DirFS(a.liar.dir)))
	}
	for _, o := range []*operator{a.liar, twin} {
		o.peers = nil
		o.prepare = func(m *fakeMachine, cfg *Config) {
			cfg.Public, cfg.unguarded = true, true
			m.content = []byte(o.name)
		}
	}
	t.Cleanup(a.delays.Wait)
	for i, o := range a.honest {
		inner := a.liar
		if i == 0 && a.twin != nil {
			inner = a.twin
		}
		o.peers = append(o.peers[:2], a.liar.keys.NodeID+"@"+a.newTap(o, inner, uint64(i)))
		o.serves(trueLane)
		serve := o.prepare
		o.prepare = func(m *fakeMachine, cfg *Config) {
			serve(m, cfg)
			m.forecasts = new(fakeForecasts)
			take := func([]byte) error { return nil }
			cfg.OnBundle, cfg.OnSubmission, cfg.OnCancel, cfg.OnEnvelope = take, take, take, take
		}
	}
	return a
}

// wireTimeout is long enough that honest leaders keep their turns on a busy machine.
const wireTimeout = time.Second

func (a *attack) run() {
	full, away, restored := a.honest[0], a.honest[1], a.honest[2]
	for _, o := range []*operator{a.liar, full, away} {
		o.start()
	}
	a.history = full.rotation.app.stores.Blocks
	a.reach(10)
	require.NoError(a.t, restored.fetch(a.from(full, away), full))
	restored.start()
	if a.twin != nil {
		a.twin.start()
	}
	a.allLead(1)

	rng := rand.New(rand.NewPCG(a.seed, 0))
	only, from := regexp.MustCompile(*wireTactic), a.top()
	absent := 0 // heights
	for _, i := range rng.Perm(len(tactics)) {
		now := []tactic{tactics[i]}
		if other := tactics[rng.IntN(len(tactics))]; rng.IntN(3) == 0 && !other.returning && !now[0].alone && !other.alone {
			now = append(now, other)
		}
		chosen := 1 + rng.IntN(7)
		if !only.MatchString(now[0].name) {
			continue
		}
		if testing.Short() {
			if now = now[:1]; !now[0].returning && now[0].name != lateJunk {
				continue
			}
		}
		if now[0].returning { // two faults at once may halt a set: the liar behaves meanwhile, unless it has a twin
			a.use(0)
			away.stop()
			top, end := a.top(), time.Now().Add(5*time.Second)
			a.wait("heights without it", func() bool { return a.top() > top+12 || time.Now().After(end) })
			a.use(7, now...)
			away.start()
			began := a.top()
			a.wait("the end of its sync", func() bool { return !away.rotation.Status().Syncing })
			a.t.Logf("it has synced within %d heights", a.top()-began)
			require.Less(a.t, a.top()-began, 200, "CometBFT gives up on a lying peer after 33 s, which is up to 400 heights")
			absent += a.top() - top
		} else {
			a.use(chosen, now...)
		}
		a.allLead(2)
	}
	a.use(0)
	a.check(from, absent)
}

// use changes the tactics. Each bit of chosen is an honest node that gets the lies.
func (a *attack) use(chosen int, now ...tactic) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tactics = now
	for i, tap := range a.taps {
		tap.chosen = chosen&(1<<i) != 0
	}
	for _, t := range now {
		a.t.Logf("height %d: %s, toward %03b", a.top(), t.name, chosen)
	}
}

// allLead waits until each honest operator has led so many more heights, and all have committed them.
func (a *attack) allLead(times int) {
	a.t.Helper()
	from := a.top() + 1
	a.wait(fmt.Sprint("turns of all honest operators after height ", from), func() bool {
		for _, o := range a.honest {
			if len(o.fatal) > 0 {
				a.t.Fatalf("%s has ended: %.300v", o.name, <-o.fatal)
			}
		}
		led := a.led(from)
		return !slices.ContainsFunc(a.honest, func(o *operator) bool { return led[o.address()] < times })
	})
	a.goesOn(int64(a.top() - 1))
}

func (a *attack) led(from int) map[common.Address]int {
	order, _ := a.honest[0].machine.history()
	led := map[common.Address]int{}
	for _, sub := range order[min(from, len(order)):] {
		led[leaderOf(sub)]++
	}
	return led
}

func (a *attack) check(from, absent int) {
	a.same()
	set := a.honest[0].rotation.Operators()
	require.Equal(a.t, []uint64{40, 0}, []uint64{set.TotalPower(), set.Revision()}, "it has changed the set")
	led, heights := a.led(from), a.top()-from
	for _, o := range a.honest {
		a.t.Logf("%s has led %d of %d heights", o.name, led[o.address()], heights)
		require.Greater(a.t, led[o.address()], (heights-absent)/8, "%s has lost half of its turns", o.name)
		for _, e := range o.rotation.Evidence().Votes {
			require.Equal(a.t, a.liar.address(), e.Operator)
		}
		for _, e := range o.rotation.Evidence().Subblocks {
			require.Equal(a.t, a.liar.address(), e.Leader)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	blocks, liar := a.history, a.key.PubKey().Address()
	for h := int64(from); h < int64(a.honest[0].machine.height()); h++ {
		next := blocks.LoadBlock(h + 1)
		paid := slices.ContainsFunc(next.LastCommit.Signatures, func(s types.CommitSig) bool {
			return s.BlockIDFlag == types.BlockIDFlagCommit && bytes.Equal(s.ValidatorAddress, liar)
		})
		require.False(a.t, paid && !a.valid[h] && !bytes.Equal(next.ProposerAddress, liar), "a vote with a bad extension counts at height %d", h)
	}
}

// tap is the liar's side of its connection to one honest node. The attack's lock guards it.
type tap struct {
	*attack
	wire   *wiretap
	rng    *rand.Rand
	chosen bool
	height int64     // that the inner node is at
	past   []message // some that either side has sent

	held   *cmtproto.Proposal // the liar's, until its block is there
	forged map[string]types.BlockID
}

func (a *attack) newTap(honest, inner *operator, index uint64) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(a.t, err)
	t := &tap{attack: a, rng: rand.New(rand.NewPCG(a.seed, 1+index)), forged: map[string]types.BlockID{}}
	t.wire = &wiretap{honest: honest, inner: inner, listener: listener, said: t.said, heard: func(m message) {
		a.mu.Lock()
		defer a.mu.Unlock()
		t.remember(m)
	}}
	t.wire.serve(a.t)
	a.taps = append(a.taps, t)
	return listener.Addr().String()
}

func (t *tap) remember(m message) {
	if len(t.past) < 256 {
		t.past = append(t.past, m)
	} else if m.channel != consensus.StateChannel { // most are
		t.past[t.rng.IntN(len(t.past))] = m
	}
}

// said passes a message through the tactics, one after the other.
func (t *tap) said(m message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.remember(m)
	if step := m.consensus().GetNewRoundStep(); step != nil {
		t.height = step.Height
	}
	out := []message{m}
	for _, tactic := range t.tactics {
		if !t.chosen && !tactic.alone {
			continue
		}
		var next []message
		for _, m := range out {
			next = append(next, tactic.lie(t, m)...)
		}
		out = next
	}
	if v := t.ownVote(m); v != nil && !slices.ContainsFunc(t.tactics, func(t tactic) bool { return t.name == lateJunk }) {
		t.valid[v.Height] = true
	}
	for _, m := range out {
		t.wire.send(m)
	}
}

// later sends a message once a condition holds, or after a second.
func (t *tap) later(m message, ready func() bool) {
	t.delays.Go(func() {
		for end := time.Now().Add(time.Second); !ready() && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		t.wire.send(m)
	})
}
