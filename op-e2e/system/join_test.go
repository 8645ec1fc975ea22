package system

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// members is how many operators a set has before others join.
const members = 4

// joining are the operators that join a set, and a member that signs twice.
type joining struct {
	joined []*recording
	cheat  *devnet.Equivocator
}

func newJoining() *joining {
	return &joining{[]*recording{newRecording(), newRecording()}, &devnet.Equivocator{Operator: 3}}
}

// options is for Config.OperatorOptions.
func (j *joining) options(operator int, o *service.Options) {
	j.cheat.Options(operator, o)
	if operator >= members {
		o.Machine = j.joined[operator-members].wrap
	}
}

// join: the set takes in a fifth operator, which starts from genesis, and then a sixth, which starts from a snapshot
// of another one's data and posts a bond. That one is paid and leaves.
func join(s *scenario, j *joining) {
	s.step("from genesis", func(s *scenario) { joinsFromGenesis(s, s.Joiner(0), j.joined[0]) })
	registry := s.adoptsRegistry()
	s.step("from a snapshot", func(s *scenario) { joinsFromSnapshot(registry.with(s), s.Joiner(1), j.joined[1]) })
	decrypts := func(holders int) {
		s.awaitHolders(holders)
		b, _ := s.bridge(s.user(5), chainA, chainB)
		s.executes(b.Encrypted(s.user(5)))
	}
	decrypts(members + len(j.joined))
	s.step("pay", func(s *scenario) { registry.with(s).pays(s.Joiner(1)) })
	s.step("exit and slashing", func(s *scenario) { registry.with(s).loses(s.Joiner(1), j.cheat) })
	decrypts(members)
	s.step("a chain opts out", func(s *scenario) { registry.with(s).optsOut(chainB) })
}

// recording notes what an operator led, and what it was given.
type recording struct {
	rotation.Machine
	mu       sync.Mutex
	proposed map[common.Hash]bool
	led      int           // subblocks of its own that were agreed on
	first    sequence.Slot // that was committed
}

func newRecording() *recording { return &recording{proposed: map[common.Hash]bool{}} }

func (r *recording) wrap(m rotation.Machine) rotation.Machine {
	r.Machine = m
	return r
}

func (r *recording) Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error) {
	sub, err := r.Machine.Propose(ctx, ready)
	if err == nil {
		r.mu.Lock()
		r.proposed[sub.Hash()] = true
		r.mu.Unlock()
	}
	return sub, err
}

func (r *recording) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	r.mu.Lock()
	if r.first == 0 {
		r.first = sub.Slot
	}
	if r.proposed[sub.Hash()] {
		r.led++
	}
	r.mu.Unlock()
	return r.Machine.Commit(ctx, sub, agreement)
}

// has waits until an operator has the blocks that the first one has now, and checks that they are the same: so are
// those below them.
func (s *scenario) has(o *devnet.Operator) {
	s.t.Helper()
	for id, want := range s.heads() {
		theirs := o.Client(id)
		var got *types.Header
		s.until(fmt.Sprintf("block %d of chain %d at operator %d", want.Number, id, o.Index()), func(ctx context.Context) (_ bool, err error) {
			got, err = theirs.HeaderByNumber(ctx, bigInt(want.Number))
			return true, err
		})
		require.Equal(s.t, want.Hash, got.Hash(), "block %d of chain %d at operator %d", want.Number, id, o.Index())
	}
}

// follows waits until an operator without votes is where the others are.
func (s *scenario) follows(o *devnet.Operator) {
	s.t.Helper()
	var at *rpc.AgreementStatus
	s.until(fmt.Sprintf("operator %d to follow", o.Index()), func(ctx context.Context) (bool, error) {
		st, err := o.Status(ctx)
		if err != nil || st.Agreement == nil {
			return false, err
		}
		at = st.Agreement
		for _, c := range st.Chains {
			if !c.Ready {
				return false, fmt.Errorf("chain %d: %s", uint64(c.ChainID), c.Reason)
			}
		}
		return at.Running && !at.Syncing, nil
	})
	require.Zero(s.t, at.Power)
}

// takesIn has two thirds of the operators approve another one, and waits until it is in
// the set and leads.
func (s *scenario) takesIn(o *devnet.Operator, r *recording) {
	s.t.Helper()
	set := s.set()
	keys, err := cometbft.InitKeys(config.ConsensusDir(o.SequencerDir()))
	require.NoError(s.t, err)
	change := operators.Change{
		Kind:   operators.AddOperator,
		Nonce:  uint64(set.Height),
		Expiry: sequence.Slot(s.slotNow() + 600),
		Operator: operators.Operator{
			Name: fmt.Sprintf("operator-%d", o.Index()), Address: o.Address(), ConsensusKey: keys.ConsensusKey, Power: 1,
		},
	}
	require.NoError(s.t, s.approveBy(set.Set, change, 0, int(set.TotalPower)*2/3+1)) // each has power 1
	s.leads(o, r)
}

// leads waits until an operator is in the set, and has led a subblock.
func (s *scenario) leads(o *devnet.Operator, r *recording) {
	s.t.Helper()
	s.inSet(o, o.Address(), true)
	s.until("a subblock that it leads", func(context.Context) (bool, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.led > 0, nil
	})
}

// takesBundles: a bundle that only the operator receives is executed.
func (s *scenario) takesBundles(o *devnet.Operator, user uint64) {
	s.t.Helper()
	b, _ := s.bridge(s.user(user), chainA, chainB)
	s.whole(s.runAt(o, b))
}

// joinsFromGenesis: an operator with nothing but keys and the set's genesis file fetches all
// that was agreed on, runs it, and is then taken in.
func joinsFromGenesis(s *scenario, o *devnet.Operator, r *recording) {
	s.load(10)
	s.bridges(s.user(2), chainA, chainB)
	require.NoError(s.t, o.Start(s.ctx))
	s.follows(o)
	s.has(o)
	s.takesIn(o, r)
	s.takesBundles(o, 3)
	s.has(o)
}

// joinsFromSnapshot: an operator is stopped for a snapshot while the others go on; a new
// one starts from the snapshot, with keys of its own, and joins through the registry.
func joinsFromSnapshot(s *bonded, o *devnet.Operator, r *recording) {
	s.joins(o)
	source := s.Operator(1)
	quiet := log.NewLogger(log.DiscardHandler())
	var file bytes.Buffer
	_, err := snapshot.Create(s.ctx, source.SequencerDir(), &file, quiet)
	require.ErrorIs(s.t, err, snapshot.ErrRunning)
	require.Zero(s.t, file.Len())
	require.NoError(s.t, source.Stop(s.ctx))
	made, err := snapshot.Create(s.ctx, source.SequencerDir(), &file, quiet)
	require.NoError(s.t, err)
	s.awaitSlots(2) // without it
	require.NoError(s.t, source.Start(s.ctx))

	got, err := snapshot.Restore(s.ctx, &file, o.SequencerDir(), snapshot.DefaultLimits, quiet)
	require.NoError(s.t, err)
	require.Equal(s.t, made, got)
	// What Restore returns can be compared with another operator.
	require.Len(s.t, got.Chains, 2)
	for _, h := range got.Chains {
		require.Equal(s.t, s.block(uint64(h.Chain), h.Number).Hash, h.Hash)
	}
	set := s.set()
	require.Equal(s.t, set.Set, got.Set)

	require.Len(s.t, set.Operators, 5, "a bond alone gives no power")

	require.NoError(s.t, o.Start(s.ctx))
	s.leads(o, r)
	r.mu.Lock()
	first := r.first
	r.mu.Unlock()
	require.Greater(s.t, first, got.Slot, "what is in the snapshot is not agreed on again")
	s.takesBundles(o, 4)
	for _, op := range append(slices.Clone(s.Operators()), s.Joiner(0), o) {
		s.has(op)
	}
}
