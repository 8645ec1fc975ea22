package synccall_test

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/quotes"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// away has opted in, and has no block in any slot.
const away = 999

func gwei(n uint64) *big.Int { return wide(n * params.GWei) }

// sometimesBusy is a sequencer whose simulations can be used up.
type sometimesBusy struct {
	*rpc.API
	busy *atomic.Bool
}

func (s sometimesBusy) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	if q.Sent && s.busy.Load() {
		return nil, errors.New("too many simulations")
	}
	return s.API.Query(ctx, q)
}

func (n *node) quotesOf(leader *builder.Builder) *quotes.Board {
	chains := []sequence.ChainID{sequence.ChainID(chainA), sequence.ChainID(chainB)}
	return &quotes.Board{Chains: chains, OwnTip: leader.GoingTip, Subsidy: n.subsidy, Slot: n.pool.Slot, Now: n.clock.Now}
}

// market is a node whose leaders take turns. They share the pool and the agreed subblocks. With several, the gateway goes by their
// quotes, as a follower's does.
type market struct {
	*node
	leaders []*builder.Builder
	turns   int
	longest time.Duration // of a turn
	app     common.Address
	light   *fees.Measure // of one remote write

	junk      func() // is sent before each turn
	strangers int    // how many accounts they have taken
	sent      uint64 // makes their transactions differ
	trouble   trouble
	budget    float64 // the level that lowBudget holds
	coldAbove uint64  // gas of a run on chain B that meets cold state; 0: none does
	slowReads bool    // of the strangers' accounts, so that a few stand for a full pool

	batchTime time.Duration // that a batch on chain A takes, beside its gas
	// Calls by the leaders. A whole batch has had a result for each transaction.
	probes, batches, wholeBatches atomic.Int64
	batchesTook                   atomic.Int64 // nanoseconds, for their gas
}

// trouble is something that no stranger has caused.
type trouble string

const (
	calm        trouble = ""
	absentChain trouble = "an absent chain"
	fullBlocks  trouble = "full blocks"
	lowBudget   trouble = "a low budget"
	coldState   trouble = "cold state"
	busyGateway trouble = "a busy gateway"
)

// firstStranger divides the accounts of wallets.
const firstStranger = 60

func newMarket(t *testing.T, leaders int) *market {
	m := &market{node: newNode(t, 1), junk: func() {}}
	m.leaders = append(m.leaders, m.leader)
	for range leaders - 1 {
		cfg := m.leader.Config
		cfg.Credit = credit.NewBook(m.clock.Now)
		m.leaders = append(m.leaders, builder.New(cfg))
	}
	m.app = m.install(chainA, steered())
	m.seal()
	m.light = must(m.runner.Query(m.ctx, synccall.Query{Chain: chainA, Sent: true, Call: engine.Call{From: wallets[0].Addr, To: counts, Gas: 200_000}})).Needs
	return m
}

// onlyGet lets a voter read the pool, which the leader has told everything.
type onlyGet struct{ builder.Outcomes }

func (onlyGet) Agreed([]*sequence.Subblock, map[common.Hash]bundlepool.Ran) []common.Hash { return nil }

// turn has the next leader build a block.
func (m *market) turn() {
	m.junk()
	m.task.SyncChains = append(slices.Clone(m.task.SyncChains), away)
	sessions := map[sequence.ChainID]engine.Session{}
	for _, b := range m.task.Blocks {
		called := uint64(b.Chain) == chainB
		sessions[b.Chain] = b.Session
		b.Session = troubled{timed{m.rollups[uint64(b.Chain)].session, m.clock, m.megagas}, m, called}
		b.NoTxPool = called && m.trouble == absentChain
	}
	m.leader = m.leaders[m.turns%len(m.leaders)]
	m.turns++
	began := m.clock.Now()
	order := m.subblock()
	for _, voter := range m.leaders {
		if voter != m.leader {
			ran := func() map[common.Hash]bundlepool.Ran { return nil }
			(&builder.Agreed{Sessions: sessions, Subblock: m.agreed[len(m.agreed)-1], Results: order.Results, Bundles: onlyGet{m.pool}, Credit: voter.Credit, Ran: ran}).Report()
		}
	}
	m.seal()
	m.longest = max(m.longest, m.clock.Since(began))
	if len(m.leaders) > 1 {
		for i, leader := range m.leaders {
			require.NoError(m.t, m.quotes.Take(common.Address{byte(i)}, m.quotesOf(leader).Own()))
		}
	}
	if m.trouble == lowBudget {
		m.subsidy.SetFilled(m.slot, sequence.ChainID(chainA), m.budget)
	}
	m.served.MeasureWaiting()
}

func (m *market) pass(turns int) {
	for range turns {
		m.turn()
	}
}

// within says whether a transaction gets a receipt in so many turns.
func (m *market) within(turns int, tx *types.Transaction) bool {
	for ; turns > 0 && m.receipt(tx) == nil; turns-- {
		m.turn()
	}
	return m.receipt(tx) != nil
}

// patience is how many turns a user may wait who outbids everybody that pays.
func (m *market) patience() int {
	if m.megagas < 40 {
		return 8
	}
	return 3
}

// suffer begins a trouble, and ends the last.
func (m *market) suffer(t trouble) {
	m.trouble = t
	m.busy.Store(t == busyGateway)
	level := 1.0
	if t == lowBudget {
		level = m.budget
	}
	m.subsidy.SetFilled(m.slot, sequence.ChainID(chainA), level)
}

// troubled is a session under the market's conditions.
type troubled struct {
	timed
	m      *market
	called bool // it is chain B's
}

func (s troubled) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	s.m.probes.Add(1)
	run, err := s.timed.Probe(ctx, call)
	tooHeavy := s.m.coldAbove > 0 && run.GasUsed > s.m.coldAbove
	if s.called && (tooHeavy || s.m.trouble == coldState) {
		run.Err = engine.ErrCold
	}
	return run, err
}

func (s troubled) IncludeAll(ctx context.Context, b atonce.Batch) (atonce.Outcome[engine.TxResult], error) {
	ran, err := s.timed.IncludeAll(ctx, b)
	s.m.batches.Add(1)
	s.m.batchesTook.Add(int64(gasOf(b, ran) * 1000 / s.megagas))
	if len(ran.Results) == len(b.Txs) {
		s.m.wholeBatches.Add(1)
	}
	tooHeavy := s.m.coldAbove > 0 && gasOf(b, ran) > s.m.coldAbove
	if !s.called {
		s.clock.AdvanceTime(s.m.batchTime)
	} else if tooHeavy || s.m.trouble == coldState {
		ran.Results = nil
	}
	return ran, err
}

func (s troubled) Account(ctx context.Context, at common.Address) (engine.Account, error) {
	if s.m.slowReads && slices.ContainsFunc(wallets[firstStranger:], func(w enginetest.Account) bool { return w.Addr == at }) {
		s.clock.AdvanceTime(50 * time.Millisecond)
	}
	return s.timed.Account(ctx, at)
}

func (s troubled) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	room, err := s.timed.Market(ctx, opts)
	if err == nil && s.called && s.m.trouble == fullBlocks {
		room.Gas = 1_000_000
	}
	return room, err
}

// does makes a call at the head of the open block, where no gateway sees it.
func (m *market) does(chain uint64, to common.Address, data []byte) {
	r := m.rollups[chain]
	require.False(m.t, engine.Failed(must(r.session.Execute(m.ctx, [][]byte{r.Call(3, m.nonceOf(chain, r.Accounts[3]), to, data, 2_000_000)}, false))))
}

func (m *market) nonceOf(chain uint64, a enginetest.Account) uint64 {
	return must(m.rollups[chain].session.Account(m.ctx, a.Addr)).Nonce
}

func (m *market) install(chain uint64, p *program.Program) common.Address {
	creation, factory := program.New().ReturnViaCodeCopy(p.Bytes()).Bytes(), predeploys.DeterministicDeploymentProxyAddr
	m.does(chain, factory, slices.Concat(make([]byte, 32), creation))
	return crypto.CreateAddress2(factory, common.Hash{}, crypto.Keccak256(creation))
}

// around sends a transaction past the gateway, for some more slots. The measure is another gateway's, or nil.
func (m *market) around(chain uint64, o order, measure *fees.Measure, slots sequence.Slot) *types.Transaction {
	tx := o.signed(chain)
	b := bundlepool.WalletTxBundle(sequence.ChainID(chain), must(tx.MarshalBinary()), m.slot+slots)
	must(m.pool.AddMeasured(b, measure))
	return tx
}

// either runs one piece of code if the top of the stack is not zero, and else another.
func either(p *program.Program, then, otherwise func(*program.Program)) *program.Program {
	const at = 150
	otherwise(p.Push(at).Op(vm.JUMPI))
	then(p.Op(vm.STOP).Append(make([]byte, at-p.Size())).Op(vm.JUMPDEST))
	return p
}

// steered is an app whose calls a stranger can change. With input it stores that. Without, it calls its sender's target, catches a
// failure, and logs whether the call has worked. If so, the sender's next transaction has its second target.
func steered() *program.Program {
	return either(program.New().Op(vm.CALLDATASIZE), func(p *program.Program) {
		p.Push(32).Op(vm.CALLDATALOAD, vm.PUSH0, vm.CALLDATALOAD, vm.SSTORE)
		p.Push(64).Op(vm.CALLDATALOAD, vm.PUSH0, vm.CALLDATALOAD, vm.NOT, vm.SSTORE)
	}, func(p *program.Program) {
		p.Op(vm.CALLER, vm.SLOAD).Push(160).Op(vm.SHR, vm.PUSH0, vm.MSTORE)
		p.Op(vm.PUSH0, vm.PUSH0).Push(32).Op(vm.PUSH0, vm.PUSH0, vm.CALLER, vm.SLOAD, vm.GAS, vm.CALL)
		p.Op(vm.DUP1, vm.PUSH0, vm.PUSH0, vm.LOG1)
		p.Op(vm.CALLER, vm.NOT, vm.SLOAD, vm.MUL, vm.CALLER, vm.SLOAD, vm.XOR, vm.CALLER, vm.SSTORE)
	})
}

// Targets of the steered app: an address, below the input that it gets.
var (
	localCall   = enginetest.Echo.Big()
	onLostChain = intent.ProxyOfV2(away, counter).Big()
	oneWrite    = intent.ProxyOfV2(chainB, counter).Big()
)

func burning(gas uint64) *big.Int {
	return new(big.Int).Or(new(big.Int).Lsh(wide(gas), 160), intent.ProxyOfV2(chainB, burner).Big())
}

// steer sets a sender's targets. second may be nil.
func (m *market) steer(sender enginetest.Account, first, second *big.Int) {
	change := new(big.Int).Xor(first, cmp.Or(second, first))
	m.does(chainA, m.app, slices.Concat(common.LeftPadBytes(sender.Addr[:], 32), common.BigToHash(first).Bytes(), common.BigToHash(change).Bytes()))
}

// ranAlone says whether a transaction to the steered app has a receipt, although its call has not worked.
func (m *market) ranAlone(tx *types.Transaction) bool {
	r := m.receipt(tx)
	return r != nil && (r.Status != types.ReceiptStatusSuccessful || r.Logs[len(r.Logs)-1].Topics[0] == common.Hash{})
}
