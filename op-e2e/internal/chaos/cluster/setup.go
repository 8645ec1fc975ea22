package cluster

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// setUp has init make the nodes' settings.
func (c *Cluster) setUp(ctx context.Context) (err error) {
	settings := config.DefaultSharedSequencer()
	settings.Subblocks = c.cfg.Schedule.Subblocks
	settings.Encrypted = true
	for _, chain := range schedule.Chains {
		settings.SyncChains = append(settings.SyncChains, sequence.ChainID(chain))
	}
	m := network.Manifest{
		Genesis: c.GenesisDir(), Chains: c.Chains(), L1BlockTime: c.cfg.Schedule.L1BlockTime(), Client: c.cfg.Programs.Engines, Small: true,
		Set: "chaos", SetFile: c.file("operators.json"), Params: settings.Params(protocol.Highest()), Route: c.route,
		DAServers: c.DAServers(),
		Gateway:   c.cfg.Gateway || c.cfg.Schedule.Has(schedule.Drain) || c.cfg.Schedule.Has(schedule.HangUp),
	}
	for _, n := range c.Nodes {
		listen, err := network.Loopback(len(c.Chains()))
		if err != nil {
			return err
		}
		m.Nodes = append(m.Nodes, network.Node{
			Name: OperatorName(n.index), Key: n.index, Power: 1, Follower: c.follows(n),
			Dir: filepath.Join(c.Dir(), fmt.Sprint("config-", n.index)), State: n.dir, L1: n.l1.URL, Beacon: n.beacon.URL, Listen: listen,
		})
	}
	if c.network, err = network.Make(ctx, m); err != nil {
		return err
	}
	for i, n := range c.Nodes {
		n.Home = c.network.Homes[i]
		n.Node.Set("vn.all.sequencer.l1-confs", 1) // so that reorgs reach the chains
		if !c.follows(n) {
			n.Node.Set("shared-sequencer.relay.policy", "all")
		}
		if c.cfg.Schedule.Has(schedule.HangUp) {
			chain := schedule.Chains[0]
			n.Node.Set("shared-sequencer.wallets", fmt.Sprintf("%d=%s", chain, n.URL(network.Public, chain)))
		}
		if !c.inSet() {
			n.Node.Set("shared-sequencer.subblocks-per-slot", settings.Subblocks)
		}
		if c.cfg.Schedule.Pace > 1 {
			for _, timeout := range []*cli.DurationFlag{flags.ChainGrace, flags.TimeoutPropose, flags.TimeoutVote} {
				n.Node.Set(timeout.Name, c.cfg.Schedule.Paced(timeout.Value))
			}
		}
		if c.cfg.Control {
			n.WithoutSharedSequencer()
		}
		if c.cfg.Adjust == nil {
			continue
		}
		if err := c.cfg.Adjust(n); err != nil {
			return err
		}
	}
	return nil
}

// route puts proxies between the op-nodes, and between each and its clients.
func (c *Cluster) route(from int, to network.Listener, addr string) string {
	switch {
	case c.cfg.Direct:
	case to.Port == network.Consensus:
		return c.peers.Link(from, to.Node, addr)
	case from == to.Node && to.Chain != 0:
		return c.links.Link(0, linkOf(to.Node, to.Chain), c.leader.before(to, addr))
	}
	return addr
}

// linkOf numbers a node's client in Cluster.links.
func linkOf(node int, chain uint64) int { return 100*int(chain) + node }

// batcher has the settings of a chain's owner beside init's.
func (c *Cluster) batcher(chain uint64) (*network.Command, error) {
	key := must.Get(c.Keys().Batcher(chain))
	b, err := c.network.Batcher(chain)
	if err != nil {
		return nil, err
	}
	b.Set("l1-eth-rpc", c.L1().HTTP()) // faults of L1 are the nodes'
	b.Args = []string{
		"--private-key=" + hexutil.Encode(crypto.FromECDSA(key)), "--max-channel-duration=2", "--sub-safety-margin=4", "--poll-interval=2s",
		"--num-confirmations=1", "--max-pending-tx=4", "--txmgr.receipt-query-interval=1s", "--resubmission-timeout=12s",
		"--active-sequencer-check-duration=4s",
	}
	if chain == schedule.Chains[0] && c.cfg.Schedule.Has(schedule.BeaconFail, schedule.BeaconHang) { // blobs cost much processor time
		b.Set("data-availability-type", "blobs")
	}
	if c.cfg.Control {
		b.Unset("throttle.additional-endpoints")
	}
	return b, nil
}
