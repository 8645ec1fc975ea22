package sequencer

import (
	"flag"
	"fmt"
	"math/big"
	"math/rand"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const (
	rushGas    = 1_000_000 // of a block
	rushDA     = 4_000     // of a throttled one
	rushBudget = 600_000   // for the relays of a slot
	rushPrice  = params.GWei / 100
)

var rushes = flag.Int("rushes", 4, "seeds of TestFullBlocks")

// The work of a rush.
const (
	walletTx = iota
	plainMessage
	smallBundle
	payingBundle
	pairBundle
	relayBundle
	largeBundle
	sealedBundle
	rushKinds
	bestTx
)

// sent is one piece of it. Each has accounts of its own, but for small bundles.
type sent struct {
	kind   int
	on     *testChain // of the first operator
	txs    []*types.Transaction
	bundle common.Hash
	after  uint64 // the chain's newest block then, open or sealed
	place  int    // in the global order, 0 while it waits
}

// rush offers a set more than its blocks hold, and judges the subblocks by themselves.
type rush struct {
	*set
	rng     *rand.Rand
	policy  enginefake.Policy
	account map[chainID]int
	nonces  map[[2]uint64]uint64
	all     []*sent
	byHash  map[common.Hash]*sent
	places  int
	height  int
	opened  map[chainID]uint64
	lost    map[[2]uint64]int64 // by the relayer, in a leader's turns of a slot
}

func decoded(raw []byte) *types.Transaction {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		panic(err)
	}
	return tx
}

func daOf(tx *types.Transaction) uint64 { return tx.RollupCostData().EstimatedDASize().Uint64() }

// gasOf is what a transaction uses on the fake engine.
func gasOf(tx *types.Transaction) uint64 {
	return params.TxGas + 16*uint64(len(tx.Data())) + 2500*uint64(tx.AccessList().StorageKeys())
}

// tx takes about so many percent of what is scarce.
func (r *rush) tx(c *testChain, account, percent int, tip int64, ops ...enginefake.Op) []byte {
	tip += r.policy.MinTip
	key := [2]uint64{uint64(c.id), uint64(account)}
	tx := &types.DynamicFeeTx{Nonce: r.nonces[key], GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee)}
	r.nonces[key]++
	if r.policy.DA > 0 {
		noise := make([]byte, percent*rushDA/100)
		r.rng.Read(noise)
		ops, tx.Gas = append(ops, enginefake.Log(string(noise))), uint64(30_000+40*len(noise))
	} else {
		tx.Gas = uint64(percent * rushGas / 100)
		tx.AccessList = types.AccessList{{StorageKeys: make([]common.Hash, (tx.Gas-25_000)/2500)}}
	}
	return enginefake.Sign(accounts[account], c.id, tx, ops...)
}

// send returns the percent of a block that the work takes.
func (r *rush) send(kind int, c *testChain) int {
	w := r.ops[0]
	other := w.chains[1-slices.Index(w.chains, c)]
	fresh := func(c *testChain) int { r.account[c.id]++; return 10 + r.account[c.id] }
	from, percent := fresh(c), 15
	var items []sequence.BundleItem
	switch kind {
	case walletTx:
		percent = 5 + r.rng.Intn(25)
		items = append(items, item(c, r.tx(c, from, percent, rushPrice*(1+r.rng.Int63n(5)))))
	case bestTx:
		percent = 5 + r.rng.Intn(80)
		items = append(items, item(c, r.tx(c, from, percent, 100*rushPrice)))
	case plainMessage:
		items = append(items, item(c, r.tx(c, from, 5, 6*rushPrice, enginefake.Send(other.id))))
	case smallBundle:
		items = append(items, item(c, r.tx(c, r.rng.Intn(4), percent, 0)))
	case payingBundle:
		items = append(items, item(c, r.tx(c, from, percent, 4*rushPrice)))
	case pairBundle, sealedBundle:
		percent = 20
		items = append(items, item(c, r.tx(c, from, 10, 0)), item(other, r.tx(other, fresh(other), 10, 0)))
	case relayBundle:
		items = append(items, item(c, r.tx(c, from, 5, 0, enginefake.Send(other.id))), relayOn(other))
	case largeBundle:
		percent = 80
		items = append(items, item(c, r.tx(c, from, 40, 0)), item(c, r.tx(c, from, 40, 0)))
	}
	s, b := &sent{kind: kind, on: c, after: r.opened[c.id]}, &sequence.Bundle{Items: items, Expiry: w.now() + 500}
	for _, it := range items {
		if !it.Relay() {
			s.txs = append(s.txs, decoded(it.Transaction))
		}
	}
	r.all, r.byHash[s.txs[0].Hash()] = append(r.all, s), s
	var envelope []byte
	if kind == sealedBundle {
		header := lanetest.Header(w.lane.State(), b)
		header.Gas = 200_000
		envelope = lanetest.SealAs(w.lane.State(), header, b.Encode(), accounts[from])
	}
	for _, op := range r.ops {
		switch kind {
		case walletTx, plainMessage, bestTx:
			op.chains[slices.Index(w.chains, c)].engine.AddToPool(items[0].Transaction)
		case sealedBundle:
			_, err := op.lane.Add(envelope)
			require.NoError(r.t, err)
		default:
			s.bundle = op.bundle(b.Expiry, items...)
		}
	}
	return percent
}

func (r *rush) waiting(is func(*sent) bool) []*sent {
	return slices.DeleteFunc(slices.Clone(r.all), func(s *sent) bool { return s.place > 0 || !is(s) })
}

// next has the next subblock agreed on, and judges it.
func (r *rush) next() {
	leader := r.height % len(r.ops)
	r.height++
	sub := r.propose(leader)
	r.agree(sub)
	for _, o := range sub.Openings {
		r.opened[o.Chain] = o.ParentNumber + 1
	}
	turns := [2]uint64{uint64(sub.Slot), uint64(leader)}
	for _, st := range sub.Steps {
		for _, raw := range st.Transactions {
			tx := decoded(raw)
			require.GreaterOrEqual(r.t, tx.GasTipCap().Int64(), r.policy.MinTip)
			if *tx.To() == predeploys.L2toL2CrossDomainMessengerAddr {
				r.lost[turns] += int64(gasOf(tx)) * (tx.GasFeeCap().Int64() + int64(r.policy.OperatorFee))
			} else if s := r.byHash[tx.Hash()]; s != nil {
				r.ran(s)
				if s.kind == relayBundle {
					r.lost[turns] -= int64(gasOf(tx)) * tx.GasTipCap().Int64()
				}
			}
		}
	}
	require.LessOrEqual(r.t, r.lost[turns], int64(rushBudget*rushPrice), "the relayer's loss in slot %d", sub.Slot)
	if sub.Last() {
		r.judgeBlocks(sub)
	}
}

func (r *rush) ran(s *sent) {
	r.places++
	s.place = r.places
	for _, earlier := range r.all[:slices.Index(r.all, s)] {
		// Signatures compress a little differently, and under throttling a byte may decide.
		like := s.bundle != common.Hash{} && earlier.kind == s.kind && earlier.on == s.on &&
			(r.policy.DA == 0 || s.kind != relayBundle && slices.EqualFunc(earlier.txs, s.txs, func(a, b *types.Transaction) bool { return daOf(a) <= daOf(b) }))
		if like && earlier.place == 0 && r.nonceHasCome(earlier) {
			r.t.Fatalf("a bundle of kind %d was overtaken: %+v", s.kind, r.ops[0].status(earlier.bundle).Failure)
		}
	}
}

func (r *rush) nonceHasCome(s *sent) bool {
	from := func(s *sent) common.Address {
		a, _ := types.Sender(types.LatestSignerForChainID(s.txs[0].ChainId()), s.txs[0])
		return a
	}
	return s.kind != smallBundle || r.waiting(func(o *sent) bool { return o.kind == smallBundle && o.on == s.on && from(o) == from(s) })[0] == s
}

func (r *rush) judgeBlocks(last *sequence.Subblock) {
	r.ops[0].run(0)
	free := map[uint64][2]int64{}
	for _, c := range r.ops[0].chains {
		if last.Result(c.id).Chain == 0 {
			continue
		}
		env, err := c.engine.Payload(bg, c.head().Hash)
		require.NoError(r.t, err)
		gas, da := int64(rushGas-env.ExecutionPayload.GasUsed), int64(1<<40)
		if r.policy.DA > 0 {
			da = rushDA
		}
		for _, raw := range env.ExecutionPayload.Transactions[1:] {
			da -= int64(daOf(decoded(raw)))
		}
		require.GreaterOrEqual(r.t, da, int64(0), "the throttle holds for all")
		free[uint64(c.id)] = [2]int64{gas, da}
	}
	// The sizes of relays and envelopes are not known here.
	for _, s := range r.waiting(func(s *sent) bool { return s.kind != relayBundle && s.kind != sealedBundle }) {
		if s.kind == bestTx {
			require.Less(r.t, s.on.head().Number, s.after+3, "the best tip on chain %s still waits", s.on.id)
		}
		need, fits := map[uint64][2]int64{}, r.nonceHasCome(s)
		for _, tx := range s.txs {
			id := tx.ChainId().Uint64()
			need[id] = [2]int64{need[id][0] + int64(tx.Gas()), need[id][1] + int64(daOf(tx))}
			fits = fits && need[id][0] <= free[id][0] && need[id][1] <= free[id][1]
		}
		sameOrigin := r.ops[0].a().head().L1Origin == r.ops[0].b().head().L1Origin
		require.False(r.t, fits && (len(need) == 1 || sameOrigin), "work of kind %d needs %v, and %v stayed empty", s.kind, need, free)
	}
}

func inRush(t *testing.T, seed int64, test func(r *rush)) {
	rng, txs := rand.New(rand.NewSource(seed)), enginefake.NewTxs()
	r := &rush{
		rng: rng, account: map[chainID]int{}, nonces: map[[2]uint64]uint64{}, byHash: map[common.Hash]*sent{}, opened: map[chainID]uint64{}, lost: map[[2]uint64]int64{},
		policy: enginefake.Policy{DA: rushDA * uint64(seed%2), MinTip: 1000 * rng.Int63n(2), OperatorFee: 4 * rushPrice * uint64(rng.Intn(2))},
	}
	operators, subblocks, blockTime := 1+3*int(seed/2%2), 1+rng.Intn(3), 1+uint64(rng.Intn(2))
	t.Logf("%d operators, %d subblocks, blocks of 1 s and %d s, %+v", operators, subblocks, blockTime, r.policy)
	withKeyOf(t, operators, subblocks, func(_ *testing.T, s *set) {
		s.atVersion(protocol.V3)
		r.set = s
		for _, c := range s.ops[0].chains {
			r.opened[c.id] = c.head().Number
		}
		test(r)
	}, func(w *world) {
		w.b().rollup.BlockTime = blockTime
		w.relays = relayAll()
		w.relays.SlotGas, w.relays.SenderGas = rushBudget, rushBudget
		for _, c := range w.chains {
			c.rollup.Genesis.SystemConfig.GasLimit = rushGas
			c.engine.SetPolicy(r.policy)
			c.engine.Share(txs)
		}
	})
}

// Any mix of work, at up to twice the room: see rush.next for what holds meanwhile. In the end all of it has run.
func TestFullBlocks(t *testing.T) {
	for _, seed := range testflags.Seeds(*rushes) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inRush(t, seed, func(r *rush) {
				w, load, offered := r.ops[0], 120+r.rng.Intn(81), map[*testChain]int{}
				var mix []int
				for kind := range rushKinds {
					mix = append(mix, slices.Repeat([]int{kind}, []int{1, 1, 3, 12}[r.rng.Intn(4)])...)
				}
				for turn := 1; turn <= 8*r.subblocks; turn++ {
					for _, c := range w.chains {
						if r.rng.Intn(r.subblocks+1) == 0 && len(r.waiting(func(s *sent) bool { return s.kind == bestTx && s.on == c })) == 0 {
							offered[c] += r.send(bestTx, c)
						}
						for offered[c] < load*turn/r.subblocks/int(c.rollup.BlockTime) {
							offered[c] += r.send(mix[r.rng.Intn(len(mix))], c)
						}
					}
					r.next()
				}
				all := func(*sent) bool { return true }
				require.NotEmpty(r.t, r.waiting(all), "the blocks were full")
				messages := len(slices.DeleteFunc(slices.Clone(r.all), func(s *sent) bool { return s.kind != plainMessage && s.kind != relayBundle }))
				for end := w.now() + 200; len(r.waiting(all)) > 0 || w.a().arrived(w.b())+w.b().arrived(w.a()) < messages; r.next() {
					require.Less(r.t, w.now(), end, "%d still wait", len(r.waiting(all)))
				}
			})
		})
	}
}

// Neither side's largest work starves, while one kind on the other side alone would fill every block.
func TestLargestWorkRuns(t *testing.T) {
	for i, flood := range []int{walletTx, walletTx, largeBundle, sealedBundle} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			inRush(t, int64(i%2), func(r *rush) {
				c, large := r.ops[0].b(), bestTx
				if flood == walletTx {
					large = largeBundle
				}
				for offered := 0; offered < 800; {
					offered += r.send(flood, c)
				}
				for range 2 {
					r.send(large, c)
					s := r.all[len(r.all)-1]
					for s.place == 0 {
						r.next()
					}
					require.LessOrEqual(r.t, r.opened[c.id], s.after+3)
				}
				require.NotEmpty(r.t, r.waiting(func(s *sent) bool { return s.kind == flood }))
			})
		})
	}
}
