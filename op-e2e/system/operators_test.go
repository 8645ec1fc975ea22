package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// liar is the operator that lies when a test wants it to.
const liar = 3

// sameChains waits until all operators have the blocks that the first one has now.
func (s *scenario) sameChains() {
	s.t.Helper()
	for _, o := range s.Operators()[1:] {
		s.has(o)
	}
}

// agree: bundles that any operator is sent execute, whoever leads; every operator says
// the same of them, all have the same blocks, and what they agreed on is verified.
func agree(s *scenario) {
	s.load(10)
	first := s.head(chainA)
	var slot uint64
	for i, o := range s.Operators() {
		b, _ := s.bridge(s.user(uint64(2+i)), chainA, chainB)
		st := s.runAt(o, b)
		slot = s.whole(st)[0].Timestamp
		for _, other := range s.Operators() {
			client := other.RPC()
			s.until(fmt.Sprintf("operator %d to know the bundle", other.Index()), func(ctx context.Context) (bool, error) {
				got, err := client.BundleStatus(ctx, st.BundleHash)
				return err == nil && slices.Contains(executedStates, got.State), nil
			})
		}
	}
	client := s.sequencer()
	s.until("all to take turns", func(ctx context.Context) (bool, error) { // one that was late has short turns for a while
		leaders := map[common.Address]bool{}
		turns, err := client.LeaderSchedule(ctx, 8)
		for _, turn := range turns {
			leaders[turn.Leader] = true
		}
		return len(leaders) == 4, err
	})
	s.sameChains()
	s.lockstep(first)
	s.awaitCrossSafe(slot)
}

// lies is what the lying operator is to say, and has said.
type lies struct {
	mu   sync.Mutex
	next []string
	said map[string]int
	told map[common.Hash]string
	// owes: it proposes honestly once after each lie, or its turns would be shortened.
	owes bool
	// retired: from its next start on, the operator is as any other.
	retired atomic.Bool
}

// options is for Config.OperatorOptions.
func (l *lies) options(operator int, o *service.Options) {
	if operator == liar && !l.retired.Load() {
		o.Machine = func(m rotation.Machine) rotation.Machine { return &lyingMachine{Machine: m, lies: l} }
	}
}

// lyingMachine proposes lies when it leads, and votes for them.
type lyingMachine struct {
	rotation.Machine
	lies *lies
}

// kinds of lies that a leader can tell in a slot with plain transactions.
var kinds = map[string]func(sub *sequence.Subblock) bool{
	"invalid message": func(sub *sequence.Subblock) bool {
		tx, err := forgedMessage(sub)
		if err == nil {
			sub.Steps = append(sub.Steps, sequence.Step{Chain: chainB, Transactions: [][]byte{tx}})
		}
		return err == nil
	},
	"wrong attributes": func(sub *sequence.Subblock) bool { sub.Openings[0].GasLimit += 1000; return true },
	"wrong result":     func(sub *sequence.Subblock) bool { sub.Results[1].ReceiptsRoot[0]++; return true },
	"wrong block":      func(sub *sequence.Subblock) bool { sub.Seals[0].BlockHash[0]++; return true },
	"a transaction less": func(sub *sequence.Subblock) bool {
		if len(sub.Steps) == 0 {
			return false
		}
		sub.Steps = sub.Steps[1:]
		return true
	},
	"a chain left out": func(sub *sequence.Subblock) bool {
		if len(sub.Openings) < 2 {
			return false
		}
		gone := sub.Openings[1].Chain
		sub.Openings, sub.Results, sub.Seals = sub.Openings[:1], sub.Results[:1], sub.Seals[:1]
		sub.Steps = slices.DeleteFunc(sub.Steps, func(st sequence.Step) bool { return st.Chain == gone })
		return true
	},
	"fills out of place": func(sub *sequence.Subblock) bool {
		for i := 1; i < len(sub.Steps); i++ {
			if a, b := sub.Steps[i-1], sub.Steps[i]; a.Bundle == (common.Hash{}) && b.Bundle == (common.Hash{}) && a.Chain < b.Chain {
				sub.Steps[i-1], sub.Steps[i] = b, a
				return true
			}
		}
		return false
	},
	"another history": func(sub *sequence.Subblock) bool { sub.Parent[0]++; return true },
}

func (m *lyingMachine) Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error) {
	sub, err := m.Machine.Propose(ctx, ready)
	if err != nil {
		return nil, err
	}
	m.lies.mu.Lock()
	defer m.lies.mu.Unlock()
	if len(m.lies.next) == 0 || len(sub.Seals) < 2 {
		return sub, nil
	}
	if m.lies.owes {
		m.lies.owes = false
		return sub, nil
	}
	kind := m.lies.next[0]
	lie, err := sequence.DecodeSubblock(sub.Encode())
	if err != nil {
		return nil, err
	}
	if !kinds[kind](lie) {
		return sub, nil // there is nothing to lie about in this slot
	}
	m.lies.next, m.lies.owes = m.lies.next[1:], true
	m.lies.said[kind]++
	m.lies.told[lie.Hash()] = kind
	return lie, nil
}

func (m *lyingMachine) Verify(ctx context.Context, sub *sequence.Subblock) error {
	m.lies.mu.Lock()
	_, own := m.lies.told[sub.Hash()]
	m.lies.mu.Unlock()
	if own {
		return nil
	}
	return m.Machine.Verify(ctx, sub)
}

// Commit must never be asked to take a lie.
func (m *lyingMachine) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	m.lies.mu.Lock()
	if kind, own := m.lies.told[sub.Hash()]; own {
		m.lies.said["AGREED: "+kind]++
	}
	m.lies.mu.Unlock()
	return m.Machine.Commit(ctx, sub, agreement)
}

// forgedMessage executes a message on chain B that nobody has sent.
func forgedMessage(sub *sequence.Subblock) ([]byte, error) {
	msg := messages.Message{
		Identifier: messages.Identifier{
			Origin: common.Address{1}, BlockNumber: sub.Openings[0].ParentNumber, Timestamp: uint64(sub.Slot) - pace.Seconds(1), ChainID: sequence.ChainID(chainA).ID(),
		},
		PayloadHash: common.Hash{7},
	}
	tx, err := devnet.ValidateMessage(chainB, 0, msg, true)
	if err != nil {
		return nil, err
	}
	raw, _, err := account(0).SignRaw(tx) // of no part, so it has its first nonce
	return raw, err
}

// lyingLeader: every lie is refused, the slot goes on with the next leader, and the liar
// itself follows what the others agree on.
func lyingLeader(s *scenario, l *lies) {
	s.load(10)
	first := s.head(chainA)
	l.mu.Lock()
	for kind := range kinds {
		l.next = append(l.next, kind)
	}
	l.mu.Unlock()
	s.until("all lies to be told", func(context.Context) (bool, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.next) == 0, nil
	})
	s.awaitSlots(3)
	l.mu.Lock()
	said := fmt.Sprint(l.said)
	l.mu.Unlock()
	require.NotContains(s.t, said, "AGREED")
	s.sameChains()
	s.lockstep(first)
	s.bridges(s.user(2), chainB, chainA)
}

// goesAndComes: three operators go on without the fourth, which catches up.
func goesAndComes(s *scenario) {
	s.load(10)
	first := s.head(chainA)
	gone := s.Operator(2)
	require.NoError(s.t, gone.Stop(s.ctx))
	s.awaitSlots(6)
	s.bridges(s.user(3), chainA, chainB)
	require.NoError(s.t, gone.Start(s.ctx))
	s.sameChains()
	s.catchUp()
	s.lockstep(first)
	back := s.agreedHeight(0)
	s.until("the operator to vote again", func(ctx context.Context) (bool, error) {
		set, err := s.sequencer().Operators(ctx)
		return err == nil && slices.ContainsFunc(set.Operators, func(o rpc.OperatorInfo) bool {
			return o.Address == gone.Address() && uint64(o.LastVoted) > back
		}), err
	})
}

// cutOff: an operator that nobody hears does not hold up the others, and comes to the
// same blocks when it is heard again.
func cutOff(s *scenario, net *faultnet.Network) {
	first := s.head(chainA)
	net.Set(1, true)
	alone, before := s.agreedHeight(1), s.agreedHeight(0)
	s.until("the others to go on", func(context.Context) (bool, error) { return s.agreedHeight(0) >= before+6, nil })
	require.LessOrEqual(s.t, s.agreedHeight(1), alone+1, "it agrees on nothing alone; its chains follow L1")
	s.bridges(s.user(4), chainA, chainB)
	net.Set(1, false)
	s.sameChains()
	s.catchUp()
	s.lockstep(first)
}

// agreedHeight is the height that an operator has come to.
func (s *scenario) agreedHeight(operator int) uint64 {
	s.t.Helper()
	set, err := s.Operator(operator).RPC().Operators(s.ctx)
	require.NoError(s.t, err)
	return uint64(set.Height)
}

// submit has three of the four operators approve a change.
func (s *scenario) submit(change operators.Change) {
	s.t.Helper()
	set := s.set()
	change.Nonce, change.Expiry = uint64(set.Height), sequence.Slot(s.slotNow()+600)
	require.NoError(s.t, s.approveBy(set.Set, change, 0, 3))
}

// approveBy has the operators from one index to before another approve a change. It returns the set's refusals.
func (s *scenario) approveBy(set common.Hash, change operators.Change, from, to int) (refused error) {
	s.t.Helper()
	for i := from; i < to; i++ {
		signed, err := operators.SignChange(set, change, s.operatorKey(i))
		require.NoError(s.t, err)
		_, err = s.sequencer().SubmitChange(s.ctx, signed)
		refused = errors.Join(refused, err)
	}
	return refused
}

// approve submits a change of the chains, and waits until it is in force.
func (s *scenario) approve(kind operators.Kind, chain uint64, done func(chains []hexutil.Uint64) bool) {
	s.t.Helper()
	change := operators.Change{Kind: kind, Chain: sequence.ChainID(chain)}
	s.submit(change)
	s.until(change.String(), func(ctx context.Context) (bool, error) {
		set, err := s.sequencer().Operators(ctx)
		return err == nil && done(set.Chains), nil
	})
}

// leavesAndJoins: a chain that two thirds of the power take out of the set makes no
// blocks, the other one goes on; when it is taken in again it catches up, slot by slot.
func leavesAndJoins(s *scenario) {
	has := func(want bool) func([]hexutil.Uint64) bool {
		return func(chains []hexutil.Uint64) bool { return slices.Contains(chains, hexutil.Uint64(chainB)) == want }
	}
	s.approve(operators.LeaveChain, chainB, has(false))
	a, b := s.head(chainA), s.head(chainB)
	s.until("chain A to go on alone", func(context.Context) (bool, error) { return s.head(chainA) >= a+5, nil })
	require.LessOrEqual(s.t, s.head(chainB), b+1, "the chain that left makes no blocks")
	s.approve(operators.JoinChain, chainB, has(true))
	s.catchUp()
	s.sameChains()
	s.bridges(s.user(5), chainA, chainB)
}

func (s *scenario) slotNow() uint64 {
	h, err := s.Head(s.ctx, chainA)
	require.NoError(s.t, err)
	return h.Time
}
