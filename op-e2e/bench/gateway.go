package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// Of the wallets, every twentieth swaps on the other chain, and every fifth writes there.
const swapperEvery, writerEvery = 20, 5

// Each write and each remote swap brings the sink about a unit of the base token. That shows a remote call that has reverted,
// whose transaction succeeds.
const unit = 1e9

var sink = recipient(-1)

// misledWriteRate is of remote writes whose sketches are all false.
const misledWriteRate Figure = "misledWritesPerSecond"

// remoteWriteLate is the ninth decile of the milliseconds from a block's timestamp until it is the head, under remote writes.
const remoteWriteLate Figure = "remoteWritesLateP90"

// By these names Config.Rows selects only some loads, also for the previous release.
const (
	plainRows    = "plain loads" // after the name of a system
	writeRows    = "remote writes"
	setWriteRows = "remote writes in a set"
)

// loads says which of the scenario's loads a run has.
type loads int

const (
	allLoads loads = iota
	onlyPlain
	onlyWrites
	onlyRemoteWrites
)

// gateway measures chains that have opted in to remote calls, and stock under the same load.
func (c *Config) gateway(ctx context.Context, r *Report) {
	selected := func(rows string) bool { return c.Rows != nil && c.Rows.MatchString(rows) }
	shared := slices.Concat(c.sharedOn(devnet.Process), c.sharedOn(c.unpatched()))
	plain := slices.DeleteFunc(slices.Clone(shared), func(p programs) bool { return !selected(p.name() + ", " + plainRows) })
	if len(plain) == 0 && !selected(writeRows) && !selected(setWriteRows) {
		shared = []programs{c.sharedOn(devnet.Process)[0], c.sharedOn(c.unpatched())[0]}
		c.gatewayLoads(ctx, r, append(shared, c.stockOn(c.unpatched())), allLoads)
		c.writesInASet(ctx, r, shared)
		return
	}
	c.gatewayLoads(ctx, r, plain, onlyPlain)
	if selected(writeRows) {
		c.gatewayLoads(ctx, r, shared, onlyWrites)
	}
	if selected(setWriteRows) {
		c.writesInASet(ctx, r, shared)
	}
}

func (c *Config) gatewayLoads(ctx context.Context, r *Report, systems []programs, which loads) {
	for round := range cmp.Or(c.Rounds, c.pick(1, headlineRounds)) {
		for _, p := range systems {
			p.gateway = p.sequencer != Stock
			c.onLargeState(ctx, r, fmt.Sprintf("%s, gateway, round %d", p.name(), round+1), p.engines, func(ctx context.Context, state largeState) error {
				return c.deploy(ctx, p, state.dir, func(s *system) error { return c.runLoads(ctx, r, s, state, which) })
			})
		}
	}
}

// writesInASet gives each operator one core, as the scenario set does. Wallets send to one of them.
func (c *Config) writesInASet(ctx context.Context, r *Report, systems []programs) {
	for range cmp.Or(c.Rounds, 1) {
		for _, p := range systems {
			p.gateway = true
			for _, operators := range []int{setSize, 1} {
				c.onOwnCores(ctx, r, backlogRow{p, operators}, 1, func(ctx context.Context, d *deployment, state largeState) error {
					d.moveApart()
					return c.runLoads(ctx, r, d.system, state, onlyRemoteWrites)
				})
			}
		}
	}
}

func (c *Config) runLoads(ctx context.Context, r *Report, s *system, state largeState, which loads) error {
	g := &gatewayRun{system: s, state: state, wallets: newSenders(wallets), seconds: c.windowSeconds(), got: figures{}, loads: which}
	err := g.plainLoads(ctx)
	if err == nil && s.shared != "" && which != onlyPlain {
		err = g.remoteLoads(ctx)
	}
	r.add(s.name, g.got)
	fmt.Fprintf(c.Out, "  %v\n", g.got)
	return err
}

// gatewayRun is the scenario on one system.
type gatewayRun struct {
	*system
	state   largeState
	wallets []*sender
	seconds int // of each window
	loads   loads
	got     figures
}

// walletLoad has wallets send one request for each transaction, and wait for its block.
type walletLoad struct {
	rate      Figure
	cpu, late Figure // may be empty
	senders   []*sender
	work      workload
	direct    bool    // to the clients, past the gateway
	estimated bool    // each comes after eth_estimateGas
	paying    float64 // the share of its transactions that pay the sink
	remote    float64 // the share that call the other chain
}

func (g *gatewayRun) plainLoads(ctx context.Context) error {
	work := func(seed uint64) workload { return realWorkload(g.state.market, g.state.holders, seed) }
	if g.loads == onlyWrites || g.loads == onlyRemoteWrites {
		return g.once(ctx, g.wallets, work(0))
	}
	if err := g.read(ctx, coldCallRate, directColdCallRate, coldCalls()); err != nil { // first, as the loads pay random holders
		return err
	}
	if err := g.once(ctx, g.wallets, work(0)); err != nil { // or the first load alone would meet cold caches
		return err
	}
	err := g.measure(ctx,
		walletLoad{rate: GatewayRate, cpu: GatewayCPU, senders: g.wallets, work: work(1)},
		walletLoad{rate: EstimatedRate, senders: g.wallets, work: work(2), estimated: true})
	if err != nil {
		return err
	}
	calls, err := g.workloadCalls()
	if err != nil {
		return err
	}
	if err := g.read(ctx, CallRate, DirectCallRate, calls); err != nil || g.shared == "" {
		return err
	}
	return g.measure(ctx, walletLoad{rate: DirectRate, cpu: DirectCPU, senders: g.wallets, work: work(3), direct: true})
}

func (g *gatewayRun) remoteLoads(ctx context.Context) error {
	var writers []*sender
	for i := 0; i < wallets; i += writerEvery {
		writers = append(writers, g.wallets[i])
	}
	there := func(w workload) workload {
		return func(home uint64, by common.Address, i int) devnet.Tx {
			return devnet.There(home, w(g.chains[0]+g.chains[1]-home, by, i))
		}
	}
	m, plain := g.state.market, realWorkload(g.state.market, g.state.holders, 4)
	approve := func(chain uint64, _ common.Address, _ int) devnet.Tx {
		return m.Approve(chain, m.Quote, math.MaxBig256)
	}
	write := func(chain uint64, _ common.Address, _ int) devnet.Tx {
		return devnet.MintToken(chain, 0, m.Base, sink, big.NewInt(unit))
	}
	swap := func(chain uint64, _ common.Address, _ int) devnet.Tx { return m.Buy(chain, big.NewInt(unit), sink) }
	mix := func(chain uint64, by common.Address, i int) devnet.Tx {
		if i%swapperEvery == 0 {
			return there(swap)(chain, by, i)
		}
		return plain(chain, by, i)
	}
	for some := range slices.Chunk(writers, 100) {
		if err := g.once(ctx, some, there(approve)); err != nil {
			return fmt.Errorf("approvals: %w", err)
		}
	}
	if err := g.once(ctx, writers[:1], deployMisleader); err != nil {
		return fmt.Errorf("deploying the contract with false sketches: %w", err)
	}
	misled := func(home uint64, by common.Address, i int) devnet.Tx {
		return misleading(home, write(g.chains[0]+g.chains[1]-home, by, i))
	}
	remote := walletLoad{rate: RemoteWriteRate, late: remoteWriteLate, senders: writers, work: there(write), paying: 1, remote: 1}
	if g.loads == onlyRemoteWrites {
		return g.measure(ctx, remote)
	}
	if g.loads == allLoads {
		if err := g.measure(ctx, walletLoad{rate: RemoteMixRate, senders: g.wallets, work: mix, paying: 1.0 / swapperEvery, remote: 1.0 / swapperEvery}); err != nil {
			return err
		}
	}
	return g.measure(ctx,
		walletLoad{rate: LocalWriteRate, senders: g.wallets, work: write, paying: 1},
		remote,
		walletLoad{rate: misledWriteRate, senders: writers, work: misled, paying: 1, remote: 1})
}

// signFor signs all that a load can send in some blocks.
func (g *gatewayRun) signFor(ctx context.Context, l walletLoad, blocks int) (load, error) {
	if err := g.renumber(ctx, l.senders); err != nil {
		return nil, err
	}
	return signLoad(l.senders, g.chains, blocks*len(l.senders), l.work)
}

// once has each sender make one transaction on each chain.
func (g *gatewayRun) once(ctx context.Context, senders []*sender, work workload) error {
	l := walletLoad{senders: senders, work: work}
	txs, err := g.signFor(ctx, l, 1)
	if err == nil {
		_, err = g.transact(ctx, ctx, l, txs, func() {})
	}
	return err
}

func (g *gatewayRun) measure(ctx context.Context, loads ...walletLoad) error {
	for _, l := range loads {
		txs, unsigned := g.signFor(ctx, l, warmUp+g.secondsOf(l)+3)
		had, unread := g.sunk(ctx)
		if err := cmp.Or(unsigned, unread); err != nil {
			return err
		}
		w, sent, err := g.steadyWindow(ctx, l, txs)
		has, unread := g.sunk(ctx)
		if err := cmp.Or(err, unread); err != nil {
			return err
		}
		if paid, owed := has-had, l.paying*float64(sent); paid < 0.99*owed {
			return fmt.Errorf("%s: only %.0f of %.0f calls have had their effect", l.rate, paid, owed)
		}
		g.got[l.rate] = w.rate / (1 + 3*l.remote) // a remote call has three carriers
		if l.cpu != "" {
			g.got[l.cpu] = w.cpuPer(w.txs)
		}
		if l.late != "" {
			slices.Sort(w.late)
			g.got[l.late] = float64(w.late[len(w.late)*9/10].Milliseconds())
		}
	}
	return nil
}

// secondsOf is the length of a load's window. Remote writers wait for several blocks, so they come in waves, and a window has to
// span some of those.
func (g *gatewayRun) secondsOf(l walletLoad) int {
	if l.remote == 1 {
		return 3 * g.seconds
	}
	return g.seconds
}

// steadyWindow measures once every sender has sent. Until then a gateway admits more than the blocks take, and the window would
// have that work without its transactions.
func (g *gatewayRun) steadyWindow(ctx context.Context, l walletLoad, txs load) (_ *window, sent int, _ error) {
	lasting, end := context.WithCancel(ctx)
	defer end()
	var firstRound sync.WaitGroup
	firstRound.Add(len(txs))
	var sending errgroup.Group
	sending.Go(func() (err error) {
		sent, err = g.transact(ctx, lasting, l, txs, firstRound.Done)
		return err
	})
	firstRound.Wait()
	w, err := g.under(ctx, string(l.rate), g.secondsOf(l), nil)
	end()
	unsent := sending.Wait()
	return w, sent, cmp.Or(unsent, err)
}

// sunk returns the sink's units on both chains.
func (g *gatewayRun) sunk(ctx context.Context) (float64, error) {
	first, err1 := g.balance(ctx, g.chains[0], g.state.market.Base, sink)
	second, err2 := g.balance(ctx, g.chains[1], g.state.market.Base, sink)
	return float64(first+second) / unit, cmp.Or(err1, err2)
}

// dial connects to where a chain's users go, or to its client.
func (g *gatewayRun) dial(chain uint64, direct bool) (*ethclient.Client, error) {
	url := fmt.Sprint(g.shared, gateway.Path, chain)
	if direct || g.shared == "" {
		url = strings.Replace(g.ws[chain], "ws", "http", 1)
	}
	conn, err := ethrpc.Dial(url)
	return ethclient.NewClient(conn), err
}

// transact sends until the window ends. It returns how many were sent, when all are in blocks. It calls roundSent once for each
// chain, when all senders have sent there, or none will.
func (g *gatewayRun) transact(ctx, window context.Context, l walletLoad, txs load, roundSent func()) (int, error) {
	var total atomic.Int64
	var group errgroup.Group
	for chain, list := range txs {
		group.Go(func() error {
			roundSent := sync.OnceFunc(roundSent)
			defer roundSent()
			conn, err := g.dial(chain, l.direct)
			if err != nil {
				return err
			}
			requests, sending := errgroup.WithContext(ctx)
			requests.SetLimit(sendersAtOnce)
			sent := 0
			for ; sent < len(list) && cmp.Or(window.Err(), sending.Err()) == nil; sent++ {
				if last := sent - len(l.senders); last >= 0 {
					roundSent()
					_, _ = g.heads.await(sending, list[last].Hash()) // an error comes again below
				}
				tx, from := list[sent], l.senders[sent%len(l.senders)].Address
				requests.Go(func() error { return l.send(sending, conn, from, tx) })
			}
			total.Add(int64(sent))
			err = requests.Wait()
			for i := max(0, sent-len(l.senders)); i < sent && err == nil; i++ {
				_, err = g.heads.await(ctx, list[i].Hash())
			}
			return err
		})
	}
	err := group.Wait()
	return int(total.Load()), err
}

func callOf(from common.Address, tx *types.Transaction) ethereum.CallMsg {
	return ethereum.CallMsg{From: from, To: tx.To(), Value: tx.Value(), Data: tx.Data()}
}

func (l walletLoad) send(ctx context.Context, conn *ethclient.Client, from common.Address, tx *types.Transaction) error {
	if l.estimated {
		if _, err := conn.EstimateGas(ctx, callOf(from, tx)); err != nil {
			return err
		}
	}
	return conn.SendTransaction(ctx, tx)
}
