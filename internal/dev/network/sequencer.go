package network

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// sequencer has the product's parts that outlast a slot.
type sequencer struct {
	// Sharedseq is the RPC for bundles and intents.
	Sharedseq *gethrpc.Client

	executor  *executor.Executor
	relayer   *relay.Relayer
	relays    relay.Policy
	pool      *bundlepool.Pool
	feed      *stream.Feed
	callTrees *calltree.Reader
	stops     []func()
}

var refunds = refund.Backrun{}

func (n *Network) startSequencer(cfg *Config) (err error) {
	n.relays = relay.DefaultPolicy()
	if !cfg.NoRelay {
		n.relays.Mode = relay.All
	}
	n.relayer, err = relay.New(cfg.Relayer, relay.DefaultConfig())
	if err != nil {
		return err
	}
	n.executor, err = n.newExecutor()
	if err != nil {
		return err
	}
	n.startPool()
	api, err := n.startSharedseq()
	if err != nil {
		return err
	}
	return n.startGateway(api)
}

func (n *Network) newExecutor() (_ *executor.Executor, err error) {
	cfg := executor.Config{History: history(n.byID)}
	members := map[eth.ChainID]*depset.StaticConfigDependency{}
	for _, id := range n.ids {
		members[id.ID()] = new(depset.StaticConfigDependency)
		cfg.Chains = append(cfg.Chains, executor.ChainConfig{ID: id, BlockTime: 1, InteropTime: new(uint64), GenesisTime: n.Head().Time})
	}
	cfg.DependencySet, err = depset.NewStaticConfigDependencySet(members)
	if err != nil {
		return nil, err
	}
	return executor.New(cfg)
}

func (n *Network) startPool() {
	n.feed = stream.New(stream.DefaultConfig(), stream.NoMetrics{}, quiet)
	n.stops = append(n.stops, n.feed.Close)
	cfg := bundlepool.DefaultConfig(n.ids...)
	cfg.Watcher, cfg.Known, cfg.Storage, cfg.Pooled = n.feed, n.known, n.storage, n.pooled
	cfg.Signed = func(in *intent.Intent, account common.Address, signature []byte) bool {
		home := n.slot.sessions[sequence.ChainID(in.Chains[0])]
		return home != nil && dryrun.Accepts(n.ctx, home, in, account, signature)
	}
	n.pool = bundlepool.New(cfg, quiet)
	n.pool.SetProtocol(protocol.Highest())
	n.pool.SetSyncChains(n.ids)
	n.feed.Watch(n.pool)
}

// known is bundlepool.Config.Known.
func (n *Network) known(txs []bundlepool.Sent) []bundlepool.Known {
	out := make([]bundlepool.Known, len(txs))
	for i, tx := range txs {
		looked, err := n.byID[tx.Chain].node.Engine().Look(n.ctx, []engine.Sent{{Hash: tx.Hash, Sender: tx.Sender}})
		if err == nil {
			seen := looked.Transactions[0]
			out[i] = bundlepool.Known{Nonce: seen.Nonce, Balance: seen.Balance, At: sequence.Slot(looked.Time), Public: seen.Pooled}
		}
	}
	return out
}

// storage is bundlepool.Config.Storage.
func (n *Network) storage(chain sequence.ChainID, account common.Address, keys []common.Hash) []common.Hash {
	values, _ := engine.Storage(n.ctx, n.byID[chain].node.Engine(), account, keys) // nil is no answer
	return values
}

// pooled is bundlepool.Config.Pooled.
func (n *Network) pooled(chain sequence.ChainID, sender common.Address, nonce uint64) *types.Transaction {
	for _, tx := range slices.Concat(n.byID[chain].node.Backend().TxPool().ContentFrom(sender)) {
		if tx.Nonce() == nonce {
			return tx
		}
	}
	return nil
}

func (n *Network) startSharedseq() (*rpc.API, error) {
	traced := map[uint64]calltree.Chain{}
	for _, c := range n.chains {
		traced[uint64(c.ID)] = calltree.Chain{Blocks: c.node.Engine(), Public: c.Client}
	}
	n.callTrees = calltree.NewReader(traced, n.records, stoppedClock.Now, quiet)
	n.callTrees.ExtraTime = unhurried
	self := operator{n}
	api, err := rpc.NewAPI(rpc.Config{
		Chains: n.ids, SlotSeconds: 1, SimulationTime: unhurried, Now: stoppedClock.Now, Refunds: refunds,
		Tips: anyTip, Execution: n.execution, Protocol: self.protocol,
	}, n.pool, gateway.Simulator{Core: self}, self, self, n.feed)
	if err != nil {
		return nil, err
	}
	server := gethrpc.NewServer()
	for _, methods := range api.Register() {
		if err := server.RegisterName(methods.Namespace, methods.Service); err != nil {
			return nil, err
		}
	}
	n.Sharedseq = gethrpc.DialInProc(server)
	n.stops = append(n.stops, server.Stop, n.Sharedseq.Close)
	return api, nil
}

func anyTip(ids []sequence.ChainID) (tips []client.Tips) {
	for _, id := range ids {
		tips = append(tips, client.Tips{ChainID: hexutil.Uint64(id), Minimum: new(hexutil.Big), Suggested: new(hexutil.Big)})
	}
	return tips
}

func (n *Network) startGateway(api *rpc.API) error {
	cfg := gateway.Config{
		Clients: map[sequence.ChainID]*gateway.Client{}, Engines: map[sequence.ChainID]engine.Engine{}, Rollups: map[sequence.ChainID]*rollup.Config{},
		Sequencer: directReads{api, n}, Pool: gatewayPool{n.pool}, Tips: anyTip, Rules: stock.ChainConfig, Lockstep: true, Clock: stoppedClock, ListTime: unhurried, Log: quiet,
		Sets:   n.executor.Sets(),
		Behind: func() string { return "" },
		Prices: func(id sequence.ChainID) (fees.Prices, bool) { return fees.PricesOf(n.slot.sessions[id]), true },
		Head: func(id sequence.ChainID) dryrun.Head {
			c := n.byID[id]
			// The gateway keeps what it knows of code by this hash, and an edit leaves the block's own as it is.
			return dryrun.Head{BlockID: eth.BlockID{Hash: c.editedRoot(c.Head().Root), Number: c.Head().Number.Uint64()}}
		},
	}
	for _, c := range n.chains {
		public, err := gateway.Dial(c.node.HTTPEndpoint())
		if err != nil {
			return err
		}
		cfg.Clients[c.ID], cfg.Engines[c.ID], cfg.Rollups[c.ID] = public, c.node.Engine(), c.watched.Rollup
	}
	gateways, err := gateway.New(cfg)
	if err != nil {
		return err
	}
	n.stops = append(n.stops, gateways.Stop)
	for _, c := range n.chains {
		c.Gateway = gateways.Attach(c.ID)
		n.stops = append(n.stops, c.Gateway.Close)
	}
	return nil
}
