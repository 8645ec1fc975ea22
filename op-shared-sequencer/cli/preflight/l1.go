package preflight

import (
	"context"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// endpointName names an endpoint of a flag by its place in the list, as a URL may contain credentials.
func endpointName(flag string, i int, urls []string) string {
	if len(urls) == 1 {
		return "--" + flag
	}
	return fmt.Sprintf("--%s: URL %d", flag, i+1)
}

// l1 checks each endpoint of L1. The first that answers is compared with the configuration, if it is of the right chain
// or the only one.
func (c *checker) l1(ctx context.Context, cfg *config.Config) {
	urls := endpoints.Split(cfg.Host.L1NodeAddr)
	compared := false
	for i, url := range urls {
		name := endpointName(snflags.L1NodeAddr.Name, i, urls)
		l1, err := c.chainID(ctx, url)
		if err != nil {
			c.wrong("%s: %s", name, err)
			continue
		}
		var others []uint64 // chains that have another L1
		for _, id := range cfg.Host.Chains {
			if n := cfg.Nodes[eth.ChainIDFromUInt64(id)]; n != nil && (n.Rollup.L1ChainID == nil || n.Rollup.L1ChainID.Uint64() != l1) {
				others = append(others, id)
			}
		}
		if !compared && (len(others) == 0 || len(urls) == 1) {
			compared = true
			c.gossip(ctx, cfg, url)
			c.l1Upgrades(ctx, cfg, url, l1)
		}
		if c.l1URL == "" && len(others) == 0 {
			c.l1URL = url
		}
		for _, id := range others {
			c.wrong("%s: it is chain %d, and chain %d's L1 is chain %v", name, l1, id, cfg.Nodes[eth.ChainIDFromUInt64(id)].Rollup.L1ChainID)
		}
	}
}

// beacons checks each endpoint of the beacon API: a spare one that is wrong would show only when it is needed.
func (c *checker) beacons(ctx context.Context, cfg *config.Config) {
	urls := endpoints.Split(cfg.Host.L1BeaconAddr)
	list := endpoints.BeaconConfig{URLs: urls, SlotSeconds: cfg.L1SlotOverride(), Log: c.log}
	for _, n := range cfg.Nodes {
		list.ChainID = n.Rollup.L1ChainID
	}
	beacon := endpoints.NewBeacon(list)
	for i := range urls {
		name := endpointName(snflags.L1BeaconAddr.Name, i, urls)
		switch fault := beacon.Probe(ctx, i); {
		case fault == "":
		case len(urls) > 1:
			c.wrong("%s: it %s", name, fault)
		case fault == endpoints.Away: // earlier releases passed a single one without asking, and scripts rely on the exit code
			c.unchecked("%s: whether it is L1's, as it %s: check its URL, since op-node reads batches from it", name, fault)
		default:
			c.proofRisk("%s: it %s, so op-node cannot read batches in blobs", name, fault)
		}
	}
}
