// Package crossing keeps a chain on the upgrade transactions with which it has crossed Lagoon.
//
// Those of a release need not be those of the release before. A node that derived Lagoon's first block again with its own
// would leave the chain. So it takes them from that block, and records them if they differ, in case its client loses the block.
//
// Only a block that the node has derived from L1 counts in general. Otherwise the key that signs gossip, or a set, could choose
// the upgrade. A block that is only agreed counts if it has the bundle that our earlier releases had built in.
package crossing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	recordFile    = "lagoon-upgrade.json"
	recordVersion = 1
)

// earlierBundle is the derive.LagoonBundleID of op-node v1.19.6, on which our releases up to v0.1.6 are built.
var earlierBundle = common.HexToHash("0x240058c9227f439e778bedcc17ff999ddbf2517327af0f8c11cab1d980277d44")

type record struct {
	Version      int             `json:"version"`
	Genesis      common.Hash     `json:"genesis"`
	Block        uint64          `json:"block"`
	Transactions []hexutil.Bytes `json:"transactions"`
}

// Decides says whether a chain's own block decides. It does not if the operator has given a bundle, nor for a chain of the
// Superchain Registry: all of those cross with the final one, so another block is a fork.
func Decides(chain *rollup.Config, givenBundle []byte) bool {
	_, hasUpgrade := schedule.Of(chain).Upgrades(chain.Genesis.L2Time)[forks.Lagoon]
	if !hasUpgrade || len(givenBundle) > 0 {
		return false
	}
	listed, err := registry.Find("", chain.L2ChainID.Uint64())
	return err != nil || listed.Rollup.Genesis.L2 != chain.Genesis.L2
}

// Chain implements rollup.LagoonCrossing, for a chain of which Decides is true.
type Chain struct {
	Rollup *rollup.Config
	Dir    string // op-supernode's, for this chain
	// Derived and Agreed return the transactions of a block that is safe, or in the ledger. They return none if there is no such block.
	Derived func(ctx context.Context, number uint64) ([]hexutil.Bytes, error)
	Agreed  func(number uint64) ([]hexutil.Bytes, error)

	mu    sync.Mutex
	known bool
	other []hexutil.Bytes
}

// Upgrade keeps its first answer. Ask before derivation begins, which takes the safe head back.
func (c *Chain) Upgrade(ctx context.Context) ([]hexutil.Bytes, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known {
		return c.other, nil
	}
	number, err := c.Rollup.TargetBlockNumber(schedule.Of(c.Rollup)[forks.Lagoon])
	if err != nil {
		return nil, err
	}
	other, err := c.recorded(number)
	if err == nil && len(other) == 0 {
		other, err = c.learn(ctx, number)
	}
	if err != nil {
		return nil, err
	}
	c.known, c.other = true, other
	return other, nil
}

func (c *Chain) recorded(number uint64) ([]hexutil.Bytes, error) {
	path := filepath.Join(c.Dir, recordFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r record
	err = json.Unmarshal(data, &r)
	if err == nil && r.Version == recordVersion {
		err = checked.JSON[record](nil, data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: delete it, and op-node writes it again from its client's block", path, err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("%s has version %d, expected %d: start the release that wrote it", path, r.Version, recordVersion)
	}
	if r.Genesis != c.Rollup.Genesis.L2.Hash || r.Block != number { // of another chain, or of another time of the fork
		return nil, nil
	}
	return r.Transactions, nil
}

// find returns the chain's upgrade transactions, unless they are this release's.
func (c *Chain) find(ctx context.Context, number uint64) ([]hexutil.Bytes, error) {
	agreed, err := c.Agreed(number)
	if err != nil {
		return nil, err
	}
	if other := derive.OtherLagoonUpgrade(agreed); derive.LagoonBundleID(other) == earlierBundle {
		return other, nil
	}
	derived, err := c.Derived(ctx, number)
	return derive.OtherLagoonUpgrade(derived), err
}

func (c *Chain) learn(ctx context.Context, number uint64) ([]hexutil.Bytes, error) {
	other, err := c.find(ctx, number)
	if err != nil {
		return nil, fmt.Errorf("reading block %d: %w", number, err)
	}
	if len(other) == 0 {
		return nil, nil
	}
	data, err := json.Marshal(record{recordVersion, c.Rollup.Genesis.L2.Hash, number, other})
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return nil, err
	}
	return other, durable.Replace(durable.OS{}, filepath.Join(c.Dir, recordFile), checked.WithSum(nil, data))
}
