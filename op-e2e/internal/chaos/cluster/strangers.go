package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
)

const (
	// followTime is many times what nodes take to derive an owner's batch.
	followTime = 2 * time.Minute
	// otherBlocks span several L1 blocks, so some of them have another origin than the agreed ones.
	otherBlocks = 20
)

// Overrule has a chain's owner take the place of its batcher until ctx ends. It describes the harm, if there was any.
func (c *Cluster) Overrule(ctx context.Context, f schedule.Fault) (harm string, _ error) {
	batcher := c.batchers[f.Chain]
	batcher.hold(true)
	defer batcher.hold(false)
	batcher.signal(syscall.SIGKILL)
	end, _ := ctx.Deadline()
	count := func(safe eth.L2BlockRef) uint64 {
		return 1 + (max(uint64(end.Unix()), safe.Time)-safe.Time)/c.cfg.Schedule.BlockTimes[f.Chain]
	}
	if f.Kind == schedule.PostOthers {
		count = func(eth.L2BlockRef) uint64 { return otherBlocks }
		<-ctx.Done()
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return "", ctx.Err()
	}
	posting, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.cfg.Schedule.Paced(followTime))
	defer cancel()
	if err := c.post(posting, f.Chain, count); err != nil {
		harm = err.Error()
	}
	<-ctx.Done()
	return harm, nil
}

// post posts empty blocks on a chain's safe head, and waits until all nodes have them.
func (c *Cluster) post(ctx context.Context, chain uint64, count func(safe eth.L2BlockRef) uint64) error {
	lastBatch := c.L1().Head().Number.Uint64() + 2 // the batcher's last transactions may still wait
	st, err := c.Nodes[0].awaitSync(ctx, chain, "read the batcher's last batch", func(st *eth.SyncStatus) bool { return st.CurrentL1.Number > lastBatch })
	if err != nil {
		return err
	}
	safe := st.LocalSafeL2
	if err := strangers.PostEmptyBlocks(ctx, c.Devnet, chain, safe, count(safe)); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		_, err := n.awaitSync(ctx, chain, "follow L1", func(st *eth.SyncStatus) bool { return st.LocalSafeL2.Number >= safe.Number+count(safe) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) awaitSync(ctx context.Context, chain uint64, what string, holds func(*eth.SyncStatus) bool) (*eth.SyncStatus, error) {
	node, err := rpc.DialContext(ctx, fmt.Sprintf("%s/%d", n.URL(network.NodeRPC, 0), chain))
	if err != nil {
		return nil, err
	}
	defer node.Close()
	st := new(eth.SyncStatus)
	return st, devnet.WaitFor(ctx, fmt.Sprintf("node %d to %s", n.index, what), func(ctx context.Context) (bool, error) {
		err := node.CallContext(ctx, st, "optimism_syncStatus")
		return err == nil && holds(st), err
	})
}

// HangUp has callers of a node hang up until ctx ends. It describes the harm, if there was any.
func (c *Cluster) HangUp(ctx context.Context, n *Node, requests []strangers.Request) (harm string, _ error) {
	chain := schedule.Chains[0]
	strangers.HangUp(ctx, requests, c.cfg.Schedule.Seed)
	log, err := os.ReadFile(filepath.Join(c.cfg.Logs, n.engines[chain].name+".log"))
	if ended := bytes.Count(log, []byte("Ending the oldest session")); ended > 0 {
		harm = fmt.Sprintf("op-geth has ended %d sessions to make room for others", ended)
	}
	return harm, err
}
