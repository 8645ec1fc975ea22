package cometbft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	model "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// The simulation votes by the rules of the linked library. An operator's own node, without a network, and
// sim/voting receive the same random proposals, votes and timeouts, and do the same after each.
func TestSimulationVotesAsLibrary(t *testing.T) {
	seen := map[string]int{}
	for _, seed := range testflags.Seeds(60) { // with fewer, some cases do not happen
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newTwins(t, seed, seen).run(250) })
	}
	t.Log(seen)
	if testflags.OneSeed() {
		return
	}
	if testing.Short() {
		require.NotZero(t, seen["rounds"])
		return
	}
	for _, what := range []string{"vouched", "locked", "unlocked", "agreed", "voted against", "voted twice", "rounds"} {
		require.NotZero(t, seen[what], "%s: not once", what)
	}
}

// twins run one of four operators twice: with the library, and with the simulation's rules.
type twins struct {
	t    *testing.T
	rng  *rand.Rand
	seen map[string]int
	log  *observed

	ops     []*operator // by their place among the voters
	keys    []types.MockPV
	vals    *types.ValidatorSet
	self    int
	state   *consensus.State
	fire    func()
	idle    func()
	sent    int
	blocks  map[model.ID]*proposedBlock
	order   []model.ID           // of the blocks, as they came
	invalid map[common.Hash]bool // subblocks that are not valid at present

	rules *model.Voter
	own   []string // the operator's votes by the rules
	story []string
}

type proposedBlock struct {
	id    types.BlockID
	part  *types.Part
	inner common.Hash // the subblock
}

func newTwins(t *testing.T, seed int64, seen map[string]int) *twins {
	c := newCluster(t, 4, 4)
	w := &twins{
		t: t, rng: rand.New(rand.NewSource(seed)), seen: seen, log: &observed{proposed: map[int]model.ID{}},
		ops: c.ops, self: int(seed) % len(c.ops), blocks: map[model.ID]*proposedBlock{}, invalid: map[common.Hash]bool{},
	}
	address := func(o *operator) []byte { return ed25519.PubKey(o.keys.ConsensusKey[:]).Address() }
	slices.SortFunc(w.ops, func(a, b *operator) int { return bytes.Compare(address(a), address(b)) })
	o := w.ops[w.self]
	o.prepare = func(m *fakeMachine, cfg *Config) {
		cfg.Log = log.NewLogger(w.log)
		m.onVerify = func(_ context.Context, s *sequence.Subblock) error {
			if w.invalid[s.Hash()] {
				return errors.New("not valid any more")
			}
			return nil
		}
	}
	o.open()
	n, err := o.rotation.newNode()
	require.NoError(t, err)
	w.state = o.rotation.app.consensus.Load()
	w.vals = w.state.GetRoundState().Validators.Copy()
	for i, p := range w.ops {
		require.Equal(t, address(p), w.vals.Validators[i].Address.Bytes())
		_, vote, err := signing.LoadKeys(p.dir, signing.Protection{})
		require.NoError(t, err)
		w.keys = append(w.keys, types.NewMockPVWithParams(vote.Key.PrivKey, false, false))
		if p != o {
			p.machine = newFakeMachine(p.name, p.address(), c.perSlot, c.pace, p.ledger)
		}
	}
	timer := newTimer(consensus.NewTimeoutTicker())
	w.state.SetTimeoutTicker(timer)
	w.fire, w.idle = timer.fire, timer.idle
	require.NoError(t, w.state.Start())
	t.Cleanup(func() {
		require.NoError(t, w.state.Stop())
		w.state.Wait()
		require.NoError(t, n.EventBus().Stop())
		require.NoError(t, n.ProxyApp().Stop())
	})
	w.rules = model.New(w.self, len(w.ops), w)
	w.rules.Begin()
	return w
}

// run takes steps until a block is agreed on.
func (w *twins) run(steps int) {
	w.same()
	for range steps {
		w.step()
		if w.same(); w.t.Failed() {
			return
		}
		if _, _, ok := w.rules.Decided(); ok {
			w.seen["agreed"]++
			return
		}
	}
}

func (w *twins) step() {
	round := w.rules.Round
	switch n := w.rng.Intn(100); {
	case n < 12:
		w.say("timeout %v", w.rules.Waits())
		w.fire()
		w.take(w.rules.Waits())
	case n < 30:
		if w.leader(round) != w.self && !w.rules.Proposed() {
			w.propose(round)
		}
	case n < 45:
		if b := w.blocks[w.rules.Wants()]; b != nil {
			w.say("block %s", short(b.id.Hash))
			w.sent++
			require.NoError(w.t, w.state.AddProposalBlockPart(1, int32(round), b.part, "peer"))
			w.take(model.Block{ID: model.ID(b.id.Hash)})
		}
	case n < 50: // L1 reorganises, or a chain is back
		for _, id := range w.order {
			w.invalid[w.blocks[id].inner] = w.rng.Intn(2) == 0
		}
	default:
		w.vote(round)
	}
}

func (w *twins) leader(round int) int {
	vals := w.vals
	if round > 0 {
		vals = vals.CopyIncrementProposerPriority(int32(round))
	}
	i, _ := vals.GetByAddress(vals.GetProposer().Address)
	return int(i)
}

// propose has a round's leader propose a new block, or one that had its votes.
func (w *twins) propose(round int) {
	from := w.leader(round)
	var b *proposedBlock
	pol := -1
	for r := range round {
		id, ok := w.state.GetRoundState().Votes.Prevotes(int32(r)).TwoThirdsMajority()
		if ok && w.blocks[common.BytesToHash(id.Hash)] != nil && w.rng.Intn(4) > 0 {
			b, pol = w.blocks[common.BytesToHash(id.Hash)], r
		}
	}
	if b == nil || w.rng.Intn(10) == 0 { // a liar claims the votes of another block
		sub := w.ops[from].machine.make(byte(w.rng.Intn(3)))
		s, err := operators.SignSubblock(w.ops[0].genesis.ID(), 1, sub, w.ops[from].key)
		require.NoError(w.t, err)
		state := w.state.GetState()
		block, err := state.MakeBlock(1, types.Txs{s.Encode()}, (&types.ExtendedCommit{}).ToCommit(), nil, w.keys[from].PrivKey.PubKey().Address())
		require.NoError(w.t, err)
		parts, err := block.MakePartSet(types.BlockPartSizeBytes)
		require.NoError(w.t, err)
		b = w.know(block, parts)
	}
	p := types.NewProposal(1, int32(round), int32(pol), b.id)
	pp := p.ToProto()
	require.NoError(w.t, w.keys[from].SignProposal(w.ops[0].genesis.Set, pp))
	p.Signature = pp.Signature
	w.say("round %d: %d proposes %s of round %d", round, from, short(b.id.Hash), pol)
	w.sent++
	require.NoError(w.t, w.state.SetProposal(p, "peer"))
	w.take(model.Proposal{Round: round, POLRound: pol, Block: model.ID(b.id.Hash)})
}

func (w *twins) know(block *types.Block, parts *types.PartSet) *proposedBlock {
	id := model.ID(block.Hash())
	if w.blocks[id] == nil {
		s, err := operators.DecodeSignedSubblock(block.Txs[0], subblockLimits)
		require.NoError(w.t, err)
		require.EqualValues(w.t, 1, parts.Total())
		w.order = append(w.order, id)
		w.blocks[id] = &proposedBlock{types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}, parts.GetPart(0), s.Subblock.Hash()}
	}
	return w.blocks[id]
}

// vote has another operator vote, mostly as others did. One operator lies.
func (w *twins) vote(round int) {
	from := w.rng.Intn(len(w.ops))
	if from == w.self {
		return
	}
	if r := w.rng.Intn(12); r == 0 {
		round++
	} else if r < 3 && round > 0 {
		round -= 1 + w.rng.Intn(min(2, round))
	}
	kind := model.Kind(w.rng.Intn(2))
	set := w.state.GetRoundState().Votes.Prevotes(int32(round))
	typ := cmtproto.PrevoteType
	if kind == model.Precommit {
		set, typ = w.state.GetRoundState().Votes.Precommits(int32(round)), cmtproto.PrecommitType
	}
	before := set.GetByIndex(int32(from))
	if before != nil && from != (w.self+1)%len(w.ops) {
		return
	}
	var id types.BlockID
	other := set.GetByIndex(int32(w.rng.Intn(len(w.ops))))
	if p := w.state.GetRoundState().Proposal; other != nil && w.rng.Intn(10) < 7 {
		id = other.BlockID
	} else if p != nil && w.rng.Intn(10) < 5 {
		id = p.BlockID
	} else if len(w.order) > 0 && w.rng.Intn(10) < 5 {
		id = w.blocks[w.order[w.rng.Intn(len(w.order))]].id
	}
	if before != nil {
		w.seen["voted twice"]++
	}
	// So that a second vote counts, as when others say that they have seen two thirds for it.
	require.NoError(w.t, w.state.GetRoundState().Votes.SetPeerMaj23(int32(round), typ, p2p.ID(id.Key()), id))
	v := &types.Vote{
		Type: typ, Height: 1, Round: int32(round), BlockID: id, Timestamp: w.ops[0].genesis.Time,
		ValidatorAddress: w.keys[from].PrivKey.PubKey().Address(), ValidatorIndex: int32(from),
	}
	extended := kind == model.Precommit && !id.IsZero()
	if extended {
		v.Extension = agreed.Extension{Ready: nil}.Encode(protocol.V1)
	}
	_, err := types.SignAndCheckVote(v, w.keys[from], w.ops[0].genesis.Set, kind == model.Precommit)
	require.NoError(w.t, err)
	w.say("round %d: %d gives a %s to %s", round, from, kind, short(id.Hash))
	w.sent++
	_, err = w.state.AddVote(v, p2p.ID(fmt.Sprint("peer", w.sent))) // each may be ahead a little
	require.NoError(w.t, err)
	w.take(model.Vote{From: from, Round: round, Kind: kind, Block: common.BytesToHash(id.Hash)})
}

// take waits until the library is idle, and gives the same input to the rules.
func (w *twins) take(m model.Message) {
	w.settle()
	rs := w.state.GetRoundState()
	if rs.ProposalBlock != nil {
		w.know(rs.ProposalBlock, rs.ProposalBlockParts)
	}
	locked, round := w.rules.Locked, w.rules.Round
	for ok := true; ok; m, ok = w.rules.Own() {
		w.rules.Take(m)
	}
	if w.rules.Locked != locked {
		if locked == (model.ID{}) {
			w.seen["locked"]++
		} else {
			w.seen["unlocked"]++
		}
	}
	if w.rules.Round != round {
		w.seen["rounds"]++
	}
}

// settle waits until the library is idle: until it has handled every message, and after that a timeout without making
// another message.
func (w *twins) settle() {
	for before := -1; ; w.idle() {
		taken, all := w.log.taken(w.sent)
		if all && taken == before {
			return
		}
		before = taken
	}
}

func (w *twins) say(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

// same compares the two.
func (w *twins) same() {
	w.settle()
	rs := w.state.GetRoundState()
	_, agreed, ok := w.rules.Decided()
	story := func() string { return strings.Join(w.story, "\n") }
	require.Equal(w.t, ok, rs.Height == 2, "agreed\n%s", story())
	require.Equal(w.t, w.log.all(), w.own, "its votes\n%s", story())
	if ok {
		order, _ := w.ops[w.self].machine.history()
		require.Equal(w.t, order[0].Hash(), w.blocks[agreed].inner)
		return
	}
	type view struct {
		Round                   int
		Step                    model.Step
		LockedRound, ValidRound int
		Locked, Valid           string
	}
	v := w.rules
	hash := func(b *types.Block) string {
		if b == nil {
			return short(nil)
		}
		return short(b.Hash())
	}
	require.Equal(w.t,
		view{int(rs.Round), model.Step(rs.Step), int(rs.LockedRound), int(rs.ValidRound), hash(rs.LockedBlock), hash(rs.ValidBlock)},
		view{v.Round, v.Step, v.LockedRound, v.ValidRound, short(v.Locked[:]), short(v.Valid[:])}, story())
}

func short(hash []byte) string {
	h := common.BytesToHash(hash)
	if h == (common.Hash{}) {
		return "nothing"
	}
	return h.TerminalString()
}

// Leads implements model.Operator, and so do the next methods.
func (w *twins) Leads(round int) bool { return w.leader(round) == w.self }

func (w *twins) Make() model.ID { return w.log.proposal(w.rules.Round) }

func (w *twins) Judge(p model.Proposal, block model.ID, votedFor func(int) (model.ID, bool)) bool {
	valid := !w.invalid[w.blocks[block].inner]
	if rotation.Vouched(block, p.POLRound, votedFor) {
		if !valid {
			w.seen["vouched"]++
		}
		return true
	}
	if !valid {
		w.seen["voted against"]++
	}
	return valid
}

func (w *twins) Sign(m model.Message) bool {
	if v, ok := m.(model.Vote); ok {
		w.own = append(w.own, fmt.Sprintf("%d %s %s", v.Round, v.Kind, short(v.Block[:])))
	}
	return true
}

func (w *twins) Wait(model.Timeout) {}

// timer replaces the library's timer. The library does not export the type of its timeouts. Only the timeout of a
// later step replaces one.
type timer[T any] struct {
	out  chan T
	mu   sync.Mutex
	next T
}

func newTimer[T any](interface{ Chan() <-chan T }) *timer[T] { return &timer[T]{out: make(chan T)} }

func (t *timer[T]) Start() error            { return nil }
func (t *timer[T]) Stop() error             { return nil }
func (t *timer[T]) SetLogger(cmtlog.Logger) {}
func (t *timer[T]) Chan() <-chan T          { return t.out }

func (t *timer[T]) ScheduleTimeout(next T) {
	t.mu.Lock()
	defer t.mu.Unlock()
	place := func(v T) []int64 {
		r := reflect.ValueOf(v)
		return []int64{r.FieldByName("Height").Int(), r.FieldByName("Round").Int(), int64(r.FieldByName("Step").Interface().(cstypes.RoundStepType))}
	}
	if slices.Compare(place(next), place(t.next)) > 0 {
		t.next = next
	}
}

func (t *timer[T]) fire() {
	t.mu.Lock()
	next := t.next
	t.mu.Unlock()
	t.out <- next
}

// idle sends a timeout of no height.
func (t *timer[T]) idle() {
	var none T
	t.out <- none
}

// observed reads in the library's log what it has received, signed and proposed.
type observed struct {
	mu                      sync.Mutex
	peers, internal, pushed int
	votes                   []string
	proposed                map[int]model.ID // by round
}

func (o *observed) Enabled(context.Context, slog.Level) bool { return true }
func (o *observed) WithAttrs([]slog.Attr) slog.Handler       { return o }
func (o *observed) WithGroup(string) slog.Handler            { return o }

func (o *observed) Handle(_ context.Context, r slog.Record) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch r.Message {
	case "Received message from cs.peerMsgQueue":
		o.peers++
	case "Received message from cs.internalMsgQueue":
		o.internal++
	case "signed and pushed vote":
		o.pushed++
	case "signed proposal":
		o.pushed += 2 // and its one part
	}
	r.Attrs(func(a slog.Attr) bool {
		switch v := a.Value.Any().(type) {
		case *types.Vote:
			if r.Message == "signed and pushed vote" {
				kind := model.Prevote
				if v.Type == cmtproto.PrecommitType {
					kind = model.Precommit
				}
				o.votes = append(o.votes, fmt.Sprintf("%d %s %s", v.Round, kind, short(v.BlockID.Hash)))
			}
		case *types.Proposal:
			if r.Message == "signed proposal" {
				o.proposed[int(v.Round)] = model.ID(v.BlockID.Hash)
			}
		}
		return true
	})
	return nil
}

// taken returns how many messages the library has received, and whether that is all that the others and the library
// itself have sent.
func (o *observed) taken(sent int) (n int, all bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.peers + o.internal, o.peers == sent && o.internal == o.pushed
}

func (o *observed) all() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.votes)
}

func (o *observed) proposal(round int) model.ID {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.proposed[round]
}
