package network

import (
	"cmp"
	"maps"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
)

// edits are what tests have changed between blocks. A block of their own would change the numbers and times that tests count on.
type edits struct {
	roots    map[common.Hash]common.Hash // of edited states, by the root in their block's header
	baseFees map[common.Hash]*big.Int    // by the hash of the block before
}

func (e edits) clone() edits { return edits{maps.Clone(e.roots), maps.Clone(e.baseFees)} }

func (c *Chain) editedRoot(root common.Hash) common.Hash {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.edits.roots[root], root)
}

func (c *Chain) chosenBaseFee(parent *types.Header) *big.Int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.edits.baseFees) == 0 { // hashing is dear, and op-geth asks often
		return nil
	}
	if wei := c.edits.baseFees[parent.Hash()]; wei != nil {
		return new(big.Int).Set(wei)
	}
	return nil
}

// State returns a copy of the newest state.
func (c *Chain) State() (*state.StateDB, error) { return c.blocks.State() }

// Edit changes some accounts of the newest state.
func (c *Chain) Edit(change func(*state.StateDB), accounts ...common.Address) error {
	c.network.closeSlot()
	db, err := c.State()
	if err != nil {
		return err
	}
	change(db)
	db.IntermediateRoot(false)
	for _, account := range accounts {
		// A block that touches an empty account deletes it, and op-geth cannot seal one that deletes storage.
		if db.Exist(account) && db.Empty(account) && db.GetStorageRoot(account) != types.EmptyRootHash {
			db.SetNonce(account, 1, tracing.NonceChangeUnspecified)
		}
	}
	root, err := db.Commit(c.Head().Number.Uint64(), false, false)
	if err != nil {
		return err
	}
	if err := c.blocks.TrieDB().Commit(root, false); err != nil {
		return err
	}
	c.mu.Lock()
	c.edits.roots[c.Head().Root] = root
	c.mu.Unlock()
	return c.settleMempool()
}

// NextBaseFee returns that of the next block, in wei.
func (c *Chain) NextBaseFee() *big.Int {
	head := c.Head()
	return eip1559.CalcBaseFee(c.blocks.Config(), head, head.Time+1)
}

// SetNextBaseFee chooses it. Those of later blocks follow from it.
func (c *Chain) SetNextBaseFee(wei *big.Int) {
	c.network.closeSlot()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.edits.baseFees[c.Head().Hash()] = wei
}

// BaseFee returns that of a mined block, or of the next one.
func (c *Chain) BaseFee(number uint64) (wei *big.Int, known bool) {
	if header := c.blocks.GetHeaderByNumber(number); header != nil {
		return header.BaseFee, true
	}
	return c.NextBaseFee(), number == c.Head().Number.Uint64()+1
}
