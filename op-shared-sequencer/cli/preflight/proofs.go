package preflight

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/safeheads"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// proofRisk adds a danger to a chain's money. Those come first. op-node starts all the same, since a running node is part of the way out.
func (c *checker) proofRisk(format string, args ...any) {
	c.add(Finding{Starts: true}, format, args...)
	last := len(c.found) - 1
	c.found = slices.Insert(c.found[:last], c.proofRisks, c.found[last])
	c.proofRisks++
}

// faultProofs checks the data directory and the clients as the running node will check itself.
func (c *checker) faultProofs(ctx context.Context, cfg *config.Config) {
	if c.l1URL == "" || c.layout == nil {
		return // that is a mistake already
	}
	checking, cancel := context.WithTimeout(ctx, c.opts.Timeout*time.Duration(1+len(cfg.Nodes)))
	defer cancel()
	l1 := upgrades.Endpoint{URL: c.l1URL}
	proofs := cfg.ProofsChecker(l1, c.layout, storedNode{c, cfg})
	proofs.ShownAtOnce = true
	proofs.Simulator = l1
	report := proofs.Check(checking)
	if len(c.unread) > 0 { // as with any finding, no factory is vouched for
		report.Verified = nil
	}
	c.proofReport(report)
	c.proofReport(proofs.CheckClients(ctx, report.Factories, c.ownClients(cfg), c.opts.Timeout))
}

func (c *checker) proofReport(report *readiness.Report) {
	for _, f := range report.Findings {
		if f.Kind != readiness.Sets { // those are found offline too
			c.proofRisk("%s", f.Text)
		}
	}
	for _, text := range report.Verified {
		c.fine("%s", text)
	}
	for _, text := range report.Unchecked {
		c.unchecked("%s", text)
	}
}

// ownClients are those that have answered, at the RPC that users reach if there is one.
func (c *checker) ownClients(cfg *config.Config) map[uint64]readiness.Client {
	own := map[uint64]readiness.Client{}
	for _, id := range c.answering {
		at, _ := cfg.SharedSequencer.Scheduler(id)
		if public := cfg.SharedSequencer.Gateway[id]; public != "" {
			at = upgrades.Endpoint{URL: public}
		}
		own[uint64(id)] = at
	}
	return own
}

// oldHistory finds the gap that the old op-node has after a rollback in which the history was not handed back.
func (c *checker) oldHistory(ctx context.Context, cfg *config.Config, chain *rollup.Config, old upgrades.Endpoint) {
	id := chain.L2ChainID.Uint64()
	c.replacing = append(c.replacing, id)
	if cfg.FaultProofs.NoChallenger {
		return
	}
	c.historyKeepsUp(ctx, cfg, id)
	switch block, lacks, err := safeheads.ChainDir(c.dataDir, id).Lacking(ctx, old.URL, chain); {
	case err != nil:
		c.proofRisk("chain %d: it is not known whether the old op-node has this node's safe heads: %s", id, err)
	case lacks:
		c.proofRisk("chain %d: the old op-node names too late an L1 block for block %d, so its challenger attacks honest proposals: "+
			"stop it, and run op-node write-safe-heads --to %[1]d=<its SafeDB>", id, block)
	}
}

// storedNode is the node that would start on the data directory.
type storedNode struct {
	*checker
	cfg *config.Config
}

func (n storedNode) Gaps(ctx context.Context, id uint64) (safedb.Gaps, error) {
	finalized, err := n.finalized(ctx, n.cfg, id)
	if err != nil {
		return nil, err
	}
	extent, err := n.storedHistory(ctx, id)
	if err != nil {
		return nil, err
	}
	// Derivation resumes at the finalized block, or later.
	if extent.Next > finalized {
		return extent.Gaps, nil
	}
	if slices.Contains(n.replacing, id) && extent.Next > 0 {
		return extent.Gaps, nil // the rest is historyKeepsUp's
	}
	return append(extent.Gaps, safedb.Gap{From: extent.Next, To: finalized}), nil
}

func (n storedNode) Root(ctx context.Context, f *games.Factory, _ string) (common.Hash, error) {
	var outputs []eth.ChainIDAndOutput
	for _, chain := range f.Chains {
		root, err := n.outputRoot(ctx, chain.ID, f.Block(chain, f.At))
		if err != nil {
			return common.Hash{}, err
		}
		outputs = append(outputs, eth.ChainIDAndOutput{ChainID: eth.ChainIDFromUInt64(chain.ID), Output: root})
	}
	if !f.Super() {
		return common.Hash(outputs[0].Output), nil
	}
	return common.Hash(eth.SuperRoot(eth.NewSuperV1(f.At, outputs...))), nil
}

func (n storedNode) outputRoot(ctx context.Context, id, block uint64) (eth.Bytes32, error) {
	client, err := n.cfg.DialBlocks(ctx, n.log, sequence.ChainID(id))
	if err != nil {
		return eth.Bytes32{}, err
	}
	defer client.Close()
	head, err := client.InfoByLabel(ctx, eth.Unsafe)
	if err != nil {
		return eth.Bytes32{}, err
	}
	if head.NumberU64() < block {
		return eth.Bytes32{}, readiness.ErrWillDerive
	}
	ref, err := client.L2BlockRefByNumber(ctx, block) // which needs the body, as op-node's answer does
	if err != nil {
		return eth.Bytes32{}, err
	}
	output, err := client.OutputV0AtBlock(ctx, ref.Hash)
	if err != nil {
		return eth.Bytes32{}, err
	}
	return eth.OutputRoot(output), nil
}
