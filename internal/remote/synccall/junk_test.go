package synccall_test

import (
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// usualTip is what users offer, unless they are told more.
var usualTip = gwei(1)

// junk is a way in which strangers try to fill whole turns.
type junk struct {
	name string
	// prepare returns what they do before each turn.
	prepare func(m *market) func()
	// outbids says that they pay more than the usual tip on the users' chain, for good. Only then may a gateway ask for more.
	outbids bool
	// paidTurns is for how many turns in a row they do so otherwise.
	paidTurns int
	// stopsBinding says that they keep all new senders out, which spec/policy.md states as a limit.
	stopsBinding bool
}

var junks = []junk{
	{name: "opt-outs", prepare: (*market).optOuts},
	{name: "disguised misses", prepare: (*market).disguisedMisses, outbids: true},
	{name: "gaps", prepare: (*market).gaps},
	{name: "cheap tickets", prepare: (*market).cheapTickets},
	{name: "old tickets", prepare: (*market).oldTickets},
	{name: "another chain's owner", prepare: (*market).anotherOwner},
	{name: "cold misses", prepare: (*market).coldMisses, stopsBinding: true},
	{name: "the longest searches", prepare: (*market).longestSearches},
	{name: "bursts", prepare: (*market).bursts, paidTurns: 1},
	{name: "failing bundles", prepare: (*market).failingBundles},
}

// turnful is how many searches of about 4,500,000 gas are more than a turn has time for.
func (m *market) turnful() int { return 2 + int(m.megagas/5) }

// asStranger signs for the strangers' next account, unless the order has one, and for so many nonces ahead as it says.
func (m *market) asStranger(chain uint64, o order) order {
	if o.from.Key == nil {
		o.from = wallets[firstStranger+m.strangers%(len(wallets)-firstStranger)]
		m.strangers++
	}
	m.sent++
	o.nonce, o.value = o.nonce+m.nonceOf(chain, o.from), wide(m.sent)
	return o
}

// flood sends transactions that wait for one turn.
func (m *market) flood(count int, o order, measure *fees.Measure) {
	for range count {
		m.around(chainA, m.asStranger(chainA, o), measure, 0)
	}
}

// freeMiss opts out, works at home, and then calls the chain that is away. So it never pays, whatever it bids.
func (m *market) freeMiss() order {
	code := program.New().StaticCall(uint256.NewInt(4_700_000), 9, 0, 0, 0, 0).Call(nil, intent.ProxyOfV2(away, counter), 0, 0, 32, 0, 0)
	return order{to: m.install(chainA, code), gas: 5_000_000, tip: gwei(100), insists: true}
}

// disguised is one remote write at a gateway, which tries it without a tip. In a block it burns gas on chain B so many times, and
// then calls the chain that is away.
func (m *market) disguised(calls int, gas uint64) common.Address {
	return m.install(chainA, either(program.New().Push(wide(params.GWei/2)).Op(vm.GASPRICE, vm.GT), func(p *program.Program) {
		p.Push(gas).Op(vm.PUSH0, vm.MSTORE)
		for range calls {
			p.Call(nil, intent.ProxyOfV2(chainB, burner), 0, 0, 32, 0, 0)
		}
		p.Call(nil, intent.ProxyOfV2(away, counter), 0, 0, 32, 0, 0)
	}, func(p *program.Program) { p.Call(nil, intent.ProxyOfV2(chainB, counter), 0, 0, 32, 0, 0) }))
}

func (m *market) optOuts() func() {
	o := m.freeMiss()
	return func() { m.flood(m.turnful(), o, nil) }
}

func (m *market) disguisedMisses() func() {
	o := order{to: m.disguised(1, 3_000_000), gas: 300_000, tip: gwei(10)}
	return func() { m.flood(m.turnful(), o, m.light) }
}

// gaps are high bids that cost a read each. One dear transfer a block must not make them look like a flood.
func (m *market) gaps() func() {
	m.slowReads = true
	return func() {
		m.flood(1, order{from: wallets[firstStranger-1], gas: params.TxGas, tip: gwei(200)}, nil)
		m.flood(20, order{nonce: 2, gas: params.TxGas, tip: gwei(100)}, nil)
	}
}

// buyTickets returns strangers who have paid a tip.
func (m *market) buyTickets(count int, tip *big.Int) (holders []enginetest.Account) {
	for range count {
		o := m.asStranger(chainA, order{gas: params.TxGas, tip: tip})
		m.around(chainA, o, nil, 0)
		holders = append(holders, o.from)
	}
	return holders
}

// cheapTickets were bought for one wei, and are to cover misses at 100 gwei.
func (m *market) cheapTickets() func() {
	o, holders := m.freeMiss(), m.buyTickets(20*m.turnful(), common.Big1)
	m.turn()
	return func() {
		for i := range m.turnful() {
			o.from = holders[(m.turns*m.turnful()+i)%len(holders)]
			m.flood(1, o, nil)
		}
	}
}

// oldTickets were bought once for a high tip, and have served at every leader.
func (m *market) oldTickets() func() {
	o := m.freeMiss()
	holders := m.buyTickets(m.turnful(), o.tip)
	m.turn()
	m.junk = func() {
		for _, from := range holders {
			o.from = from
			m.flood(1, o, nil)
		}
	}
	m.pass(m.patience() * len(m.leaders))
	return m.junk
}

// anotherOwner is chain B's, who gets its own tips back, and whose gateway says what it likes.
func (m *market) anotherOwner() func() {
	m.does(chainB, intent.RouterV2, toRouter("makeProxy", wide(chainA), broken))
	m.seal() // the executor has not seen its log
	o := order{to: m.install(chainB, program.New().Call(nil, intent.ProxyOfV2(chainA, broken), 0, 0, 32, 0, 0)), gas: 60_000, tip: gwei(1000)}
	mirrored := *m.light
	mirrored.Txs = slices.Clone(mirrored.Txs)
	for i := range mirrored.Txs {
		mirrored.Txs[i].Chain = sequence.ChainID(chainA+chainB) - mirrored.Txs[i].Chain
	}
	return func() {
		for range m.turnful() {
			m.around(chainB, m.asStranger(chainB, o), &mirrored, 0)
		}
	}
}

// coldMisses bind, and still pay nothing: cold state is no reason to run alone.
func (m *market) coldMisses() func() {
	m.coldAbove = 3_000_000
	o := order{to: m.disguised(1, 4_400_000), gas: 300_000, tip: gwei(10)}
	return func() { m.flood(m.turnful(), o, m.light) }
}

// longestSearches pay a little less than users do, for one cheap transaction each. Some arrive before any user.
func (m *market) longestSearches() func() {
	o := order{to: m.disguised(15, 280_000), gas: 1_500_000, tip: wide(params.GWei * 6 / 10)}
	return func() {
		for range 2 {
			m.around(chainA, m.asStranger(chainA, o), m.light, 10)
		}
	}
}

// bursts outbid users for one turn in five.
func (m *market) bursts() func() {
	return func() {
		if m.turns%5 == 0 {
			m.flood(m.turnful(), order{to: catches, gas: 60_000, tip: gwei(10)}, m.light)
		}
	}
}

func (m *market) failingBundles() func() {
	return func() {
		for range m.turnful() {
			tx := m.asStranger(chainA, order{to: broken, gas: 4_500_000, tip: gwei(100)}).signed(chainA)
			must(m.pool.Add(&sequence.Bundle{Items: []sequence.BundleItem{{Chain: sequence.ChainID(chainA), Transaction: must(tx.MarshalBinary())}}, Expiry: m.slot}))
		}
	}
}
