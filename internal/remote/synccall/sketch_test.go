package synccall_test

import (
	"bytes"
	"cmp"
	"context"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Single cases of sketches. TestSketchesChangeNothing draws programs, changes of state and forgeries.

// sketch has the encoding of spec/consensus.md.
type sketch struct {
	Logs uint32
	Hops []sketchedHop
}

type sketchedHop struct {
	Chain uint64
	Data  []byte
}

func decodeSketch(encoded []byte) (s sketch) {
	must(0, rlp.DecodeBytes(encoded, &s))
	return s
}

func (s sketch) encode() []byte { return must(rlp.EncodeToBytes(s)) }

// measureOf is what a gateway finds for an order.
func (m *market) measureOf(o order) *fees.Measure {
	call := engine.Call{From: o.from.Addr, To: o.to, Gas: o.gas, Value: o.value, Data: o.call().Data}
	return must(m.runner.Query(m.ctx, synccall.Query{Chain: chainA, Sent: true, Call: call})).Needs
}

// misleading has a sketch that fails only once all its transactions have run.
func (m *market) misleading(o order) *fees.Measure {
	measure := m.measureOf(o)
	s := decodeSketch(measure.Sketch)
	s.Logs++
	return measure.WithSketch(s.encode())
}

func (m *market) succeeds(tx *types.Transaction) *types.Receipt {
	m.t.Helper()
	r := m.receipt(tx)
	require.NotNil(m.t, r, "it still waits")
	require.Equal(m.t, types.ReceiptStatusSuccessful, r.Status)
	return r
}

// writes sends so many remote writes of new senders, with the measures that a function gives them.
func (m *market) writes(count int, measure func(order) *fees.Measure) (txs []*types.Transaction) {
	for range count {
		o := usualOrder(firstStranger+m.strangers, works)
		m.strangers++
		txs = append(txs, m.around(chainA, o, measure(o), 8))
	}
	return txs
}

// roundTrips is what one more remote write adds to a leader's calls of both engines.
func (m *market) roundTrips(measure func(order) *fees.Measure) int {
	const more = 4
	calls := func(writes int) int {
		txs := m.writes(writes, measure)
		count := func() int {
			return int(m.rollups[chainA].wires.sessionCalls.Load() + m.rollups[chainB].wires.sessionCalls.Load())
		}
		before := count()
		m.turn()
		calls := count() - before
		for _, tx := range txs {
			m.succeeds(tx)
		}
		return calls
	}
	few := calls(1)
	return (calls(1+more) - few + more/2) / more
}

func TestRoundTripsOfARemoteWrite(t *testing.T) {
	m := newMarket(t, 1)
	m.buildOn(func(r *rollup) engine.Engine { return r.watched.Engine })
	searched := m.roundTrips(func(o order) *fees.Measure { return m.measureOf(o).WithSketch(nil) })
	followed, misled := m.roundTrips(m.measureOf), m.roundTrips(m.misleading)
	t.Logf("%d with a search, %d with a sketch, %d with a false one", searched, followed, misled)
	require.Equal(t, 2, followed, "one for each engine")
	require.LessOrEqual(t, misled, searched+6, "and for each a rollback, and the relayer's account again")
	require.Greater(t, searched, 8)
}

func TestAGatewaysSketchSparesTheSearch(t *testing.T) {
	m := newMarket(t, 1)
	write, count := m.accepted(usualOrder(0, works)), m.accepted(usualOrder(3, counts)) // they return nothing, and 1
	m.turn()
	m.succeeds(write)
	m.succeeds(count)
	require.Zero(t, m.probes.Load())

	first, second := m.accepted(usualOrder(1, counts)), m.accepted(usualOrder(2, counts))
	m.turn()
	m.succeeds(first)
	m.succeeds(second)
	require.EqualValues(t, 2, m.probes.Load(), "a result that others change is found anew, by one run")
}

func TestWhatGetsNoSketch(t *testing.T) {
	m := newMarket(t, 1)
	long := m.install(chainA, program.New().Call(nil, intent.ProxyOfV2(chainB, burner), 0, 0, fees.MaxSketchBytes, 0, 0))
	pays := m.install(chainA, program.New().Call(nil, intent.ProxyOfV2(chainB, counter), 1, 0, 32, 0, 0))
	m.seal()
	for name, o := range map[string]order{
		"a read":       {to: sweeps},
		"a heavy call": {to: works, work: 1_600_000},
		"a long call":  {to: long},
		"ether":        {to: pays, value: common.Big1},
	} {
		o.from, o.gas = wallets[0], 1_000_000
		measure := m.measureOf(o)
		require.True(t, measure.Bracketed(), name)
		require.Nil(t, measure.Sketch, name)
	}
}

func TestASketchCountsWhatTheRouterRepays(t *testing.T) {
	m := newMarket(t, 1)
	tips := program.New().Mstore(toSecond("tip"), 0).Op(vm.PUSH0, vm.PUSH0).Push(4).Op(vm.PUSH0, vm.CALLVALUE).Push(intent.RouterV2).Op(vm.GAS, vm.CALL)
	app := m.install(chainA, tips.Call(nil, intent.ProxyOfV2(chainB, burner), 0, 32, 32, 0, 0))
	m.seal()
	m.suffer(lowBudget)
	pays := order{from: wallets[0], to: app, gas: 400_000, tip: common.Big1, value: gwei(10_000_000)}
	paid := m.around(chainA, pays, m.measureOf(pays), 8)
	m.turn()
	m.succeeds(paid)
	require.Zero(t, m.probes.Load())

	measure := m.measureOf(pays)
	pays.from, pays.value = wallets[1], nil
	unpaid := m.around(chainA, pays, measure, 8)
	m.turn()
	require.Nil(t, m.receipt(unpaid), "whatever its measure says")
}

// A forged sketch could have all calls of such a transaction, and the routers would take them.
func TestASketchKeepsTheLimitOfCalls(t *testing.T) {
	m := newMarket(t, 1)
	calling := func(times int) common.Address {
		p := program.New()
		for range times {
			p.Call(nil, intent.ProxyOfV2(chainB, burner), 0, 0, 1, 0, 0).Op(vm.POP)
		}
		return m.install(chainA, p)
	}
	once, most, tooMany := calling(1), calling(intent.MaxCalls), calling(intent.MaxCalls+1)
	m.seal()
	bracketed := func(i int, app common.Address, times int) bool {
		o := order{from: wallets[i], to: once, gas: 3_000_000, tip: usualTip}
		measure := m.measureOf(o)
		s := decodeSketch(measure.Sketch)
		s.Hops[0].Data = bytes.Replace(s.Hops[0].Data, once[:], app[:], 1)
		s.Hops = slices.Repeat(s.Hops, times)
		o.to = app
		tx := m.around(chainA, o, measure.WithSketch(s.encode()), 8)
		m.turn()
		return m.succeeds(tx).TransactionIndex > 1 // after the deposit, and open
	}
	require.True(t, bracketed(0, most, intent.MaxCalls))
	require.Zero(t, m.probes.Load())
	require.False(t, bracketed(1, tooMany, intent.MaxCalls+1))
}

// Its sum has over 256 bits, so an engine would refuse the probe of open, and the leader would blame that chain.
func TestASketchWithEtherIsNeverRun(t *testing.T) {
	m := newMarket(t, 1)
	m.buildOn(func(r *rollup) engine.Engine { return r.watched.Engine })
	o := usualOrder(0, works)
	measure := m.measureOf(o)
	s := decodeSketch(measure.Sketch)
	paid := sketchedHop{chainA, slices.Concat(make([]byte, 44), []byte{1}, bytes.Repeat([]byte{0xff}, 64))}
	s.Hops = []sketchedHop{s.Hops[0], paid, {}, paid, {Data: []byte{7}}, {}}
	tx := m.around(chainA, o, measure.WithSketch(s.encode()), 8)
	m.turn()
	m.succeeds(tx)
}

// The transaction then misses, as its remote chain has cold state.
func TestAFailedSketchSpendsNoTicket(t *testing.T) {
	m := newMarket(t, 1)
	o := usualOrder(0, works)
	m.getsIn(m.accepted(o))
	o.nonce++
	m.batchTime = 200 * time.Millisecond // twice a ticket
	m.suffer(coldState)
	tx := m.around(chainA, o, m.misleading(o), 8)
	m.turn()
	require.Nil(t, m.receipt(tx))
	require.NotNil(t, m.leader.Credit.Ticket(credit.Wallet{Home: sequence.ChainID(chainA), Address: o.from.Addr}))
}

// The sketch fails after the queue's time. The search then has more gas than a late one may.
func TestAFailedSketchMakesNoSearchLate(t *testing.T) {
	m := newMarket(t, 1)
	m.megagas = 400
	m.seal()
	o := order{from: wallets[0], to: works, gas: 7_000_000, work: 1_000_000, tip: usualTip}
	light := o
	light.work = 0
	o.work = 4_000_000
	m.batchTime = time.Second
	tx := m.around(chainA, o, m.misleading(light), 8)
	m.turn()
	require.NotZero(t, m.batches.Load())
	m.succeeds(tx)
}

func TestALeaderRestsFromFalseSketches(t *testing.T) {
	m := newMarket(t, 1)
	began, tried := m.clock.Now(), 0
	const turns, writes = 6, 30
	for range turns {
		txs, before := m.writes(writes, m.misleading), m.batches.Load()
		m.turn()
		tried += int(m.batches.Load()-before) / 2
		for _, tx := range txs {
			m.succeeds(tx)
		}
	}
	t.Logf("%d of %d were tried, which took %s of %s", tried, turns*writes, time.Duration(m.batchesTook.Load()), m.clock.Since(began))
	require.Less(t, time.Duration(m.batchesTook.Load()), m.clock.Since(began)/16+120*time.Millisecond)

	m.pass(3)
	before := m.probes.Load()
	txs := m.writes(writes, m.measureOf)
	m.turn()
	m.succeeds(txs[writes-1])
	require.Equal(t, before, m.probes.Load(), "it follows them again")
}

func TestSketchesAtAnOlderEngine(t *testing.T) {
	for _, old := range []uint64{chainA, chainB} {
		m := newMarket(t, 1)
		m.buildOn(func(r *rollup) engine.Engine { return r.watched.Engine })
		m.rollups[old].wires.become(oldRelease)
		for range 3 {
			txs := m.writes(2, m.measureOf)
			m.turn()
			m.succeeds(txs[0])
			m.succeeds(txs[1])
		}
		require.EqualValues(t, 2, m.batches.Load(), "only the first is tried, on both chains")
	}
}

// Whatever a sketch has, following it ends with an error or with a plan that the routers load.
func FuzzSketch(f *testing.F) {
	call := sketchedHop{chainB, make([]byte, 45)}
	f.Add(sketch{1, []sketchedHop{call, {}}}.encode())
	f.Add(sketch{1, []sketchedHop{call, {chainA, call.Data}, {}, {Data: []byte{1}}}}.encode())
	f.Add(sketch{1, []sketchedHop{{}, {chainA, nil}}}.encode())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		d := &synccall.Discovery{
			Subject: synccall.Subject{Tx: &engine.Call{Gas: params.TxGas}}, Plan: synccall.Plan{Places: []synccall.Place{{Chain: chainA}}},
			Reach: func(_ context.Context, chain uint64) (synccall.Place, error) {
				return synccall.Place{Chain: chain}, nil
			},
			Probe: func(context.Context, uint64, engine.Call) (engine.Probed, error) { return engine.Probed{}, nil },
		}
		if d.Follow(t.Context(), encoded[:min(len(encoded), fees.MaxSketchBytes)]) != nil {
			return
		}
		_, err := synccall.DecodePlan(d.Plan.Encode())
		require.NoError(t, err)
		opening, _, err := d.Plan.Bracket(common.Address{})
		require.NoError(t, err)
		require.Zero(t, cmp.Or(opening.Value, new(big.Int)).Sign())
	})
}
