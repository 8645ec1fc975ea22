package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
)

// A devnet's windows to challenge a batch, and to resolve that, are 16 L1 blocks each.
const (
	// lateAge is for how many L1 blocks a late challenge leaves a batch alone.
	lateAge = 10
	// shortWindow is a sequencing window that has passed when such a challenge expires.
	shortWindow = 28
)

// shortenWindow is for a schedule with late challenges.
func (c *Cluster) shortenWindow() error {
	if !c.cfg.Schedule.Has(schedule.ChallengeLate) {
		return nil
	}
	config := c.Genesis().Rollup[schedule.AltDA]
	config.SeqWindowSize = shortWindow
	return jsonutil.WriteJSON(config, ioutil.ToAtomicFile(filepath.Join(c.GenesisDir(), genesis.RollupFile(schedule.AltDA)), 0o644))
}

// Challenge challenges a batch, and returns when that has expired, which may be after the fault's end. It describes the safe block that
// this takes back, if a node has been seen to have one: other faults can make a batch void, or move it to another block of L1.
func (c *Cluster) Challenge(ctx context.Context, f schedule.Fault) (dropped string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, f.For+c.cfg.Schedule.Paced(followTime))
	defer cancel()
	l1, err := ethclient.DialContext(ctx, c.L1().HTTP())
	if err != nil {
		return "", err
	}
	defer l1.Close()
	challenger := strangers.Challenger{L1: l1, Rollup: c.Genesis().Rollup[f.Chain]}
	postedIn, expiry, err := c.challenge(ctx, challenger, f.Kind)
	for err != nil && generator.Sleep(ctx, time.Second) { // not every block of L1 has a batch
		postedIn, expiry, err = c.challenge(ctx, challenger, f.Kind)
	}
	if err != nil {
		return "", err
	}
	err = devnet.WaitFor(ctx, "the challenge to expire", func(ctx context.Context) (bool, error) {
		for i := 0; dropped == "" && i < len(c.Nodes); i++ {
			if safe, err := c.Nodes[i].safeHeadAt(ctx, f.Chain, postedIn); err == nil && safe.L1Block.Number == postedIn {
				dropped = fmt.Sprintf("the batch in L1 block %d had made block %d safe", postedIn, safe.SafeHead.Number)
			}
		}
		return c.L1().Head().Number.Uint64() > expiry, nil
	})
	return dropped, err
}

func (c *Cluster) challenge(ctx context.Context, challenger strangers.Challenger, kind schedule.Kind) (postedIn, expiry uint64, err error) {
	c.challenging.Lock()
	defer c.challenging.Unlock()
	postedIn = c.L1().Head().Number.Uint64()
	if kind == schedule.ChallengeLate {
		postedIn -= min(postedIn, lateAge)
	}
	expiry, err = challenger.Challenge(ctx, postedIn)
	return postedIn, expiry, err
}

func (n *Node) safeHeadAt(ctx context.Context, chain, l1 uint64) (safe eth.SafeHeadResponse, _ error) {
	node, err := rpc.DialContext(ctx, fmt.Sprintf("%s/%d", n.URL(network.NodeRPC, 0), chain))
	if err != nil {
		return safe, err
	}
	defer node.Close()
	err = node.CallContext(ctx, &safe, "optimism_safeHeadAtL1Block", hexutil.Uint64(l1))
	return safe, err
}

// CompareWithNewNode syncs a node from L1 alone, and compares all its super roots with each node's. upTo gives the last timestamp
// for a chain's dependency set. Upstream's op-node is no reference: it can forget an expired challenge.
func (c *Cluster) CompareWithNewNode(ctx context.Context, upTo func(chain uint64) uint64) (err error) {
	l1Head := c.L1().Head().Number.Uint64()
	fresh, err := c.StartVerifier(ctx, devnet.VerifierConfig{Name: "new-node"})
	if err != nil {
		return fmt.Errorf("starting a new node: %w", err)
	}
	defer func() { err = errors.Join(err, fresh.Stop(context.WithoutCancel(ctx))) }()
	for _, set := range c.Genesis().Sets() {
		chain := slices.Min(set)
		route := c.Genesis().Route(chain)
		for _, n := range c.Nodes {
			if _, err := n.awaitSync(ctx, chain, "read all challenges", func(st *eth.SyncStatus) bool { return st.CurrentL1.Number >= l1Head }); err != nil {
				return err
			}
			if err := devnet.SameSuperRoots(ctx, n.URL(network.NodeRPC, 0)+route, fresh.NodeURL()+route, c.Genesis().L1.Timestamp+1, upTo(chain)); err != nil {
				return fmt.Errorf("chains %v at node %d, beside a new node: %w", set, n.index, err)
			}
		}
	}
	return nil
}
