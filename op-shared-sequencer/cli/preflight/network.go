package preflight

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/ethclient"

	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-node/p2p"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// listener is an address on which op-node will listen, and the flag that sets its port.
type listener struct {
	flag, host string
	port       int
}

// ports checks that every port is free, and used once.
func (c *checker) ports(cfg *config.Config) {
	taken := map[int]string{} // flags by port
	for _, l := range listeners(cfg) {
		if l.port == 0 {
			continue // any free port
		}
		if other, ok := taken[l.port]; ok {
			c.wrong("--%s: port %d is --%s's too", l.flag, l.port, other)
			continue
		}
		taken[l.port] = l.flag
		c.probe(l, "Does op-node run already?")
	}
}

// probe checks that a port is free.
func (c *checker) probe(l listener, advice string) {
	address := net.JoinHostPort(l.host, strconv.Itoa(l.port))
	probe, err := net.Listen("tcp", address)
	if err == nil {
		_ = probe.Close()
		return
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	c.wrong("--%s: cannot listen on %s: %s. %s", l.flag, address, err, advice)
}

func listeners(cfg *config.Config) []listener {
	h := cfg.Host
	list := []listener{{"rpc.port", h.RPCConfig.ListenAddr, h.RPCConfig.ListenPort}}
	if h.MetricsConfig.Enabled {
		list = append(list, listener{"metrics.port", h.MetricsConfig.ListenAddr, h.MetricsConfig.ListenPort})
	}
	if h.PprofConfig.ListenEnabled {
		list = append(list, listener{"pprof.port", h.PprofConfig.ListenAddr, h.PprofConfig.ListenPort})
	}
	if s := &cfg.SharedSequencer; s.Enabled {
		list = append(list, listener{flags.RPCPort.Name, s.RPC.ListenAddr, s.RPC.ListenPort})
		if s.Admin.ListenAddr != "" {
			list = append(list, listener{flags.AdminPort.Name, s.Admin.ListenAddr, s.Admin.ListenPort})
		}
		if s.Batcher.ListenAddr != "" {
			list = append(list, listener{flags.BatcherPort.Name, s.Batcher.ListenAddr, s.Batcher.ListenPort})
		}
		if s.Status.ListenAddr != "" {
			list = append(list, listener{flags.StatusPort.Name, s.Status.ListenAddr, s.Status.ListenPort})
		}
		if s.Streams.ListenAddr != "" {
			list = append(list, listener{flags.SubblocksPort.Name, s.Streams.ListenAddr, s.Streams.ListenPort})
		}
		if host, port, err := net.SplitHostPort(s.Agreement.Listen); err == nil && s.Rotation == config.CometBFT {
			n, _ := strconv.Atoi(port)
			list = append(list, listener{flags.ConsensusListen.Name, host, n})
		}
	}
	for _, id := range h.Chains {
		n := cfg.Nodes[sequence.ChainID(id).ID()]
		if n == nil {
			continue
		}
		if p, ok := n.P2P.(*p2p.Config); ok && !p.DisableP2P {
			list = append(list, listener{nodePrefix(id) + opnodeflags.ListenTCPPortName, p.ListenIP.String(), int(p.ListenTCPPort)})
		}
	}
	return list
}

// online checks that L1 and the engines answer and are of the right chains, and what works with each engine. It also
// compares the keys of gossiped blocks with L1, and upgrades with all who know of them.
func (c *checker) online(ctx context.Context, cfg *config.Config) {
	c.l1(ctx, cfg)
	c.beacons(ctx, cfg)
	c.daServers(ctx, cfg)
	for _, id := range cfg.Host.Chains {
		chain := sequence.ChainID(id)
		n := cfg.Nodes[chain.ID()]
		if n == nil {
			continue
		}
		if at, ok := cfg.SharedSequencer.Engines[chain]; ok {
			if c.client(ctx, &n.Rollup, at, cfg.SharedSequencer.Streams.ListenAddr != "") {
				c.answering = append(c.answering, chain)
				c.relayer(ctx, &cfg.SharedSequencer, chain)
				public, _ := cfg.SharedSequencer.Scheduler(chain)
				c.clientUpgrades(ctx, &n.Rollup, public)
				c.vaults(ctx, cfg, chain, public)
				c.history(ctx, n, at, c.lastRead(cfg, chain))
				c.lagoon(ctx, n, at, cfg.LagoonBundle)
			}
		} else if at, err := cfg.Client(chain); err == nil {
			c.unchecked("the client of chain %s, which op-node only follows: compare its forks (eth_config) with the rollup config yourself", chain)
			c.lagoon(ctx, n, at, cfg.LagoonBundle)
		}
	}
	for _, client := range cfg.Clients() {
		c.clientRelease(ctx, cfg, client)
	}
	for _, id := range cfg.External() {
		if at, err := cfg.Client(id); err == nil {
			c.history(ctx, cfg.Nodes[id.ID()], at, c.lastRead(cfg, id))
		}
	}
	for i, address := range c.opts.Replaces {
		c.replaced(ctx, cfg, i+1, upgrades.Endpoint{URL: address})
	}
	c.faultProofs(ctx, cfg)
}

// relayer warns of one that cannot pay.
func (c *checker) relayer(ctx context.Context, s *config.SharedSequencer, chain sequence.ChainID) {
	key := s.Relayer()
	if key == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	at, _ := s.Scheduler(chain)
	var balance hexutil.Big
	switch err := at.Call(ctx, &balance, "eth_getBalance", key.Address(), "latest"); {
	case err != nil:
		c.unchecked("chain %s: whether the relayer %s has ether (%s): look at its balance yourself", chain, key.Address(), err)
	case backlog.IsDust(balance.ToInt()):
		c.warn("chain %s: the relayer %s has no ether to speak of: send it some, or this operator leads without relays and synchronous calls there", chain, key.Address())
	}
}

// client says what works with a chain's execution client, and whether op-node can use it. op-node chooses in the same way how it does.
func (c *checker) client(ctx context.Context, r *rollup.Config, at config.Engine, streams bool) (usable bool) {
	opts := engine.Options{CallTimeout: c.opts.Timeout}
	dctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	e, err := engine.Dial(dctx, c.log, r, at.URL, at.JWT, opts)
	if err == nil {
		defer e.Close()
		c.release(ctx, e)
		return true
	}
	var report *stock.Report
	if errors.Is(err, engine.ErrNoSessions) && at.Public != "" {
		report, err = stock.Examine(ctx, stock.Config{Rollup: r, Auth: at.URL, JWT: at.JWT, Public: at.Public, Log: c.log, Options: opts})
	}
	if err != nil {
		c.wrong("%s", err)
		return false
	}
	usable = report.Err() == nil
	if usable {
		c.fine("chain %s: op-node makes the blocks over the state of %s. Works: %s", r.L2ChainID, report.Client, strings.Join(report.Works, ", "))
		report.Lacks = append(report.Lacks, stock.Limits...)
	}
	for _, l := range report.Lacks {
		if l.Capability == stock.DataLimits && c.hasFollowers {
			continue // they pass the batcher's limits on
		}
		if l.Capability != stock.Pending || !streams {
			c.add(Finding{Warning: !l.Needed, Chain: r.L2ChainID.Uint64(), Capability: l.Capability}, "chain %s: %s", r.L2ChainID, l.Text)
		}
	}
	if usable && strings.Contains(report.Client, "reth") {
		c.unchecked("chain %s: whether its op-reth has the flags that keep slots on time under load: unless this release's init has set it up, start it with %s",
			r.L2ChainID, strings.Join(reth.PaceFlags(), " "))
	}
	for _, text := range report.Unchecked {
		c.unchecked("chain %s: %s", r.L2ChainID, text)
	}
	return usable
}

func (c *checker) gossip(ctx context.Context, cfg *config.Config, l1 string) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	client, err := ethclient.DialContext(ctx, l1)
	if err != nil {
		c.wrong("--%s: %s", snflags.L1NodeAddr.Name, err)
		return
	}
	defer client.Close()
	for _, id := range cfg.SharedSequencer.Chains {
		if n := cfg.Nodes[id.ID()]; n == nil {
			continue
		} else if m, err := cfg.CheckGossipKey(ctx, client, id); err != nil {
			c.wrong("%s", err)
		} else if m != nil {
			c.wrong("%s", m)
		}
	}
}

func (c *checker) chainID(ctx context.Context, address string) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	client, err := ethclient.DialContext(ctx, address)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	id, err := client.ChainID(ctx)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // the URL may contain credentials
		}
		return 0, fmt.Errorf("L1 does not answer: %w", err)
	}
	return id.Uint64(), nil
}
