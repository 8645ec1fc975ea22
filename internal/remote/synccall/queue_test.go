package synccall_test

import (
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Single cases of the wallets' queue. TestWalletsAmongStrangers draws their combinations.

func usualOrder(i int, to common.Address) order {
	return order{from: wallets[i], to: to, gas: 400_000, tip: usualTip}
}

func (m *market) accepted(o order) *types.Transaction {
	m.t.Helper()
	require.NoError(m.t, m.send(o.signed(chainA)))
	return o.signed(chainA)
}

// getsIn expects a transaction to succeed within the patience of users.
func (m *market) getsIn(tx *types.Transaction) {
	m.t.Helper()
	require.True(m.t, m.within(m.patience(), tx), "it still waits")
	require.Equal(m.t, types.ReceiptStatusSuccessful, m.receipt(tx).Status)
}

// spendAllowances keeps those of all leaders spent from now on, for free.
func (m *market) spendAllowances() {
	m.junk = m.optOuts()
	m.pass(len(m.leaders))
}

// twoFreeFailures tip one wei.
func (m *market) twoFreeFailures() {
	m.flood(2, order{to: catches, gas: 50_000, tip: common.Big1, insists: true}, nil)
}

func (m *market) countPaid(txs []*types.Transaction) int {
	return len(slices.DeleteFunc(slices.Clone(txs), func(tx *types.Transaction) bool { return m.receipt(tx) == nil }))
}

// unbindable are the kinds of transactions that cannot bind.
func unbindable() []order {
	return []order{
		{from: wallets[1], tip: usualTip, to: counts, gas: 200_000, insists: true},
		{from: wallets[2], tip: usualTip, to: works, gas: 600_000, work: 1_600_000},
		{from: wallets[3], tip: usualTip, to: counts, gas: params.MaxTxGas},
	}
}

func TestQueueCheapJunkKeepsNobodyOut(t *testing.T) {
	m := newMarket(t, 1)
	m.junk = m.twoFreeFailures
	m.pass(10)
	for _, o := range append(unbindable(), usualOrder(0, counts)) {
		m.getsIn(m.accepted(o))
	}
}

func TestQueueANewSenderIsToldHowToGetIn(t *testing.T) {
	m := newMarket(t, 4)
	m.spendAllowances()
	for _, o := range unbindable() {
		tx := m.accepted(o)
		require.False(t, m.within(4, tx), "this is the limit")
		err := m.gateway.Client().Call(nil, "eth_sendRawTransactionSync", hexutil.Bytes(must(tx.MarshalBinary())), 1)
		require.ErrorContains(t, err, "cancel it with a transfer to yourself")
		m.getsIn(m.accepted(order{from: o.from, to: o.from.Addr, gas: params.TxGas, tip: gwei(2)}))
		o.nonce++
		m.getsIn(m.accepted(o))
	}
	expires := m.around(chainA, usualOrder(0, counts), nil, 1)
	m.pass(3)
	_, err := m.gateway.TransactionReceipt(m.ctx, expires.Hash())
	require.ErrorContains(t, err, "cost nothing: "+walletqueue.HowToEarnTicket)

	untried := m.around(chainA, usualOrder(4, counts), nil, 0)
	m.seal()
	_, err = m.gateway.TransactionReceipt(m.ctx, untried.Hash())
	require.ErrorContains(t, err, "perhaps "+walletqueue.HowToEarnTicket, "as at a follower, which no leader tells why")
}

// After the gateway has measured, a stranger switches the app over to a chain that is away.
func TestQueueWhoseCatchCanBeForced(t *testing.T) {
	m := newMarket(t, 4)
	forced := func(o order) bool {
		m.steer(o.from, oneWrite, nil)
		m.turn()
		tx := m.accepted(o)
		m.steer(o.from, onLostChain, nil)
		return m.within(8, tx)
	}
	require.False(t, forced(usualOrder(0, m.app)), "a new sender, without junk")
	m.getsIn(m.accepted(usualOrder(1, counts)))
	m.spendAllowances()
	returning, optedOut := usualOrder(1, m.app), usualOrder(2, m.app)
	returning.nonce, optedOut.insists = 1, true
	require.False(t, forced(returning))
	require.False(t, forced(optedOut))
	require.True(t, forced(usualOrder(3, m.app)), "a new sender: this is the limit")
}

func TestQueueADependentTransactionKeepsItsCalls(t *testing.T) {
	// Without input it joins, by a remote write. With input it needs that, tries the burner twice, and logs how often that has worked.
	code := either(program.New().Op(vm.CALLDATASIZE), func(p *program.Program) {
		p.Op(vm.CALLER, vm.SLOAD)
		p.Push(p.Size()+6).Op(vm.JUMPI, vm.PUSH0, vm.PUSH0, vm.REVERT, vm.JUMPDEST, vm.PUSH0, vm.CALLDATALOAD, vm.PUSH0, vm.MSTORE)
		for range 2 {
			p.Call(nil, intent.ProxyOfV2(chainB, burner), 0, 0, 32, 0, 0)
		}
		p.Op(vm.ADD, vm.PUSH0, vm.PUSH0, vm.LOG1)
	}, func(p *program.Program) {
		p.Call(nil, intent.ProxyOfV2(chainB, counter), 0, 0, 32, 0, 0).Op(vm.CALLER, vm.SSTORE)
	})
	m := newMarket(t, 1)
	app := m.install(chainA, code)
	m.junk = m.twoFreeFailures
	m.pass(10)
	m.accepted(usualOrder(0, app))
	settles := m.accepted(order{from: wallets[0], to: app, nonce: 1, work: 900_000, gas: 600_000, tip: usualTip})
	m.getsIn(settles)
	logs := m.receipt(settles).Logs
	require.EqualValues(t, 2, logs[len(logs)-1].Topics[0].Big().Uint64())
}

// The app calls chain B once in a block. So after another user's trade in the open block, a query finds no call.
func TestQueueMeasuredAsLocalWaitsAndIsMeasuredAgain(t *testing.T) {
	m := newMarket(t, 1)
	m.spendAllowances()
	m.accepted(usualOrder(0, trades))
	m.subblock()
	mine := m.accepted(usualOrder(1, trades))
	m.seal()
	m.suffer(absentChain)
	require.False(t, m.within(3, mine))
	m.suffer(calm)
	m.getsIn(mine)
}

// A new sender's burst has one measure. The rest must get in too, beside junk and whoever leads.
func TestQueueBurstOfANewSender(t *testing.T) {
	m := newMarket(t, 4)
	m.spendAllowances()
	var last *types.Transaction
	for nonce := range uint64(20) {
		last = m.accepted(order{from: wallets[0], nonce: nonce, to: works, work: 500_000, gas: 300_000, tip: gwei(1 + nonce%3)})
	}
	m.getsIn(last)
}

func TestQueueDisguisedMissesPay(t *testing.T) {
	m := newMarket(t, 1)
	app := m.disguised(3, 450_000)
	m.turn()
	var sent []*types.Transaction
	m.junk = func() {
		for range m.turnful() {
			sent = append(sent, m.accepted(m.asStranger(chainA, order{to: app, gas: 300_000, tip: gwei(10)})))
		}
	}
	require.False(t, m.within(3, m.accepted(usualOrder(0, counts))))
	require.GreaterOrEqual(t, m.countPaid(sent), 3, "they keep a user out for free")
}

func TestQueueTellsTheGoingTipWhileAFloodLasts(t *testing.T) {
	m := newMarket(t, 1)
	suggested := func(i int) order {
		return order{from: wallets[i], to: counts, gas: 200_000, tip: wide(1_000_000)}
	}
	m.junk = func() { m.flood(m.turnful(), order{to: catches, gas: 60_000, tip: wide(1_000_001)}, m.light) }
	m.turn()
	early, expires := m.accepted(suggested(0)), m.around(chainA, suggested(4), m.light, 8)
	require.False(t, m.within(10, early))
	_, err := m.gateway.TransactionReceipt(m.ctx, expires.Hash())
	require.ErrorContains(t, err, "a tip of 1100002 wei per gas")
	require.ErrorContains(t, m.send(suggested(1).signed(chainA)), "a tip of 1100002 wei per gas")

	var filled struct{ Raw hexutil.Bytes }
	require.NoError(t, m.gateway.Client().Call(&filled, "eth_fillTransaction", map[string]any{"from": wallets[2].Addr, "to": counts}))
	tx := must(types.SignTx(enginetest.Decode(t, filled.Raw), types.LatestSignerForChainID(wide(chainA)), wallets[2].Key))
	require.NoError(t, m.send(tx))
	plain := m.accepted(order{from: wallets[2], nonce: 1, gas: params.TxGas, tip: common.Big1})
	m.getsIn(tx)
	m.getsIn(plain)

	m.junk = func() {}
	m.getsIn(early)
	m.accepted(suggested(3))
}

func TestQueueSharesTimeWithBundles(t *testing.T) {
	m := newMarket(t, 1)
	var own, bundled []*types.Transaction
	o := order{to: works, work: 1_000_000, gas: 300_000, tip: usualTip}
	for range 40 {
		own = append(own, m.around(chainA, m.asStranger(chainA, o), nil, 9))
		bundled = append(bundled, m.bundled(m.asStranger(chainA, o)))
	}
	m.pass(3)
	require.Less(t, m.countPaid(own), len(own))
	require.InEpsilon(t, m.countPaid(bundled), m.countPaid(own), 0.35)
}

// bundled sends a transaction as a searcher does.
func (m *market) bundled(o order) *types.Transaction {
	b := bundlepool.WalletTxBundle(sequence.ChainID(chainA), must(o.signed(chainA).MarshalBinary()), m.slot+9)
	b.Items[0].MayRevert = false
	must(m.pool.Add(b))
	return o.signed(chainA)
}

func TestQueueBidsInAuctions(t *testing.T) {
	m := newMarket(t, 1)
	m.leader.BundleOrder = builder.Auction
	for nonce, wins := range []bool{true, false, true} {
		if nonce == 2 { // it has a ticket by now
			m.spendAllowances()
		}
		mine, rival := order{from: wallets[0], nonce: uint64(nonce), to: counts, gas: 200_000, tip: gwei(200)}, usualOrder(1+nonce, counts)
		if !wins {
			rival.tip = gwei(300)
		}
		bundle, tx := m.bundled(rival), m.accepted(mine)
		m.turn()
		require.Equal(t, wins, m.receipt(tx).TransactionIndex < m.receipt(bundle).TransactionIndex)
	}
}

// Searches whose round is lost have paid nothing. They must not take all of the next rounds, nor earn tickets.
func TestQueueLostRoundsAreCharged(t *testing.T) {
	m := newMarket(t, 1)
	m.getsIn(m.accepted(usualOrder(0, counts)))
	m.flood(m.turnful(), order{to: catches, gas: 60_000, tip: gwei(10)}, m.light)
	for range 2 {
		now := m.clock.Now()
		m.task.Times = builder.Times{Fill: now.Add(700 * time.Millisecond), Cut: now.Add(900 * time.Millisecond), MinFill: 50 * time.Millisecond}
		require.NotEmpty(t, must(m.leader.Build(m.ctx, m.task)).Steps)
		m.open()
	}
	returning := usualOrder(0, counts)
	returning.nonce = 1
	require.True(t, m.within(1, m.accepted(returning)))
}

func TestQueueGoesOnWhileSlotsAreLate(t *testing.T) {
	m := newMarket(t, 1)
	m.flood(12, order{to: catches, gas: 60_000, tip: usualTip}, m.light)
	m.task.Times = builder.Times{Fill: m.clock.Now(), Cut: m.clock.Now(), MinFill: 50 * time.Millisecond}
	m.task.Blocks[1].Session = timed{m.rollups[chainB].session, m.clock, 60} // so that a search takes about 100 ms
	for i := range 6 {
		order := must(m.leader.Build(m.ctx, m.task))
		require.NotEmpty(t, order.Steps, "subblock %d", i)
		for _, step := range order.Steps {
			m.task.Ahead = append(m.task.Ahead, step.Bundle)
		}
	}
}

// repayer is the proxy of a contract on chain B that burns as much gas as its input says, and gives 0.1 ether to the router's tip().
func (m *market) repayer() common.Address {
	repays := m.install(chainB, either(program.New().Op(vm.CALLDATASIZE), func(p *program.Program) {
		p.Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(9).Op(vm.PUSH0, vm.CALLDATALOAD, vm.STATICCALL)
		p.Push(crypto.Keccak256([]byte("tip()"))[:4]).Op(vm.PUSH0, vm.MSTORE, vm.PUSH0, vm.PUSH0).Push(4).Push(28).Op(vm.SELFBALANCE).Push(intent.RouterV2).Op(vm.GAS, vm.CALL)
	}, func(*program.Program) {}))
	m.does(chainA, intent.RouterV2, toRouter("makeProxy", wide(chainB), repays))
	require.NoError(m.t, m.send(order{from: wallets[9], to: repays, gas: 50_000, tip: usualTip, value: wide(0.1 * params.Ether)}.signed(chainB)))
	m.turn()
	return intent.ProxyOfV2(chainB, repays)
}

// Transfers with high tips and gas limits make a carrier dearer than the whole budget. Voters do not see that tip() has repaid it.
func TestRepaidWorkLeavesTheBudget(t *testing.T) {
	m := newMarket(t, 1)
	repaid := order{from: wallets[0], to: m.repayer(), work: 1_300_000, gas: 300_000, tip: usualTip}
	had := m.relayersEther()
	for i := range 3 { // the first three carriers of a block need not outbid the transfers
		m.accepted(usualOrder(1+i, counts))
	}
	tx := m.accepted(repaid)
	for _, w := range wallets[10:24] {
		require.NoError(t, m.send(order{from: w, to: w.Addr, gas: 8_000_000, tip: gwei(60)}.signed(chainB)))
	}
	m.subblock()
	m.seal()
	require.NotNil(t, m.receipt(tx), "the leader counts what tip() repays")
	gained := new(big.Int).Sub(m.relayersEther(), had)
	require.InDelta(t, 0.025*params.Ether, gained.Int64(), 0.025*params.Ether, "the carrier has cost over half of the tip")
	require.Greater(t, m.subsidy.At(m.slot).Filled(sequence.ChainID(chainA)), 0.9)
	m.getsIn(m.accepted(usualOrder(5, counts)))
}

// A payment waits in the mempool behind a gap. Its cancellation must outlast the sequencer's patience.
func TestACancellationHolds(t *testing.T) {
	m, payee := newMarket(t, 1), common.Address{0xee}
	var cancellations []*types.Transaction
	for i, remoteNonce := range []uint64{1, 2, 1, 2} { // a remote transaction comes before the payment, or has replaced it
		from := wallets[i]
		m.accepted(order{from: from, nonce: 2, to: payee, value: ethers(1), gas: params.TxGas, tip: gwei(1)})
		m.accepted(order{from: from, nonce: remoteNonce, to: counts, gas: 200_000, tip: gwei(2)})
		padding := uint64(i/2) * params.TxGas / 2
		cancellations = append(cancellations, m.accepted(order{from: from, nonce: 2, to: from.Addr, gas: params.TxGas + padding, tip: gwei(3)}))
	}
	m.pass(125)
	for i, cancellation := range cancellations {
		m.accepted(order{from: wallets[i], gas: params.TxGas, tip: usualTip})
		m.accepted(order{from: wallets[i], nonce: 1, to: counts, gas: 200_000, tip: usualTip})
		m.getsIn(cancellation)
	}
	require.Zero(t, must(m.gateway.BalanceAt(m.ctx, payee, nil)).Sign())
}

func TestQueueATicketCoversWorkThatRepays(t *testing.T) {
	m := newMarket(t, 1)
	repaid := order{from: wallets[0], nonce: 1, to: m.repayer(), work: 1_300_000, gas: 300_000, tip: usualTip}
	m.getsIn(m.accepted(usualOrder(0, counts)))
	m.spendAllowances()
	needs := *m.light
	needs.Txs = slices.Clone(needs.Txs)
	needs.Txs[sequence.BracketJoins].Compressed = 30_000 // by its measure, its L1 fee is beyond the subsidy
	m.getsIn(m.around(chainA, repaid, &needs, 20))
}

func TestQueueMessagesToAnotherSetAreNoFreeJunk(t *testing.T) {
	m := newMarket(t, 1)
	word := func(n uint64) []byte { return common.BigToHash(wide(n)).Bytes() }
	send := slices.Concat(crypto.Keccak256([]byte("sendMessage(uint256,address,bytes)"))[:4], word(uint64(ofAnotherSet)), word(1), word(96), word(0))
	app := m.install(chainA, program.New().Call(nil, intent.ProxyOfV2(chainB, counter), 0, 0, 32, 0, 0).
		Mstore(send, 0).Call(nil, predeploys.L2toL2CrossDomainMessengerAddr, 0, 0, len(send), 0, 0))
	m.turn()
	require.ErrorContains(t, m.send(usualOrder(0, app).signed(chainA)), "chain 998 in {998}", "an honest user is told, and loses nothing")
	preview := must(m.simulate(chainA, inBlocks([]object{{"from": wallets[0].Addr, "to": app}}), "latest"))[0].Calls[0]
	require.Zero(t, preview.Status, "its preview")
	require.Contains(t, string(common.FromHex(preview.Error.Data)), "would never arrive")
	require.False(t, m.within(2, m.around(chainA, usualOrder(1, app), m.light, 9)), "nor does one whose search the allowance covers")
	m.spendAllowances()
	m.getsIn(m.around(chainA, usualOrder(2, app), m.light, 9))
}

func TestCallsBetweenChainsThatNeverMeet(t *testing.T) {
	m := newMarket(t, 1)
	m.turn()
	cadences := m.exec.Cadences()
	cadences[sequence.ChainID(chainA)] = cadence.Cadence{Genesis: 0, BlockTime: 2}
	cadences[sequence.ChainID(chainB)] = cadence.Cadence{Genesis: 1, BlockTime: 2}
	const cause = "never have a block in the same slot"
	write := usualOrder(0, counts)
	call := object{"from": wallets[0].Addr, "to": write.signed(chainA).To(), "data": hexutil.Bytes(write.signed(chainA).Data())}
	rpc := m.gateway.Client()
	require.NoError(t, rpc.Call(nil, "eth_call", call, "latest"), "a read needs no slot")
	require.ErrorContains(t, rpc.Call(nil, "eth_estimateGas", call), cause)
	require.ErrorContains(t, rpc.Call(nil, "eth_estimateGas", call, "latest", object{wallets[1].Addr.Hex(): object{"balance": "0x1"}}), cause, "with overrides")
	preview := must(m.simulate(chainA, inBlocks([]object{call}), "latest"))[0].Calls[0]
	require.Zero(t, preview.Status, "its preview")
	require.ErrorContains(t, m.send(write.signed(chainA)), cause)
	taken := m.around(chainA, write, m.light, 9) // as by the gateway of an earlier release
	require.True(t, m.within(2, taken), "it does not wait for a common slot")
	require.Zero(t, m.receipt(taken).Status)
}
