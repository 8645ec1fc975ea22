package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// exposedHolders is the size of the state for traders, on each chain. It is that of a quick run.
const exposedHolders = 25_000

// OnOneCore runs f on a new operator, for the project's tools that overload one. Its op-node and clients share one core.
// Meanwhile this process, which has L1 and sends the load, keeps to the others.
func OnOneCore(ctx context.Context, cfg target.Config, f func(*target.Node) error) (err error) {
	c := &Config{Devnet: cfg.Devnet, Stock: filepath.Dir(cfg.Engine), Node: cfg.Node, Log: cfg.Devnet.Log}
	dc := &c.Devnet
	dc.Geth, dc.Dir, dc.RemoveDir, dc.LeanGenesis = cfg.Engine, "", false, true
	dc.Operators, dc.Followers, dc.Separate, dc.EnginesOf = 1, 0, false, nil
	cores, err := ownCores(2)
	if err != nil {
		return errors.New("the node and its load need a core each, and this process may use only one")
	}
	n, dir, traders := &target.Node{BlockTime: time.Duration(dc.L2BlockTime) * time.Second}, "", newSenders(cfg.Traders)
	if len(traders) > 0 {
		dir, err = os.MkdirTemp("", "devnet-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		state := c.on(cfg.Engines, c.deployedChains())
		state.Dir = dir
		market, err := issue(ctx, state, exposedHolders, traders)
		if err != nil {
			return fmt.Errorf("the traders' state: %w", err)
		}
		n.Work = realWorkload(market, exposedHolders, 1)
	}
	dc.GenesisAge = 4 * n.BlockTime // a start waits for so many blocks
	p := c.sharedOn(cfg.Engines)[0]
	p.gateway = true
	return c.onL1(ctx, p, dir, func(d *deployment) error {
		d.exposed, d.cores = true, cores[:1]
		return d.run(ctx, func(*system) error {
			if err := d.describe(ctx, n, traders); err != nil {
				return err
			}
			return awayFrom(cores[0], func() error { return f(n) })
		})
	})
}

// expose has op-node serve all its public paths, to callers that name their addresses.
func (d *deployment) expose() {
	var clients []string
	for _, chain := range d.system.chains {
		clients = append(clients, fmt.Sprintf("%d=%s", chain, d.home.URL(network.Public, chain)))
	}
	d.home.Node.Set(flags.Wallets.Name, strings.Join(clients, ",")).Set(flags.RPCProxies.Name, caller.Proxy)
}

// describe fills in what a running operator has.
func (d *deployment) describe(ctx context.Context, n *target.Node, traders []*sender) (err error) {
	s, pids := d.system, d.pids() // the clients', then op-node's
	n.Public, n.Metrics, n.Chains, n.Heads, n.Engines = s.shared, s.metrics, s.chains, s.heads.Recorder, map[uint64]string{}
	n.Processes = []target.Process{{Name: "op-node", PID: pids[len(s.chains)]}}
	for i, chain := range s.chains {
		n.Engines[chain] = d.home.URL(network.Public, chain)
		n.Processes = append(n.Processes, target.Process{Name: fmt.Sprint("client ", chain), PID: pids[i]})
	}
	for _, t := range traders {
		n.Traders = append(n.Traders, t.Account)
	}
	if len(traders) > 0 { // all have made the same deposits
		n.FirstNonce, err = s.eth[s.chains[0]].NonceAt(ctx, traders[0].Address, nil)
	}
	return err
}
