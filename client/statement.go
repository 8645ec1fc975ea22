package client

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/merkle"
)

// spec/certificates.md defines the hashes of this file.
var (
	statementDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/certificate/1"))
	signersDomain   = crypto.Keccak256Hash([]byte("op-shared-sequencer/signers/1"))
)

// Statement is what operators sign about a height after they have committed it. It says "agreed", not "safe".
type Statement struct {
	Set      common.Hash    `json:"set"`
	Height   hexutil.Uint64 `json:"height"`
	Subblock common.Hash    `json:"subblock"`
	Slot     hexutil.Uint64 `json:"slot"`
	Index    hexutil.Uint64 `json:"index"` // of the subblock in its slot
	// GivenUp is how many heights right before this one belong to a slot that was never sealed.
	GivenUp hexutil.Uint64 `json:"givenUp"`
	// Signers is the hash of those who sign this statement, Next of those who sign the next one.
	Signers common.Hash `json:"signers"`
	Next    common.Hash `json:"next"`
	// Extension is the hash of the set's Standing, its stamp with a second registry, or zero without one. Verifiers accept any value.
	Extension common.Hash   `json:"extension"`
	Blocks    []AgreedBlock `json:"blocks"` // ascending by chain
}

// AgreedBlock is a chain's block in the statement's slot, as far as it is agreed.
type AgreedBlock struct {
	ChainID        hexutil.Uint64 `json:"chainId"`
	Number         hexutil.Uint64 `json:"number"`
	State          BlockState     `json:"state"`
	Hash           common.Hash    `json:"hash"` // zero unless the block is sealed
	ParentHash     common.Hash    `json:"parentHash"`
	L1Origin       common.Hash    `json:"l1Origin"`
	L1OriginNumber hexutil.Uint64 `json:"l1OriginNumber"`
	Transactions   hexutil.Uint64 `json:"transactions"`
	GasUsed        hexutil.Uint64 `json:"gasUsed"`
	ReceiptsRoot   common.Hash    `json:"receiptsRoot"`
	// OrderRoot is the root of the TransactionLeaf of each transaction. Receipts do not name their transactions.
	OrderRoot common.Hash `json:"orderRoot"`
}

// BlockState says how far a block is agreed. It is a word in JSON.
type BlockState uint8

// The states of a block.
const (
	BlockOpen     BlockState = iota // it may get more transactions, or be given up
	BlockSealed                     // it is complete, and has its hash
	BlockDeferred                   // it is complete; the chain's next block states its hash as the parent's
)

var blockStates = []string{"open", "sealed", "deferred"}

func (s BlockState) String() string {
	if int(s) >= len(blockStates) {
		return fmt.Sprintf("state %d", uint8(s))
	}
	return blockStates[s]
}

// MarshalText implements encoding.TextMarshaler.
func (s BlockState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *BlockState) UnmarshalText(text []byte) error {
	i := slices.Index(blockStates, string(text))
	if i < 0 {
		return fmt.Errorf("the state of a block is %.20q: expected one of %q", text, blockStates)
	}
	*s = BlockState(i)
	return nil
}

// Leaf returns the block's hash in the tree of the statement's blocks.
func (b *AgreedBlock) Leaf() common.Hash { return hashWords(b.words()...) }

func (b *AgreedBlock) words() []common.Hash {
	return []common.Hash{
		word(b.ChainID), word(b.Number), word(b.State), b.Hash, b.ParentHash, b.L1Origin, word(b.L1OriginNumber),
		word(b.Transactions), word(b.GasUsed), b.ReceiptsRoot, b.OrderRoot,
	}
}

// TransactionLeaf returns a transaction's hash in the tree of its block's order. bundle is zero outside of bundles.
func TransactionLeaf(index uint64, tx, bundle common.Hash) common.Hash {
	return hashWords(word(index), tx, bundle)
}

// Block returns a chain's block, nil if the chain has none in the slot.
func (s *Statement) Block(chain uint64) *AgreedBlock {
	for i := range s.Blocks {
		if uint64(s.Blocks[i].ChainID) == chain {
			return &s.Blocks[i]
		}
	}
	return nil
}

func (s *Statement) leaves() []common.Hash {
	leaves := make([]common.Hash, len(s.Blocks))
	for i := range s.Blocks {
		leaves[i] = s.Blocks[i].Leaf()
	}
	return leaves
}

// BlocksRoot returns the root of the tree of the blocks.
func (s *Statement) BlocksRoot() common.Hash { return merkle.Root(s.leaves()) }

// Root commits to all of the statement but its set, height and subblock.
func (s *Statement) Root() common.Hash {
	return hashWords(word(s.Slot), word(s.Index), word(s.GivenUp), s.Signers, s.Next, s.Extension, s.BlocksRoot())
}

// Digest is what operators sign.
func (s *Statement) Digest() common.Hash { return crypto.Keccak256Hash(s.Preimage()) }

// Preimage is what Digest hashes, for signers that take no digest.
func (s *Statement) Preimage() []byte {
	return slices.Concat(statementDomain[:], s.Set[:], word(s.Height).Bytes(), s.Subblock[:], s.Root().Bytes())
}

// HandsOver says whether others sign the next statement.
func (s *Statement) HandsOver() bool { return s.Next != s.Signers }

// Signers are the operators who sign statements from one change of the set to the next.
type Signers struct {
	Epoch    hexutil.Uint64 `json:"epoch"`    // how many hand-overs came before
	Previous common.Hash    `json:"previous"` // hash of the signers before; zero in epoch 0
	Members  []Signer       `json:"members"`  // ascending by address
}

// Signer is an operator's signing address and its voting power.
type Signer struct {
	Address common.Address `json:"address"`
	Power   hexutil.Uint64 `json:"power"`
}

// Word returns the signer as contracts take it: the address, then the power in 12 bytes.
func (m Signer) Word() common.Hash {
	w := word(m.Power)
	copy(w[:], m.Address[:])
	return w
}

// Hash identifies the signers.
func (s *Signers) Hash() common.Hash {
	words := []common.Hash{signersDomain, word(s.Epoch), s.Previous}
	for _, m := range s.Members {
		words = append(words, m.Word())
	}
	return hashWords(words...)
}

// Quorum returns the least power above two thirds. A set's power is below 2^60.
func (s *Signers) Quorum() uint64 {
	var total uint64
	for _, m := range s.Members {
		total += uint64(m.Power)
	}
	return total*2/3 + 1
}

func word[T ~uint64 | ~uint8](n T) (w common.Hash) {
	binary.BigEndian.PutUint64(w[24:], uint64(n))
	return w
}

func hashWords(words ...common.Hash) common.Hash {
	data := make([]byte, 0, len(words)*common.HashLength)
	for _, w := range words {
		data = append(data, w[:]...)
	}
	return crypto.Keccak256Hash(data)
}
