package synccall_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math/big"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	oprollup "github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/quotes"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	doors "github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/door"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	watched "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// node is an operator with a gateway for chain A, whose slots the test makes. Its clock moves by the gas that the leader runs.
// The chain single is a plain one, on which the same apps call local contracts.
type node struct {
	t       *testing.T
	ctx     context.Context
	clock   leaping
	rollups map[uint64]*rollup
	exec    *executor.Executor
	subsidy *subsidy.Budget
	lost    *big.Int // by the relayer, as voters count it
	behind  atomic.Bool
	busy    atomic.Bool // the sequencer measures no transaction
	megagas uint64      // that the leader runs in a second
	door    door
	reorgs  byte
	records records

	etherHeld atomic.Bool

	// Anew after a restart.
	pool    *watchedPool
	leader  *builder.Builder
	runner  *dryrun.Runner
	api     *rpc.API
	gateway *ethclient.Client
	url     string // of the gateway
	served  *gateway.Gateway
	quotes  *quotes.Board

	slot   sequence.Slot
	task   builder.Task
	agreed []*sequence.Subblock
}

type rollup struct {
	*enginetest.Chain
	*embedded.Node
	client  *ethclient.Client
	watched *watched.Chain // its engine is behind the wires
	wires   *wires
	head    engine.BlockInfo
	builds  engine.Engine // has the leader's sessions
	session engine.Session
}

// records has the slots by the parents of their blocks.
type records map[common.Hash]*ledger.Record

func (r records) Following(_ sequence.ChainID, parent common.Hash) (*ledger.Record, error) {
	return r[parent], nil
}

// ofAnotherSet is sequenced too, and has no blocks.
const ofAnotherSet sequence.ChainID = 998

var nodeChains = []uint64{chainA, chainB, single}

// watchedPool counts how often the gateway looks for a transaction.
type watchedPool struct {
	*bundlepool.Pool
	looks atomic.Int64
}

func (p *watchedPool) WalletTxByHash(chain sequence.ChainID, hash common.Hash) *bundlepool.WalletTx {
	p.looks.Add(1)
	return p.Pool.WalletTxByHash(chain, hash)
}

// timed is a session that moves the clock by the gas that it runs.
type timed struct {
	engine.Session
	clock   leaping
	megagas uint64
}

func (s timed) took(gas uint64) {
	s.clock.AdvanceTime(100*time.Microsecond + time.Duration(gas*1000/s.megagas))
}

func (s timed) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	run, err := engine.Probe(ctx, s.Session, call)
	for _, r := range append(run.Then, run) {
		s.took(r.GasUsed)
	}
	return run, err
}

func (s timed) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	r, err := s.Session.Include(ctx, tx)
	s.took(r.GasUsed)
	return r, err
}

func (s timed) IncludeAll(ctx context.Context, b atonce.Batch) (atonce.Outcome[engine.TxResult], error) {
	ran, err := atonce.IncludeAll(ctx, s.Session, b)
	s.took(gasOf(b, ran))
	return ran, err
}

// gasOf takes a transaction that was not as expected to have used its limit.
func gasOf(b atonce.Batch, ran atonce.Outcome[engine.TxResult]) (gas uint64) {
	for _, r := range ran.Results {
		gas += r.GasUsed
	}
	if tx, next := new(types.Transaction), len(ran.Results); next < len(b.Txs) && tx.UnmarshalBinary(b.Txs[next].Raw) == nil {
		gas += tx.Gas()
	}
	return gas
}

func (s timed) Fill(ctx context.Context, opts engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	opts.MaxTime = time.Hour // the engine has the machine's clock
	return s.Session.Fill(ctx, opts)
}

func (s timed) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	return engine.ReadMarket(ctx, s.Session, opts)
}

// Contracts that are called on chain B, and the apps that call them. Each app passes its input on, and keeps its ether.
var (
	counter, burner, broken = common.Address{0xb1}, common.Address{0xb2}, common.Address{0xb3}

	counts   = common.Address{0xa1}
	works    = common.Address{0xa2} // with as much gas as its input says
	catches  = common.Address{0xa3} // the failure of a callee that burns all its gas, which aborts
	refuses  = common.Address{0xa4} // as its callee reverts
	trades   = common.Address{0xa5} // it calls once in a block
	refuels  = common.Address{0xa6} // it calls for a sender with under 100 ether
	strays   = common.Address{0xa8} // it catches the failure of a call to an unknown chain, which aborts at once
	staysPut = common.Address{0xa7} // it calls a contract of its own chain

	fallsBack = common.Address{0xaa, 1} // to 0, if its call fails
	redeems   = common.Address{0xaa, 2} // an odd input grants the number below it, with which it then calls
	bridges   = common.Address{0xaa, 3} // its ether to chain B, with sendETH

	// These take their input as an offset in memory, which costs them the gas of heavy.
	toils       = common.Address{0xb4}    // a view
	sweeps      = common.Address{0xab, 1} // as a multicall of toils and then a remote read, it returns whether both have succeeded
	sweepsLater = common.Address{0xab, 2} // with the remote read first
	sweepsThere = common.Address{0xab, 3} // with toils on the other chain
	toilsFirst  = common.Address{0xab, 4} // in its own frame, so that with too little gas it never gets to its remote read

	callees = []common.Address{counter, burner, broken, enginetest.Echo, enginetest.Fail, toils}
)

func apps(chain uint64) map[common.Address]*program.Program {
	there := func(callee common.Address) common.Address {
		if chain == chainA {
			return intent.ProxyOfV2(chainB, callee)
		}
		return callee
	}
	goesOnIf := func(p *program.Program, otherwise vm.OpCode) *program.Program {
		return p.Push(p.Size()+6).Op(vm.JUMPI, vm.PUSH0, vm.PUSH0, otherwise, vm.JUMPDEST)
	}
	tries := func(p *program.Program, callee common.Address) *program.Program {
		return p.Op(vm.PUSH0, vm.CALLDATALOAD, vm.PUSH0, vm.MSTORE).Call(nil, callee, 0, 0, 32, 0, 32)
	}
	calls := func(p *program.Program, callee common.Address) *program.Program {
		return goesOnIf(tries(p, callee), vm.REVERT).Op(vm.CALLER, vm.PUSH0, vm.PUSH0, vm.LOG1).Return(0, 32)
	}
	code := program.New
	sweep := func(views ...common.Address) *program.Program {
		p := code().Op(vm.PUSH0, vm.CALLDATALOAD, vm.PUSH0, vm.MSTORE)
		for _, view := range views {
			p.StaticCall(nil, view, 0, 32, 0, 0)
		}
		return p.Op(vm.AND, vm.PUSH0, vm.MSTORE).Return(0, 32)
	}
	grants := code().Push(1).Op(vm.PUSH0, vm.CALLDATALOAD, vm.AND, vm.DUP1, vm.PUSH0, vm.CALLDATALOAD, vm.SUB, vm.DUP1, vm.SLOAD, vm.DUP3, vm.OR, vm.SWAP1, vm.SSTORE, vm.ISZERO)
	sendETH := sendETHTo(counter)
	granted := goesOnIf(goesOnIf(grants, vm.RETURN).Op(vm.PUSH0, vm.CALLDATALOAD, vm.SLOAD), vm.REVERT)
	return map[common.Address]*program.Program{
		counter:  code().Op(vm.PUSH0, vm.SLOAD).Push(1).Op(vm.ADD, vm.DUP1, vm.PUSH0, vm.SSTORE, vm.PUSH0, vm.MSTORE).Return(0, 32),
		burner:   code().Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(9).Op(vm.PUSH0, vm.CALLDATALOAD, vm.STATICCALL), // a bad input for BLAKE2
		broken:   code().Op(vm.INVALID),
		counts:   calls(code(), there(counter)),
		works:    calls(code(), there(burner)),
		catches:  tries(code(), there(broken)),
		strays:   tries(code(), intent.ProxyOfV2(999, counter)),
		refuses:  calls(code(), there(enginetest.Fail)),
		staysPut: calls(code(), enginetest.Echo),
		trades:   calls(goesOnIf(code().Op(vm.PUSH0, vm.SLOAD, vm.TIMESTAMP, vm.GT), vm.RETURN).Op(vm.TIMESTAMP, vm.PUSH0, vm.SSTORE), there(enginetest.Echo)),
		refuels:  calls(goesOnIf(code().Op(vm.CALLER, vm.BALANCE).Push(ethers(100)).Op(vm.GT), vm.RETURN), there(enginetest.Echo)),

		fallsBack: tries(code(), there(counter)).Op(vm.PUSH0, vm.MLOAD, vm.MUL, vm.PUSH0, vm.MSTORE).Return(0, 32),
		redeems:   calls(granted, there(counter)),
		bridges:   code().Mstore(sendETH, 0).Op(vm.PUSH0, vm.PUSH0).Push(len(sendETH)).Op(vm.PUSH0, vm.CALLVALUE).Push(predeploys.SuperchainETHBridgeAddr).Op(vm.GAS, vm.CALL),

		toils:       code().Op(vm.PUSH0, vm.CALLDATALOAD, vm.MLOAD),
		sweeps:      sweep(toils, there(enginetest.Echo)),
		sweepsLater: sweep(there(enginetest.Echo), toils),
		toilsFirst:  code().Op(vm.PUSH0, vm.CALLDATALOAD, vm.MLOAD).StaticCall(nil, there(enginetest.Echo), 0, 32, 0, 0).Op(vm.PUSH0, vm.MSTORE).Return(0, 32),
		sweepsThere: sweep(enginetest.Echo, there(toils)),
	}
}

func ethers(n uint64) *big.Int { return eth.Ether(n).ToBig() }

// wallets have three ether each, and half of one for fees.
var wallets = enginetest.Accounts(400)[len(accounts):]

// L1 data costs 16 gwei a byte, and a transaction's operator fee is 300 wei for each gas and 7,000 more.
const l1BaseFee, l1Scalar, operatorScalar, operatorConstant = params.GWei, 1e6, 3, 7000

func newNode(t *testing.T, dailyEther float64) *node {
	n := &node{t: t, ctx: context.Background(), rollups: map[uint64]*rollup{}, lost: new(big.Int), records: records{}, megagas: 40}
	n.clock = leaping{clock.NewDeterministicClock(time.Unix(int64(enginetest.GenesisTime), 0))}
	n.subsidy = subsidy.New(dailyEther, func(_ sequence.ChainID, _, loss *big.Int) { n.lost.Add(n.lost, loss) })
	deps, cfg := map[eth.ChainID]*depset.StaticConfigDependency{}, executor.Config{History: noHistory{}}
	for _, id := range nodeChains {
		r := n.startRollup(id)
		n.rollups[id], deps[r.ID.ID()] = r, &depset.StaticConfigDependency{}
		cfg.Chains = append(cfg.Chains, executor.ChainConfig{ID: r.ID, BlockTime: 1, InteropTime: new(uint64), GenesisTime: enginetest.GenesisTime})
	}
	cfg.Chains = append(cfg.Chains, executor.ChainConfig{ID: ofAnotherSet, BlockTime: 1, GenesisTime: enginetest.GenesisTime, DependencySet: must(
		depset.NewStaticConfigDependencySet(map[eth.ChainID]*depset.StaticConfigDependency{ofAnotherSet.ID(): {}}))})
	cfg.DependencySet = must(depset.NewStaticConfigDependencySet(deps))
	n.exec = must(executor.New(cfg))
	n.exec.SetEtherHold(n.etherHold)
	n.restart()
	for _, r := range n.rollups {
		setup := [][]byte{r.Call(3, 0, predeploys.DeterministicDeploymentProxyAddr, slices.Concat(make([]byte, 32), secondRouter().Bytecode.Object), 8_000_000)}
		setup = append(setup, r.Call(3, 1, intent.RouterV2, toRouter("makeProxy", wide(999), counter), 500_000))
		for _, callee := range callees {
			setup = append(setup, r.Call(3, uint64(len(setup)), intent.RouterV2, toRouter("makeProxy", wide(chainB), callee), 500_000))
		}
		require.False(t, engine.Failed(must(r.session.Execute(n.ctx, setup, false))))
	}
	n.seal()
	return n
}

func (n *node) etherHold(sequence.ChainID) error {
	if n.etherHeld.Load() {
		return errSeparate
	}
	return nil
}

var jwtSecret = [32]byte{1}

func (n *node) startRollup(id uint64) *rollup {
	r := &rollup{Chain: enginetest.NewChain(sequence.ChainID(id), len(accounts))}
	alloc, quiet := r.Genesis.Alloc, log.NewLogger(log.DiscardHandler())
	r.Genesis.BaseFee, r.Rollup.Genesis.L2Time = big.NewInt(params.GWei/100), enginetest.GenesisTime
	for at, account := range predeployed() {
		account.Balance = cmp.Or(account.Balance, common.Big0)
		alloc[at] = account
	}
	for at, code := range apps(id) {
		alloc[at] = types.Account{Code: code.Bytes(), Balance: common.Big0}
	}
	alloc[token] = types.Account{Code: contract("InteropTestTokenV2")().DeployedBytecode.Object, Balance: common.Big0}
	for _, x := range actors {
		alloc[x.Address] = types.Account{Code: secondActor().DeployedBytecode.Object, Balance: wide(funds)}
	}
	for _, w := range wallets {
		alloc[w.Addr] = types.Account{Balance: wide(3.5 * params.Ether)}
	}
	info := l1Info(0).Data() // the test's L1Block does not store it
	alloc[types.L1BlockAddr].Storage[types.L1FeeScalarsSlot] = common.BytesToHash(info[4:20])
	alloc[types.L1BlockAddr].Storage[types.OperatorFeeParamsSlot] = common.BytesToHash(info[164:176])
	r.Node = must(embedded.Start(embedded.Config{
		Chain: r.ID, Genesis: r.Genesis, Log: quiet, Cache: embedded.Cache{Database: 1, State: 1, Snapshot: 1}, HTTP: &embedded.Listen{Host: "127.0.0.1"},
		Auth: embedded.Listen{Host: "127.0.0.1"}, JWTSecret: jwtSecret,
	}))
	n.t.Cleanup(func() { require.NoError(n.t, r.Close()) })
	r.client, r.head = must(ethclient.Dial(r.HTTPEndpoint())), must(r.Engine().Head(n.ctx))
	r.watched = watched.New(r.ID, watched.Config{Engine: r.Engine(), Rollup: r.Rollup}, &watched.Env{Ctx: n.ctx, Clock: n.clock, Log: quiet})
	r.builds = r.Engine()
	r.wires = newWires(n.t, r.HTTPEndpoint(), r.AuthHTTPEndpoint())
	r.watched.Engine = must(engine.Dial(n.ctx, quiet, r.Rollup, r.wires.auth, jwtSecret, engine.Options{CallTimeout: time.Hour}))
	n.t.Cleanup(r.watched.Engine.Close)
	return r
}

func l1Info(number uint64) *types.Transaction {
	usual, be := new(types.Transaction), binary.BigEndian
	must(0, usual.UnmarshalBinary(enginetest.L1Info(number)))
	data := usual.Data()
	be.PutUint32(data[4:], l1Scalar)
	be.PutUint64(data[60:], l1BaseFee)
	be.PutUint32(data[164:], operatorScalar)
	be.PutUint64(data[168:], operatorConstant)
	return types.NewTx(&types.DepositTx{SourceHash: usual.SourceHash(), From: common.Address{0xde}, To: usual.To(), Gas: usual.Gas(), Data: data})
}

// restart keeps only the pool's file and the chains. The open slot must have no subblock.
func (n *node) restart() {
	quiet, home := testflags.Log(n.t), sequence.ChainID(chainA)
	there := n.rollups[chainB]
	client := must(gateway.Dial(n.rollups[chainA].wires.public))
	cfg := bundlepool.DefaultConfig(home, sequence.ChainID(chainB))
	cfg.Credit = credit.NewBook(n.clock.Now)
	cfg.Pooled = func(_ sequence.ChainID, sender common.Address, nonce uint64) *types.Transaction {
		return client.Mempool(n.ctx, sender)[nonce]
	}
	cfg.Known = func(txs []bundlepool.Sent) (out []bundlepool.Known) {
		for _, tx := range txs {
			l := must(n.rollups[chainA].Engine().Look(n.ctx, []engine.Sent{{Hash: tx.Hash, Sender: tx.Sender}}))
			seen := l.Transactions[0]
			out = append(out, bundlepool.Known{Nonce: seen.Nonce, Balance: seen.Balance, At: sequence.Slot(l.Time), Public: seen.Pooled})
		}
		return out
	}
	pool := &watchedPool{Pool: bundlepool.New(cfg, quiet)}
	pool.SetProtocol(protocol.V4)
	pool.SetSyncChains(cfg.Chains)
	if file := filepath.Join(n.t.TempDir(), "bundles"); n.pool != nil {
		require.NoError(n.t, errors.Join(n.pool.Save(file), pool.Load(file)))
		pool.Weed(0)
	}
	relayer := must(relay.New(operator.Key, relay.Config{}))
	n.pool, n.runner = pool, dryrun.NewRunner(n.exec, relayer, refund.Off{})
	n.leader = builder.New(builder.Config{
		Bundles: pool, Relayer: relayer, Relays: relay.DefaultPolicy(), Refunds: refund.Off{}, Fills: engine.Priority, Failsafe: func() bool { return false },
		Clock: n.clock, Log: quiet, Metrics: uncounted{}, Credit: cfg.Credit, Subsidy: n.subsidy,
	})
	traced := map[uint64]calltree.Chain{}
	for id, r := range n.rollups {
		traced[id] = calltree.Chain{Blocks: r.Engine(), Public: r.client.Client()}
	}
	trees := calltree.NewReader(traced, n.records, n.clock.Now, quiet)
	n.api = must(rpc.NewAPI(rpc.Config{Execution: trees.Execution, SlotSeconds: 1, SimulationTime: time.Hour, Credit: cfg.Credit, Now: n.clock.Now}, pool, gateway.Simulator{Core: simulating{n.runner}}, nil, nil, nil))
	n.quotes = n.quotesOf(n.leader)
	gateways := must(gateway.New(gateway.Config{
		Clients:   map[sequence.ChainID]*gateway.Client{home: client, there.ID: must(gateway.Dial(there.wires.public))},
		Sequencer: sometimesBusy{n.api, &n.busy}, GoingTip: n.quotes.GoingTip, Pool: pool, Tips: n.runner.Tips, Prices: n.runner.Prices, Subsidy: n.subsidy,
		Sets: n.exec.Sets(), Cadences: n.exec.Cadences(), FeeCap: 1, ListTime: time.Hour, Clock: n.clock, Log: quiet, Head: n.runner.Head, EtherHold: n.etherHold,
		Engines: map[sequence.ChainID]engine.Engine{home: n.rollups[chainA].watched.Engine, there.ID: there.watched.Engine},
		Rollups: map[sequence.ChainID]*oprollup.Config{home: n.rollups[chainA].Rollup, there.ID: there.Rollup}, Rules: stock.ChainConfig,
		Door:   doors.New(doors.Config{Gate: overload.New(n.clock, 1000, nil, unobserved{}), Clock: n.clock, Rate: rateLimit}),
		Behind: func() string { return map[bool]string{true: "it is behind the set"}[n.behind.Load()] },
	}))
	n.served = gateways
	n.t.Cleanup(gateways.Stop)
	server := httptest.NewServer(n.door.before(gateways))
	n.t.Cleanup(server.Close)
	n.url = server.URL + gateway.Path + home.String()
	n.gateway = must(ethclient.Dial(n.url))
	n.open()
}

type simulating struct{ *dryrun.Runner }

func (s simulating) Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return s.Run(ctx, b)
}

// open begins the slot after the heads.
func (n *node) open() {
	n.slot, n.agreed = sequence.Slot(n.rollups[chainA].head.Time+1), nil
	state := dryrun.State{Slot: n.slot, Blocks: map[sequence.ChainID]dryrun.Block{}, SyncChains: []sequence.ChainID{sequence.ChainID(chainA), sequence.ChainID(chainB)}}
	n.task = builder.Task{
		Slot: n.slot, SyncChains: state.SyncChains, Version: protocol.V4,
		Surviving: func(context.Context, common.Hash) ([]builder.Kept, error) { return nil, nil },
	}
	parents := map[sequence.ChainID]eth.BlockID{}
	for _, id := range nodeChains {
		r := n.rollups[id]
		if r.session != nil {
			require.NoError(n.t, r.session.Discard(n.ctx))
		}
		attrs := r.Attributes(r.head)
		attrs.PrevRandao[1] = n.reorgs
		attrs.Transactions[0] = must(l1Info(r.head.Number).MarshalBinary())
		r.session, parents[r.ID] = must(r.builds.Open(n.ctx, r.head.ID(), attrs)), r.head.ID()
		if !r.watched.Aside() { // as in slots.Env.Beside
			state.Blocks[r.ID] = dryrun.Block{Chain: r.watched, Parent: r.head.ID(), Attributes: attrs, Share: 50}
		}
		n.task.Blocks = append(n.task.Blocks, &builder.Block{Chain: r.ID, Session: timed{r.session, n.clock, n.megagas}, Synchronous: id != single})
	}
	n.task.Check = executor.Leading{Slot: n.exec.Begin(n.slot, parents)}
	n.pool.Advance(n.slot)
	n.runner.Opened(state)
}

// buildOn gives the leader other engines for chains A and B. The open slot must be empty.
func (n *node) buildOn(engineOf func(*rollup) engine.Engine) {
	for _, id := range []uint64{chainA, chainB} {
		n.rollups[id].builds = engineOf(n.rollups[id])
	}
	n.open()
}

// subblock has one agreed on, with the product's times for an operator that is alone.
func (n *node) subblock() *builder.Order {
	now := n.clock.Now()
	n.task.Times = builder.Times{Fill: now.Add(700 * time.Millisecond), Cut: now.Add(900 * time.Millisecond), Rest: 50 * time.Millisecond, MinFill: 50 * time.Millisecond}
	order := must(n.leader.Build(n.ctx, n.task))
	sub := &sequence.Subblock{Slot: n.slot, Index: uint64(len(n.agreed)), Steps: order.Steps}
	n.agreed, n.task.Earlier = append(n.agreed, sub), append(n.task.Earlier, order.Steps...)
	agreed := builder.Agreed{
		Subblock: sub, Order: order, Results: order.Results, Bundles: n.pool, Credit: n.leader.Credit, Log: n.leader.Log,
		Subsidy: n.subsidy, Sessions: map[sequence.ChainID]engine.Session{},
	}
	for _, step := range order.Results {
		step[0].RollupFee = nil // as at a voter
	}
	for _, r := range n.rollups {
		agreed.Sessions[r.ID] = r.session
		require.NoError(n.t, r.session.Publish(n.ctx, must(r.session.Result(n.ctx)).Transactions))
	}
	agreed.Report()
	n.runner.Agreed(sub)
	return order
}

func (n *node) seal() {
	for _, r := range n.rollups {
		n.records[r.head.Hash] = &ledger.Record{Subblocks: n.agreed}
		hash := must(r.session.Seal(n.ctx)).ExecutionPayload.BlockHash
		require.NoError(n.t, r.builds.Insert(n.ctx, hash))
		require.NoError(n.t, r.builds.SetHead(n.ctx, hash, common.Hash{}, common.Hash{}))
		r.head, r.session = must(r.Engine().Head(n.ctx)), nil
		require.NoError(n.t, r.Backend().TxPool().Sync())
	}
	n.pool.Weed(n.slot)
	n.clock.AdvanceTime(100 * time.Millisecond)
	n.open()
}

func (n *node) block() *builder.Order {
	defer n.seal()
	return n.subblock()
}

// reorg replaces all blocks after a number by an empty one.
func (n *node) reorg(number uint64) {
	n.reorgs++
	for _, r := range n.rollups {
		r.head = must(r.Engine().Block(n.ctx, number))
	}
	n.open()
	for _, r := range n.rollups {
		n.pool.Replaced(r.ID, number+1)
	}
	n.seal()
}

// order is what a wallet signs.
type order struct {
	from      enginetest.Account
	to        common.Address
	nonce     uint64
	gas, work uint64
	tip       *big.Int
	value     *big.Int
	insists   bool
}

func (o order) call() ethereum.CallMsg {
	call := ethereum.CallMsg{From: o.from.Addr, To: &o.to, Value: o.value}
	if o.work > 0 {
		call.Data = common.BigToHash(wide(o.work)).Bytes()
	}
	if o.insists {
		call.AccessList = types.AccessList{{Address: synccall.Want, StorageKeys: []common.Hash{}}}
	}
	return call
}

func (o order) signed(chain uint64) *types.Transaction {
	call := o.call()
	return types.MustSignNewTx(o.from.Key, types.LatestSignerForChainID(wide(chain)), &types.DynamicFeeTx{
		Nonce: o.nonce, To: call.To, Value: call.Value, Data: call.Data, AccessList: call.AccessList,
		Gas: o.gas, GasTipCap: o.tip, GasFeeCap: new(big.Int).Add(fees.For(2, o.tip), wide(params.GWei/50)),
	})
}

// rpcOf is where the users of a chain go.
func (n *node) rpcOf(chain uint64) *ethclient.Client {
	if chain == chainA {
		return n.gateway
	}
	return n.rollups[chain].client
}

func (n *node) send(tx *types.Transaction) error {
	chain := tx.ChainId().Uint64()
	defer func() { require.NoError(n.t, n.rollups[chain].Backend().TxPool().Sync()) }()
	return n.rpcOf(chain).SendTransaction(n.ctx, tx)
}

// receipt is nil for one that waits or was dropped.
func (n *node) receipt(tx *types.Transaction) *types.Receipt {
	r, _ := n.rpcOf(tx.ChainId().Uint64()).TransactionReceipt(n.ctx, tx.Hash())
	return r
}
