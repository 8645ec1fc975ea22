package lonegeth

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
)

const (
	// slots is how many storage slots the blocks write.
	slots = 16
	// fillers is how many logs a block has beside that of its write. With them, about 300 blocks fill a map of the log index.
	fillers = 40
)

var (
	contract = common.HexToAddress("0x5702e")
	writer   = common.HexToAddress("0xca11e2")
)

// contractCode stores the second word of its input under the first, and logs both as topics. Then it logs the fillers.
func contractCode() []byte {
	p := program.New()
	arguments := func() { p.Push(32).Op(vm.CALLDATALOAD).Push(0).Op(vm.CALLDATALOAD) }
	arguments()
	p.Op(vm.SSTORE)
	arguments()
	p.Push(0).Push(0).Op(vm.LOG2)
	for i := range fillers {
		p.Push(i).Op(vm.DUP1, vm.DUP1, vm.DUP1).Push(0).Push(0).Op(vm.LOG4)
	}
	return p.Bytes()
}

// Chain is the blocks that op-geth should have. Its zero value has only the genesis.
type Chain struct {
	// Finalized is the number of the newest block that no Fork replaces.
	Finalized uint64

	blocks []*block // from number 1 on
	made   int      // counts those that were replaced too, so that no two blocks are alike
}

// block has one write to the contract.
type block struct {
	id          common.Hash
	slot, value common.Hash
	included    []*types.Transaction // of users

	// op-geth builds a block once, and gets the same payload ever after.
	hash    common.Hash
	payload json.RawMessage
}

// Head is the number of the newest block.
func (c *Chain) Head() uint64 { return uint64(len(c.blocks)) }

// Extend adds blocks. The first of them includes some transactions.
func (c *Chain) Extend(count int, included ...*types.Transaction) {
	for range count {
		c.made++
		id := crypto.Keccak256Hash(fmt.Append(nil, "block ", c.made))
		b := &block{id: id, slot: slotKey(int(id[0]) % slots), value: id, included: included}
		if id[1]%4 == 0 {
			b.value = common.Hash{} // which deletes the slot
		}
		c.blocks = append(c.blocks, b)
		included = nil
	}
}

// Fork replaces the blocks after one with some others.
func (c *Chain) Fork(after uint64, count int) {
	c.blocks = c.blocks[:after]
	c.Extend(count)
}

func (c *Chain) block(number uint64) *block { return c.blocks[number-1] }

// storage is the value of a slot after a block.
func (c *Chain) storage(slot common.Hash, number uint64) common.Hash {
	for _, b := range slices.Backward(c.blocks[:number]) {
		if b.slot == slot {
			return b.value
		}
	}
	return common.Hash{}
}

func slotKey(i int) common.Hash { return crypto.Keccak256Hash(fmt.Append(nil, "slot ", i)) }

// write is a deposit, so it needs no signature and no ether.
func (b *block) write() *types.Transaction {
	return types.NewTx(&types.DepositTx{
		SourceHash: b.id, From: writer, To: &contract, Value: new(big.Int), Gas: 500_000, Data: slices.Concat(b.slot[:], b.value[:]),
	})
}

// transactions begin with the L1 attributes, of which op-geth needs only the selector and the length.
func (b *block) transactions() []*types.Transaction {
	attributes := types.NewTx(&types.DepositTx{
		SourceHash: crypto.Keccak256Hash(b.id[:]), From: common.HexToAddress("0xdeaddeaddeaddeaddeaddeaddeaddeaddead0001"),
		To: &types.L1BlockAddr, Value: new(big.Int), Gas: 1_000_000,
		Data: common.RightPadBytes(types.JovianL1AttributesSelector, types.JovianL1AttributesLen),
	})
	return append([]*types.Transaction{attributes, b.write()}, b.included...)
}
