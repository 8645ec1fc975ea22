package cometbft

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	ethtypes "github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/marktest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// laneMachine has the real lane, and the real rules for steps that need no engine. Every decrypted bundle runs, on chain 901. Its leaders trade there too, where they may.
type laneMachine struct {
	*fakeMachine
	lane      *lane.Lane
	rng       *rand.Rand // of a liar
	lies      atomic.Int64
	unbundles atomic.Bool
}

func (o *operator) withLane(rng *rand.Rand) *laneMachine {
	m, before := &laneMachine{rng: rng}, o.prepare
	o.wrap = func(*fakeMachine) rotation.Machine { return m }
	o.prepare = func(inner *fakeMachine, cfg *Config) {
		before(inner, cfg)
		m.fakeMachine = inner
		m.lane = lane.New(lane.Config{
			Set: o.genesis.ID(), Key: o.key, Chains: o.genesis.Chains, Bundles: bundlepool.New(bundlepool.Config{}, cfg.Log), Log: cfg.Log,
		})
		follow := cfg.OnParams
		cfg.Lane, cfg.OnParams = m.lane, func(p protocol.Params) { follow(p); m.lane.SetParams(p) }
	}
	return m
}

func (m *laneMachine) Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error) {
	made, err := m.fakeMachine.Propose(ctx, ready)
	if err != nil {
		return nil, err
	}
	sub, trade := new(*made), made.Steps[0]
	elsewhere := sequence.Step{Chain: 902, Transactions: trade.Transactions, Kind: sequence.FillStep}
	trade.Kind, sub.Steps, sub.Results = sequence.FillStep, nil, append(sub.Results, sequence.Result{Chain: 902})
	if sub.Index == 0 {
		sub.Openings = append(sub.Openings, sequence.Opening{Chain: 902, ParentNumber: uint64(sub.Slot)})
	}
	if sub.Last() {
		sub.Seals = append(sub.Seals, sequence.Seal{Chain: 902, BlockHash: common.Hash{1}, Number: uint64(sub.Slot)})
	}
	work, err := m.lane.Plan(sub)
	if err != nil {
		return nil, err
	}
	held := len(work.Closed) > 0 || work.Decline && len(work.Due) > 0
	for _, d := range work.Due {
		kind := sequence.NoRoom
		if !held {
			kind = sequence.Ran
			sub.Steps = append(sub.Steps, sequence.Step{
				Chain: 901, Bundle: d.Hash, Expiry: d.Bundle.Expiry, Kind: sequence.BundleStep, Transactions: [][]byte{d.Bundle.Items[0].Transaction},
			})
		}
		sub.Lane.Verdicts = append(sub.Lane.Verdicts, sequence.Verdict{Kind: kind})
	}
	if m.rng != nil && !m.unbundles.Load() && (held || len(work.Due) > 0) {
		m.frontRun(sub, trade)
		return sub, nil
	}
	if m.rng != nil && m.unbundles.Load() {
		m.unbundle(sub)
	}
	if !held {
		sub.Steps = append(sub.Steps, trade)
	}
	sub.Steps = append(sub.Steps, elsewhere)
	m.lane.Complete(sub)
	return sub, nil
}

// frontRun changes a subblock after a listing.
func (m *laneMachine) frontRun(sub *sequence.Subblock, trade sequence.Step) {
	m.lies.Add(1)
	runs := sub.Steps
	sub.Steps = []sequence.Step{trade}
	switch lie := m.rng.IntN(4); {
	case lie == 0:
		sub.Steps = append(sub.Steps, runs...)
	case lie == 1 || sub.Lane == nil:
		sub.Lane = nil
	default:
		for i := range sub.Lane.Verdicts {
			sub.Lane.Verdicts[i].Kind = []sequence.VerdictKind{sequence.NoRoom, sequence.NoBlocks}[lie-2]
		}
	}
}

// markedTrade has a transaction on each chain.
var markedTrade = sync.OnceValue(func() *sequence.Bundle {
	key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("trader")))
	b := &sequence.Bundle{Expiry: 1 << 30, Items: []sequence.BundleItem{transfer(key, 901), transfer(key, 902)}}
	return marktest.Mark(b, common.Address{}, key)
})

func transfer(key *ecdsa.PrivateKey, chain sequence.ChainID) sequence.BundleItem {
	signer := ethtypes.LatestSignerForChainID(chain.ID().ToBig())
	raw, _ := ethtypes.MustSignNewTx(key, signer, &ethtypes.DynamicFeeTx{Gas: 30_000, To: &common.Address{}}).MarshalBinary()
	return sequence.BundleItem{Chain: chain, Transaction: raw}
}

// unbundle adds half of the marked trade: in a fill, or as a bundle of its own.
func (m *laneMachine) unbundle(sub *sequence.Subblock) {
	m.lies.Add(1)
	half := sequence.Bundle{Expiry: markedTrade().Expiry, Items: markedTrade().Items[1:]}
	step := sequence.Step{Chain: 902, Kind: sequence.FillStep, Transactions: [][]byte{half.Items[0].Transaction}}
	if m.rng.IntN(2) == 0 {
		step.Kind, step.Bundle, step.Expiry = sequence.BundleStep, half.Hash(), half.Expiry
	}
	sub.Steps = append(sub.Steps, step)
}

func (m *laneMachine) Verify(ctx context.Context, sub *sequence.Subblock) error {
	m.mu.Lock()
	slot, index, parent := m.place()
	m.mu.Unlock()
	if sub.Slot != slot || sub.Index != index || sub.Parent != parent {
		return fmt.Errorf("subblock %d of slot %d does not fit", sub.Index, sub.Slot)
	}
	if m.rng != nil {
		return nil
	}
	if _, err := m.lane.Check(sub); err != nil {
		return err
	}
	review := builder.Review{
		Slot: sub.Slot, Steps: sub.Steps[sub.Decrypted():], Version: sub.Version, Blocks: map[sequence.ChainID]*builder.Block{901: {}, 902: {}},
		Bundle: func(common.Hash) (*bundlepool.Entry, bool) { return nil, false }, Refunds: refund.Off{},
	}
	return review.Admit(ctx)
}

func (m *laneMachine) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	if err := m.lane.Commit(sub, sub.Hash(), nil); err != nil {
		return err
	}
	return m.fakeMachine.Commit(ctx, sub, agreement)
}

// The operator of TestDishonestOperator front-runs whatever it has read, or splits a marked bundle, while its tactics on the wire make rounds fail.
func TestDishonestOperatorAndEnvelopes(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	for _, seed := range testflags.Seeds((*wireSeeds + 1) / 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			a := newAttack(t, 12*uint64(seed+*wireFirst)+2) // at the newest version, and without a twin
			a.genesis.Params.Encrypted = true
			rng := rand.New(rand.NewPCG(a.seed, 0))
			machines := []*laneMachine{a.liar.withLane(rand.New(rand.NewPCG(a.seed, 9)))}
			for _, o := range a.honest {
				machines = append(machines, o.withLane(nil))
			}
			a.liar.start()
			a.start()
			a.history = a.honest[0].rotation.app.stores.Blocks
			liar, first := machines[0], machines[1].lane
			a.wait("the key", func() bool { return first.State().Newest() != nil })

			var sent int
			var at uint64
			send := func() { // one in each height
				state := first.State()
				if state.Height == at {
					return
				}
				at, sent = state.Height, sent+1
				key := crypto.ToECDSAUnsafe(crypto.Keccak256(fmt.Append(nil, sent)))
				data := lanetest.Seal(state, &sequence.Bundle{Expiry: state.Now + 50, Items: []sequence.BundleItem{transfer(key, 901)}}, key)
				for _, m := range machines {
					_, _ = m.lane.Add(data) // one that is behind may not take it
				}
			}
			a.wait("front-running", func() bool { send(); return liar.lies.Load() > 0 })
			lies := liar.lies.Load()
			liar.unbundles.Store(true)
			a.wait("unbundling", func() bool { send(); return liar.lies.Load() > lies })
			for _, i := range rng.Perm(len(tactics))[:8] {
				if !tactics[i].returning {
					a.use(1+rng.IntN(7), tactics[i])
					liar.unbundles.Store(rng.IntN(3) == 0)
					until := a.top() + 8
					a.wait("two turns of each", func() bool { send(); return a.top() >= until })
				}
			}
			a.use(0)
			order, _ := a.honest[0].machine.history()
			next := nothingBeforeEnvelopes(t, order)
			a.same()
			t.Logf("%d lies; of %d envelopes %d ran in the subblock after their listing", liar.lies.Load(), sent, next)
			require.Positive(t, next, "votes alone would bring the shares a height later")
		})
	}
}

// nothingBeforeEnvelopes checks an order without package lane. It counts the bundles that ran at once.
func nothingBeforeEnvelopes(t *testing.T, order []*sequence.Subblock) (next int) {
	type listing struct {
		bundle common.Hash
		height int
	}
	var listed []listing
	passed := 0 // how many of them can no longer run first
	for height, sub := range order {
		for _, step := range sub.Steps {
			require.False(t, mark.In(step.Transactions[0]), "height %d has half of the marked trade", height+1)
			i := slices.IndexFunc(listed, func(l listing) bool { return l.bundle == step.Bundle })
			switch {
			case i >= 0:
				require.GreaterOrEqual(t, i, passed, "height %d: something has run before bundle %s", height+1, step.Bundle)
				if passed = i + 1; listed[i].height+1 == height {
					next++
				}
			case step.Chain == 901:
				passed = len(listed)
			}
		}
		for i := 0; sub.Lane != nil && i < len(sub.Lane.Listed); i++ {
			e, err := envelope.Decode(sub.Lane.Listed[i])
			require.NoError(t, err)
			listed = append(listed, listing{e.Bundle, height})
		}
	}
	return next
}
