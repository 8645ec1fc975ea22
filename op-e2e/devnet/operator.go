package devnet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/sources"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// Operator is one operator of a devnet: an op-node, and an execution client per chain. It runs in
// this process, or in one of its own (Config.Separate). Its addresses stay the same when
// it is stopped and started again. Safe for concurrent use.
type Operator struct {
	index   int
	address common.Address
	chains  []uint64
	log     log.Logger

	life       sync.Mutex     // held while it is started and stopped
	local      *localOperator // nil: in a process of its own
	plan       *operatorPlan
	command    []string                    // of its process
	commandNow func(operator int) []string // may be nil

	child atomic.Pointer[Child] // nil also while it is being ended, so that its end is no surprise
	ports atomic.Pointer[operatorPorts]
}

// operatorPorts are where it listens, as far as is known.
type operatorPorts struct {
	node, rpc, status, streams int
	engines                    map[uint64]int
}

// Index is its place among the devnet's operators, from 0.
func (o *Operator) Index() int { return o.index }

// Address is that of the key it signs subblocks with.
func (o *Operator) Address() common.Address { return o.address }

// Dir is where its data is.
func (o *Operator) Dir() string { return o.plan.Dir }

// SequencerDir is where its shared sequencer's data are, LedgerDir where its ledger is, for
// those who use them when the operator is stopped.
func (o *Operator) SequencerDir() string { return filepath.Join(o.plan.Dir, sequencerDir) }
func (o *Operator) LedgerDir() string    { return filepath.Join(o.SequencerDir(), "ledger") }

// OperatorsFile is the genesis file of the set; empty if this operator is alone.
func (o *Operator) OperatorsFile() string { return o.plan.Operators }

// DenyListDir is where its op-supernode keeps which blocks of a chain it has invalidated, for
// those who read it when the operator is stopped.
func (o *Operator) DenyListDir(chain uint64) string {
	return filepath.Join(o.plan.Dir, "node", strconv.FormatUint(chain, 10), "denylist")
}

// NodeURL serves the super roots; NodeRPC is a chain's op-node.
func (o *Operator) NodeURL() string { return localURL(o.where().node) }
func (o *Operator) NodeRPC(chain uint64) string {
	return o.NodeURL() + "/" + strconv.FormatUint(chain, 10)
}

// SharedSequencerURL serves sharedseq.
func (o *Operator) SharedSequencerURL() string { return localURL(o.where().rpc) }

// StatusPageURL is its status page, empty if it serves none.
func (o *Operator) StatusPageURL() string {
	if p := o.where().status; o.plan.StatusPage && p != 0 {
		return localURL(p)
	}
	return ""
}

// SubblocksURL is the Subblocks stream of a chain, empty if there is none.
func (o *Operator) SubblocksURL(chain uint64) string {
	if p := o.where().streams; o.plan.Streams && p != 0 {
		return fmt.Sprintf("ws://127.0.0.1:%d/%d", p, chain)
	}
	return ""
}

// EngineRPC and EngineWS are a chain's public RPC.
func (o *Operator) EngineRPC(chain uint64) string { return localURL(o.where().engines[chain]) }
func (o *Operator) EngineWS(chain uint64) string {
	return "ws://127.0.0.1:" + strconv.Itoa(o.where().engines[chain])
}

func localURL(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }

func (o *Operator) where() *operatorPorts { return o.ports.Load() }

// note keeps where it listens.
func (o *Operator) note() {
	o.ports.Store(&operatorPorts{node: o.plan.Node, rpc: o.plan.RPC, status: o.plan.Status, streams: o.plan.Subblocks, engines: maps.Clone(o.plan.Engine)})
}

// EngineProcess is a chain's execution client, nil if it is embedded or the operator is in
// a process of its own.
func (o *Operator) EngineProcess(chain uint64) *Geth {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local == nil {
		return nil
	}
	g, _ := o.local.engines[chain].(*Geth)
	return g
}

// Service is its op-node, nil unless it runs in this process.
func (o *Operator) Service() *service.Service {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local == nil {
		return nil
	}
	return o.local.node
}

// Client is one of a chain's public RPC. It needs no closing. If there is no such chain, its calls say so.
func (o *Operator) Client(chain uint64) *ethclient.Client {
	known := gethrpc.WithHTTPAuth(func(http.Header) error { return o.has(chain) })
	return ethclient.NewClient(must.Get(gethrpc.DialOptions(context.Background(), o.EngineRPC(chain), known)))
}

func (o *Operator) has(chain uint64) error {
	if _, ok := o.where().engines[chain]; !ok {
		return fmt.Errorf("no chain %d", chain)
	}
	return nil
}

// Eth is Client, with an error if there is no such chain.
func (o *Operator) Eth(chain uint64) (*ethclient.Client, error) { return o.Client(chain), o.has(chain) }

// Rollup is a client of a chain's op-node. It needs no closing.
func (o *Operator) Rollup(chain uint64) *sources.RollupClient {
	return rollupClient(o.NodeRPC(chain))
}

// SuperNode is a client of the super root RPC. It needs no closing.
func (o *Operator) SuperNode() *sources.SuperNodeClient {
	return sources.NewSuperNodeClient(client.NewBaseRPCClient(overHTTP(o.NodeURL())))
}

// RPC is a client of sharedseq. It needs no closing.
func (o *Operator) RPC() *rpc.Client {
	return rpc.NewClient(overHTTP(o.SharedSequencerURL()), rpc.DefaultPoll)
}

// Sequencer is RPC, as a BundleTarget has it.
func (o *Operator) Sequencer(context.Context) (*rpc.Client, error) { return o.RPC(), nil }

// Status is that of its shared sequencer.
func (o *Operator) Status(ctx context.Context) (*rpc.Status, error) {
	return o.RPC().Status(ctx)
}

// Header is a block of one of its chains, the head without a number.
func (o *Operator) Header(ctx context.Context, chain uint64, number *big.Int) (*types.Header, error) {
	return o.Client(chain).HeaderByNumber(ctx, number)
}

// Start runs the operator and returns when it answers.
func (o *Operator) Start(ctx context.Context) error {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local == nil {
		return o.wrap(o.startChild(ctx))
	}
	if o.local.engines != nil {
		return o.wrap(errors.New("it runs already"))
	}
	err := o.local.startEngines(ctx)
	o.note()
	if err == nil {
		err = o.startNode(ctx)
	}
	if err != nil {
		return o.wrap(errors.Join(err, o.local.stop(context.WithoutCancel(ctx))))
	}
	return nil
}

func (o *Operator) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("operator %d: %w", o.index, err)
}

// startEngines is the first half of Start, startNodeOnly the second.
func (o *Operator) startEngines(ctx context.Context) error {
	o.life.Lock()
	defer o.life.Unlock()
	defer o.note()
	return o.local.startEngines(ctx)
}

// StartNode runs the op-node of an operator in this process, whose engines run.
func (o *Operator) StartNode(ctx context.Context) error {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local == nil || o.local.engines == nil {
		return o.wrap(errors.New("its engines do not run in this process"))
	}
	return o.startNode(ctx)
}

func (o *Operator) startNode(ctx context.Context) error {
	if err := o.local.startNode(ctx); err != nil {
		return err
	}
	o.note()
	return o.await(ctx)
}

// StopNode stops the op-node of an operator in this process cleanly; its engines go on.
func (o *Operator) StopNode(ctx context.Context) error {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local == nil {
		return o.wrap(errors.New("its op-node does not run in this process"))
	}
	return o.local.stopNode(ctx)
}

// Stop stops it cleanly.
func (o *Operator) Stop(ctx context.Context) error {
	o.life.Lock()
	defer o.life.Unlock()
	if o.local != nil {
		return o.wrap(o.local.stop(ctx))
	}
	if p := o.child.Swap(nil); p != nil {
		return p.Stop(ctx)
	}
	return nil
}

// Kill ends its process at once (SIGKILL), engines and all.
func (o *Operator) Kill() error {
	o.life.Lock()
	defer o.life.Unlock()
	p := o.child.Swap(nil)
	if p == nil {
		return o.wrap(errors.New("it is not a process that runs"))
	}
	p.Kill()
	return nil
}

// Signal sends its process a signal, SIGSTOP and SIGCONT for instance. Engines that are
// processes do not get it.
func (o *Operator) Signal(sig syscall.Signal) error {
	p := o.child.Load()
	if p == nil {
		return o.wrap(errors.New("it is not a process that runs"))
	}
	return o.wrap(p.Signal(sig))
}

// Running says whether it runs: the op-node, or the process.
func (o *Operator) Running() bool {
	if o.local != nil {
		return o.Service() != nil
	}
	return o.child.Load() != nil
}

// PID is its process's id, 0 if it has none of its own or does not run.
func (o *Operator) PID() int {
	if p := o.child.Load(); p != nil {
		return p.PID()
	}
	return 0
}

// startChild runs the operator's process until it answers.
func (o *Operator) startChild(ctx context.Context) error {
	if o.Running() {
		return errors.New("it runs already")
	}
	if err := o.plan.write(); err != nil {
		return err
	}
	o.note()
	command := o.command
	if o.commandNow != nil {
		if c := o.commandNow(o.index); len(c) > 0 {
			command = c
		}
	}
	args := append(command[1:len(command):len(command)], "--datadir", o.plan.Root, "--index", strconv.Itoa(o.index))
	l := o.log.New("operator", o.index)
	last := "" // complete when the child is done
	child, err := StartChild(fmt.Sprintf("operator %d", o.index), command[0], args, func(line string) {
		l.Info("Output", "line", line) // its log is a file of its own: this is a panic, or how it ends
		last = line
	})
	if err != nil {
		return err
	}
	o.child.Store(child)
	starting, ended := context.WithCancelCause(ctx)
	defer ended(nil)
	go func() {
		<-child.Done()
		err := fmt.Errorf("its process ended by itself: %w: %s", child.err, last)
		ended(err)
		if o.child.CompareAndSwap(child, nil) {
			l.Error("The operator's process ended by itself", "err", err, "log", o.plan.logPath())
		}
	}()
	if err := o.await(starting); err != nil {
		o.child.Store(nil)
		child.Kill()
		return err
	}
	return nil
}

// await waits until each chain's op-node has looked at its engine, and sharedseq answers.
func (o *Operator) await(ctx context.Context) error {
	for _, id := range o.chains {
		if err := awaitSyncStatus(ctx, id, o.Rollup(id)); err != nil {
			return err
		}
	}
	return WaitFor(ctx, "sharedseq", func(ctx context.Context) (bool, error) {
		_, err := o.Status(ctx)
		return err == nil, err
	})
}

// awaitAgreedBlocks waits until the engines have the blocks of the ledger. After a crash they lack the newest ones, and op-node
// delivers those again while it already answers.
func (o *Operator) awaitAgreedBlocks(ctx context.Context) error {
	return o.wrap(WaitFor(ctx, "the engines to have the agreed blocks", func(ctx context.Context) (bool, error) {
		st, err := o.Status(ctx)
		if err != nil {
			return false, err
		}
		for _, chain := range st.Chains {
			if chain.Head.Timestamp < chain.LastSlot {
				return false, fmt.Errorf("chain %d is at slot %d of %d: %s", chain.ChainID, chain.Head.Timestamp, chain.LastSlot, chain.Reason)
			}
		}
		return true, nil
	}))
}

// newOperator makes the operator of a plan.
func (d *Devnet) newOperator(p *operatorPlan) (*Operator, error) {
	key := must.Get(d.keys.Operator(p.Index))
	o := &Operator{
		index: p.Index, address: crypto.PubkeyToAddress(key.PublicKey), chains: d.chains, log: d.log, plan: p,
	}
	if d.cfg.operators() > 1 {
		o.log = d.log.New("operator", p.Index)
	}
	o.note()
	if d.cfg.Separate {
		o.command, o.commandNow = d.cfg.Command, d.cfg.OperatorCommand
		if len(o.command) == 0 {
			self, err := os.Executable()
			if err != nil {
				return nil, err
			}
			o.command = []string{self, operatorCommand}
		}
		return o, nil
	}
	o.local = &localOperator{
		plan: p, genesis: d.genesis, keys: d.keys, log: o.log, sequencer: d.cfg.Sequencer, configure: d.cfg.Node, clientDial: d.cfg.ClientDial,
		options: func(opts *service.Options) {
			if d.cfg.Options != nil {
				d.cfg.Options(opts)
			}
			if d.cfg.OperatorOptions != nil {
				d.cfg.OperatorOptions(p.Index, opts)
			}
		},
		fail: func(err error) {
			if d.cfg.operators() > 1 {
				err = fmt.Errorf("operator %d: %w", p.Index, err)
			}
			if d.cfg.OperatorFailed != nil {
				d.cfg.OperatorFailed(p.Index, err)
				return
			}
			d.fail(err)
		},
	}
	return o, nil
}

// ConsensusAddr is the host and port at which the other operators reach this one.
func (o *Operator) ConsensusAddr() string { return o.plan.Listen }
