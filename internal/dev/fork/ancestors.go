package fork

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// recentBlocks is how many blocks, up to the fork's, a backend may lack or a reorg may replace. Each costs a request to learn its
// hash, so older ones are taken by their numbers.
const recentBlocks = 64

// Block is what a fork needs of one. A whole header could be of any upgrade, and of any client.
type Block struct {
	Number, Timestamp hexutil.Uint64
	Hash, ParentHash  common.Hash
	BaseFeePerGas     *hexutil.Big
	LogsBloom         hexutil.Bytes
	Transactions      []transactionHash
}

// UnmarshalJSON refuses a block that lacks what every chain's have.
func (b *Block) UnmarshalJSON(text []byte) error {
	var required struct{ Number, Timestamp, Hash, ParentHash *string }
	if err := json.Unmarshal(text, &required); err != nil {
		return err
	}
	for _, field := range []*string{required.Number, required.Timestamp, required.Hash, required.ParentHash} {
		if field == nil {
			return errors.New("it has answered with a block that lacks its number, time or hashes")
		}
	}
	type plain Block
	return json.Unmarshal(text, (*plain)(b))
}

// checkIs compares the hashes only if the block's is known.
func (b *Block) checkIs(number hexutil.Uint64, hash common.Hash) error {
	if number != b.Number {
		return fmt.Errorf("it has answered with block %d for block %d", number, b.Number)
	}
	if hash != b.Hash && b.Hash != (common.Hash{}) {
		return fmt.Errorf("its block %d is %s, and the fork's is %s: after a reorg, fork another block", number, hash.TerminalString(), b.Hash.TerminalString())
	}
	return nil
}

// transactionHash is an entry of a block, which has either the hash or the whole transaction.
type transactionHash common.Hash

func (h *transactionHash) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return json.Unmarshal(text, (*common.Hash)(h))
	}
	whole := struct{ Hash *common.Hash }{(*common.Hash)(h)}
	return json.Unmarshal(text, &whole)
}

// runner is Origin.persist or Origin.tryOnce.
type runner func(what string, try func() error) error

// ancestor follows the parents' hashes back from the fork's block. It returns nil if they end before that number, as an anvil's may.
func (o *Origin) ancestor(number uint64, run runner) (*Block, error) {
	for {
		child := o.nearest(number)
		if uint64(child.Number) == number {
			return child, nil
		}
		if child.ParentHash == (common.Hash{}) {
			return nil, nil
		}
		what := fmt.Sprintf("eth_getBlockByHash of block %d, for the fork at block %d", child.Number-1, o.Block.Number)
		if err := run(what, func() error { return o.learnParent(child) }); err != nil {
			return nil, err
		}
	}
}

// nearest returns the ancestor of a number up to the fork's, or else the oldest that is known.
func (o *Origin) nearest(number uint64) *Block {
	o.mu.Lock()
	defer o.mu.Unlock()
	back := min(uint64(o.Block.Number)-number, uint64(len(o.ancestors)))
	if back == 0 {
		return &o.Block
	}
	return o.ancestors[back-1]
}

func (o *Origin) learnParent(child *Block) error {
	named := &Block{Number: child.Number - 1, Hash: child.ParentHash}
	parent, err := askFor[*Block](o, question{of: named, method: "eth_getBlockByHash", args: []any{nil, false}})
	if err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if isNext := int(o.Block.Number-child.Number) == len(o.ancestors); isNext { // another reader may have been quicker
		o.ancestors = append(o.ancestors, parent)
	}
	return nil
}

// isOld says whether a block lies before the recent ones.
func (o *Origin) isOld(number uint64) bool {
	return uint64(o.Block.Number) >= recentBlocks && number <= uint64(o.Block.Number)-recentBlocks
}

// recent returns the ancestor of a number up to the fork's, or nil if it has to be taken by that number.
func (o *Origin) recent(number uint64) (*Block, error) {
	if o.isOld(number) {
		return nil, nil
	}
	return o.ancestor(number, o.persist)
}

// findRecent returns the newest of the recent blocks that fits, or nil.
func (o *Origin) findRecent(fits func(*Block) bool) (*Block, error) {
	for back := range uint64(o.Block.Number) + 1 {
		b, err := o.recent(uint64(o.Block.Number) - back)
		if b == nil || fits(b) {
			return b, err
		}
	}
	return nil, nil
}

// HashOf is BLOCKHASH of the origin's blocks. It has no error but Failure.
func (o *Origin) HashOf(number uint64) common.Hash {
	if number > uint64(o.Block.Number) {
		return common.Hash{}
	}
	if b, _ := o.ancestor(number, o.tryOnce); b != nil {
		return b.Hash
	}
	return common.Hash{}
}
