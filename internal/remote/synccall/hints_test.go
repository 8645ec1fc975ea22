package synccall_test

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Two operators get the same transactions and measures, and only one gets sketches. Their blocks must have the same hashes, and so
// the same receipts, states and fees. A seed draws the programs, what changes after each measure, and the forgeries of a faulty node.
// make test-mutations shows that this fails without the watch for missing calls.
func TestSketchesChangeNothing(t *testing.T) {
	for _, seed := range testflags.Seeds(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := drawPair(t, seed)
			for range 12 {
				w.turn()
			}
			all, whole := w.sketching.batches.Load(), w.sketching.wholeBatches.Load()
			t.Logf("%d of %d batches were whole", whole, all)
			require.True(t, 0 < whole && whole < all, "the seed has drawn only sketches that hold, or none")
			require.Zero(t, w.searching.batches.Load())
		})
	}
}

type pair struct {
	*rand.Rand
	t                    *testing.T
	sketching, searching *market

	contracts []drawnContract
	entries   []common.Address // on chain A
	seen      [][]byte         // honest sketches
	senders   int
}

type drawnContract struct {
	chain uint64
	at    common.Address
}

func drawPair(t *testing.T, seed int64) *pair {
	w := &pair{Rand: rand.New(rand.NewSource(seed)), t: t, sketching: newMarket(t, 1), searching: newMarket(t, 1)}
	switch seed % 3 {
	case 1:
		w.sketching.buildOn(func(r *rollup) engine.Engine { return r.watched.Engine })
	case 2:
		w.sketching.buildOn(func(r *rollup) engine.Engine {
			e := must(stock.Dial(t.Context(), stock.Config{Rollup: r.Rollup, Auth: r.AuthEndpoint(), JWT: jwtSecret, Public: r.HTTPEndpoint(), Log: testflags.Log(t)}))
			t.Cleanup(e.Close)
			return e
		})
	}
	order := []builder.BundleOrder{builder.Arrival, builder.Auction}[seed%2]
	w.both(func(m *market) { m.megagas, m.leader.BundleOrder = 4000, order }) // so that neither runs out of time
	callbacks := w.install(2, chainA, nil)
	remotes := w.install(4, chainB, callbacks)
	helpers := w.install(1, chainA, remotes)
	for _, c := range w.install(5, chainA, append(remotes, helpers...)) {
		w.entries = append(w.entries, c.at)
	}
	w.both(func(m *market) { m.seal() })
	return w
}

func (w *pair) both(do func(*market)) {
	do(w.sketching)
	do(w.searching)
}

// install draws contracts that call some others, and gives them proxies on the other chain.
func (w *pair) install(count int, chain uint64, callees []drawnContract) (drawn []drawnContract) {
	for range count {
		code, c := w.program(chain, callees), drawnContract{chain: chain}
		w.both(func(m *market) {
			c.at = m.install(chain, code)
			m.does(chainA+chainB-chain, intent.RouterV2, toRouter("makeProxy", wide(chain), c.at))
		})
		drawn = append(drawn, c)
	}
	w.contracts = append(w.contracts, drawn...)
	return drawn
}

// A drawn contract has switches in its first slots, which an input of two words sets. Its state is in the next.
const switches, stateSlot = 3, 3

// onlyIf runs some code if the top of the stack is not zero.
func onlyIf(p *program.Program, then func(*program.Program)) {
	const jumpSize = 6 // PUSH2, PC, ADD, JUMPI
	body := program.New()
	then(body)
	skip := body.Size() + jumpSize - 3
	p.Op(vm.ISZERO, vm.PUSH2).Append([]byte{byte(skip >> 8), byte(skip)}).Op(vm.PC, vm.ADD, vm.JUMPI).Append(body.Bytes()).Op(vm.JUMPDEST)
}

// program draws a contract that never looks at its gas.
func (w *pair) program(chain uint64, callees []drawnContract) *program.Program {
	p := program.New().Push(len(w.contracts)).Push(w.Uint32()).Op(vm.POP, vm.POP) // no two are alike
	onlyIf(p.Op(vm.CALLDATASIZE).Push(64).Op(vm.EQ), func(p *program.Program) {
		p.Push(32).Op(vm.CALLDATALOAD, vm.PUSH0, vm.CALLDATALOAD, vm.SSTORE, vm.STOP)
	})
	reads := func(p *program.Program) *program.Program { return p.Op(vm.CALLDATASIZE).Push(1).Op(vm.EQ) }
	onlyIf(reads(p), returnsState)
	sometimes := func(step func(*program.Program)) {
		onlyIf(p.Push(w.Intn(switches)).Op(vm.SLOAD), step)
	}
	for i := range min(len(callees), 1+w.Intn(3)) {
		call := w.call(chain, callees[w.Intn(len(callees))])
		if i == 0 && chain == chainA {
			call(p)
		} else {
			sometimes(call)
		}
	}
	switch w.Intn(8) {
	case 0:
		sometimes(func(p *program.Program) { p.Op(vm.PUSH0, vm.PUSH0, vm.REVERT) })
	case 1:
		sometimes(func(p *program.Program) { p.Op(vm.PUSH0, vm.PUSH0, vm.LOG0) })
	case 2, 3:
		p.Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.CALLVALUE, vm.COINBASE, vm.GAS, vm.CALL, vm.POP)
	case 4:
		p.Mstore(toSecond("tip"), 0).Op(vm.PUSH0, vm.PUSH0).Push(4).Op(vm.PUSH0, vm.CALLVALUE).Push(intent.RouterV2).Op(vm.GAS, vm.CALL, vm.POP)
	}
	p.Push(stateSlot).Op(vm.SLOAD, vm.PUSH0, vm.CALLDATALOAD, vm.ADD).Push(1).Op(vm.ADD).Push(stateSlot).Op(vm.SSTORE)
	switch w.Intn(4) {
	case 0:
		returnsState(p)
	case 1:
		p.Push(0).Op(vm.SLOAD, vm.ISZERO, vm.PUSH0, vm.MSTORE).Return(0, 32) // true, unless a switch is on
	}
	return p
}

func returnsState(p *program.Program) {
	p.Push(stateSlot).Op(vm.SLOAD, vm.PUSH0, vm.MSTORE).Return(0, 32)
}

// call draws a write or a read, and whether its failure is caught. It logs whether the call has worked, and its result.
func (w *pair) call(from uint64, callee drawnContract) func(*program.Program) {
	target, gas := callee.at, 300_000
	if callee.chain != from {
		target = intent.ProxyOfV2(callee.chain, callee.at)
	} else {
		gas = 1_500_000
	}
	if from == chainA {
		gas += 400_000 // for callbacks
	}
	reads, catches, passesState := w.Intn(6) == 0, w.Intn(3) > 0, w.Intn(6) == 0
	return func(p *program.Program) {
		if passesState {
			p.Push(stateSlot).Op(vm.SLOAD)
		} else {
			p.Push(7)
		}
		p.Op(vm.PUSH0, vm.MSTORE).Push(32).Op(vm.PUSH0)
		if reads {
			p.Push(1).Op(vm.PUSH0).Push(target).Push(gas).Op(vm.STATICCALL)
		} else {
			p.Push(32).Op(vm.PUSH0, vm.PUSH0).Push(target).Push(gas).Op(vm.CALL)
		}
		if !catches {
			onlyIf(p.Op(vm.DUP1, vm.ISZERO), func(p *program.Program) { p.Op(vm.PUSH0, vm.PUSH0, vm.REVERT) })
		}
		p.Push(32).Op(vm.PUSH0, vm.LOG1)
	}
}

// changeState sets some switches in the open blocks, where no gateway sees that.
func (w *pair) changeState() {
	for range w.Intn(12) {
		c := w.contracts[w.Intn(len(w.contracts))]
		input := slices.Concat(common.Hash{31: byte(w.Intn(switches))}.Bytes(), common.Hash{31: byte(w.Intn(2))}.Bytes())
		w.both(func(m *market) { m.does(c.chain, c.at, input) })
	}
}

// turn measures some transactions, changes the state, and has both operators make a block.
func (w *pair) turn() {
	var txs []*types.Transaction
	for range 4 {
		o := order{from: wallets[w.senders], to: w.entries[w.Intn(len(w.entries))], gas: 4_000_000, tip: gwei(1), value: gwei(uint64(w.Intn(1_000_000)))}
		w.senders++
		measure := w.sketching.measureOf(o)
		txs = append(txs, w.sketching.around(chainA, o, measure.WithSketch(w.sketchFor(measure)), 8))
		w.searching.around(chainA, o, measure.WithSketch(nil), 8)
	}
	w.changeState()
	w.both(func(m *market) {
		for _, b := range m.task.Blocks {
			r := m.rollups[uint64(b.Chain)]
			b.FeeRecipient = r.Attributes(r.head).SuggestedFeeRecipient
		}
		m.turn()
	})
	for _, tx := range txs {
		with, without := w.sketching.receipt(tx), w.searching.receipt(tx)
		require.NotNil(w.t, without, "a transaction gets no receipt")
		require.Equal(w.t, without, with, "a sketch has changed a block")
	}
	for _, chain := range []uint64{chainA, chainB} {
		require.Equal(w.t, w.searching.rollups[chain].head.Hash, w.sketching.rollups[chain].head.Hash, "a sketch has changed a block of chain %d", chain)
	}
	require.Equal(w.t, w.searching.lost.String(), w.sketching.lost.String(), "a sketch has changed what the relayer loses")
}

// sketchFor returns the gateway's sketch, or a forgery.
func (w *pair) sketchFor(measure *fees.Measure) []byte {
	if measure.Sketch != nil {
		w.seen = append(w.seen, measure.Sketch)
	}
	switch {
	case measure.Sketch != nil && w.Intn(5) < 3, len(w.seen) == 0:
		return measure.Sketch
	case measure.Sketch == nil:
		return w.seen[w.Intn(len(w.seen))]
	}
	s := decodeSketch(measure.Sketch)
	i := w.Intn(len(s.Hops))
	hop := &s.Hops[i]
	// Some call is followed by its return.
	var leaves []int
	for j := range len(s.Hops) - 1 {
		if s.Hops[j].Chain != 0 && s.Hops[j+1].Chain == 0 {
			leaves = append(leaves, j)
		}
	}
	leaf := leaves[w.Intn(len(leaves))]
	switch w.Intn(12) {
	case 0, 1, 2:
		s.Hops = slices.Delete(s.Hops, leaf, leaf+2)
	case 3:
		s.Hops = slices.Insert(s.Hops, leaf, slices.Clone(s.Hops[leaf:leaf+2])...)
	case 4:
		s.Hops = append(s.Hops, decodeSketch(w.seen[w.Intn(len(w.seen))]).Hops...)
	case 5:
		s.Hops[leaf+1].Data = [][]byte{nil, common.Hash{31: 1}.Bytes()}[w.Intn(2)]
	case 6:
		request := s.Hops[leaf].Data
		request[w.Intn(len(request))] ^= 1 << w.Intn(8)
	case 7:
		hop.Chain = []uint64{0, chainA, chainB, single, away, uint64(ofAnotherSet)}[w.Intn(6)]
	case 8:
		s.Hops = s.Hops[:i]
	case 9:
		s.Logs = []uint32{s.Logs - 1, s.Logs + 1, 1 << 23, 1<<32 - 1}[w.Intn(4)]
	case 10:
		w.Shuffle(len(s.Hops), func(a, b int) { s.Hops[a], s.Hops[b] = s.Hops[b], s.Hops[a] })
	default:
		return measure.Sketch[:w.Intn(len(measure.Sketch))]
	}
	return s.encode()
}
