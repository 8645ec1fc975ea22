// Package sequence has the types that operators agree on: slots, their subblocks, the steps in them,
// bundles and seals, with their encoding and hashes. It does no I/O.
package sequence

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Slot is an L2 timestamp, in seconds since the Unix epoch. Every chain that has a block at
// this timestamp has one block in the slot.
type Slot uint64

// ChainID is the EIP-155 chain ID of a rollup. Chain IDs above 64 bits cannot join
// a set: op-supernode and the engines name chains by 64 bits.
type ChainID uint64

// ID returns the chain ID in upstream's type.
func (c ChainID) ID() eth.ChainID { return eth.ChainIDFromUInt64(uint64(c)) }

func (c ChainID) String() string { return fmt.Sprintf("%d", uint64(c)) }

// Subblock is the unit that operators agree on: the next part of one global order of
// transactions over all chains. A slot has one or more subblocks. The first one opens a
// block on each chain, and the last one seals the blocks.
type Subblock struct {
	Slot  Slot
	Index uint64 // 0 for the first subblock of the slot
	// Parent is the hash of the subblock before this one: in the same slot, or the
	// last of the slot before. Zero at the start of an agreement history.
	Parent   common.Hash
	Openings []Opening // ascending by chain; only in the subblock with index 0
	Steps    []Step    // the global order
	// Results has the result of the steps so far for each open block, ascending by
	// chain. An operator that has other results rejects the subblock.
	Results []Result
	Seals   []Seal // ascending by chain; one for each opened chain, only in the last subblock
	// Lane is nil if the subblock has nothing about encrypted bundles.
	Lane *Lane `rlp:"nil,optional"`
	// Version is the protocol version whose rules the subblock follows. Version 1 does not state it.
	Version uint64 `rlp:"optional"`
	// Endings are ascending by tag. Version 1 has none.
	Endings []Ending `rlp:"optional"`
}

// Protocol returns the subblock's protocol version.
func (s *Subblock) Protocol() uint64 { return max(s.Version, protocol.V1) }

// Last says whether the subblock seals its slot.
func (s *Subblock) Last() bool { return len(s.Seals) > 0 }

// Opening starts a chain's block in a slot: its parent and the payload attributes
// that the block's execution depends on (Engine API, with the OP Stack's fields).
// The timestamp is the slot's; withdrawals are the empty list since Canyon.
type Opening struct {
	Chain            ChainID
	ParentHash       common.Hash
	ParentNumber     uint64
	L1Origin         eth.BlockID
	PrevRandao       common.Hash
	FeeRecipient     common.Address
	ParentBeaconRoot common.Hash
	GasLimit         uint64
	EIP1559Params    []byte   // 8 bytes since Holocene, else empty
	MinBaseFee       []uint64 // one value in wei since Jovian, else empty
	NoTxPool         bool     // the block takes no user transactions and no cross-chain work
	Deposits         [][]byte // the forced transactions, as EIP-2718 envelopes
}

// Step is a run of transactions on one chain, at one place of the global order.
type Step struct {
	Chain ChainID
	// Bundle is the hash of the bundle the step belongs to, zero for plain
	// transactions. The steps of a bundle are consecutive.
	Bundle common.Hash
	// Relay says that the operator made the transactions for a relay step of the bundle.
	Relay bool
	// Expiry is the bundle's, 0 for plain transactions. It is here so that the steps have the
	// whole bundle: with BundleOf every operator can check that it is complete.
	Expiry       Slot
	Transactions [][]byte // EIP-2718 envelopes
	// MayRevert says that the transactions are of bundle items that may revert.
	MayRevert bool `rlp:"optional"`
	// Terms are the bundle's. Only its first step has them.
	Terms *Terms `rlp:"nil,optional"`
	// Kind is stated from protocol version 2 on. Works has the kind in every version.
	Kind StepKind `rlp:"optional"`
	// Sync is the bundle item's. Carrier says that a relay step belongs to such an item's bracket, and to no item of its own.
	Sync    bool `rlp:"optional"`
	Carrier bool `rlp:"optional"`
	// Reason says why a Sync step has no bracket, from protocol version 4 on.
	Reason *Reason `rlp:"nil,optional"`
}

// Rebate is what the sender of the step's first transaction gets back at most, in wei: see Terms.
func (s *Step) Rebate() uint64 {
	if s.Terms == nil {
		return 0
	}
	return s.Terms.Rebate
}

// Result commits to the open block of a chain after the steps so far.
type Result struct {
	Chain        ChainID
	Transactions uint64 // in the block so far, deposits included
	GasUsed      uint64
	ReceiptsRoot common.Hash
}

// Seal names a chain's block in a slot.
type Seal struct {
	Chain ChainID
	// BlockHash is zero if too few operators can run the chain at the moment to agree on
	// the hash. The content of the block is agreed on nevertheless, and determines the hash.
	// The opening of the chain's next block has it.
	BlockHash common.Hash
	Number    uint64
	// The roots are all of the header that does not follow from running the block without its tries. With them a voter's
	// client validates the block, and need not build it. A leader states them from protocol version 3 on.
	StateRoot       common.Hash `rlp:"optional"`
	WithdrawalsRoot common.Hash `rlp:"optional"` // zero before Isthmus
}

// HasRoots says whether the seal states its block's roots.
func (s *Seal) HasRoots() bool {
	return s.StateRoot != (common.Hash{}) || s.WithdrawalsRoot != (common.Hash{})
}

// Deferred says whether the seal leaves the block's hash open.
func (s *Seal) Deferred() bool { return s.BlockHash == (common.Hash{}) }

// ErrMalformed wraps every reason why a subblock or bundle is not well formed.
var ErrMalformed = errors.New("malformed")

// Check says whether the subblock is well formed on its own: everything that needs
// neither state nor the subblocks before it.
func (s *Subblock) Check() error {
	fail := func(format string, args ...any) error {
		return fmt.Errorf("%w subblock %d of slot %d: %s", ErrMalformed, s.Index, s.Slot, fmt.Sprintf(format, args...))
	}
	if s.Version == protocol.V1 || s.Version > protocol.Highest() {
		return fail("it states protocol version %d: expected none, or %d to %d", s.Version, protocol.V2, protocol.Highest())
	}
	if (s.Index == 0) != (len(s.Openings) > 0) {
		return fail("%d openings: the first subblock of a slot opens its blocks, no other does", len(s.Openings))
	}
	if !ascending(s.Openings, func(o Opening) ChainID { return o.Chain }) {
		return fail("openings are not ascending by chain")
	}
	if !ascending(s.Results, func(r Result) ChainID { return r.Chain }) {
		return fail("results are not ascending by chain")
	}
	if !ascending(s.Seals, func(s Seal) ChainID { return s.Chain }) {
		return fail("seals are not ascending by chain")
	}
	if s.Last() && len(s.Seals) != len(s.Results) {
		return fail("%d seals for %d open blocks", len(s.Seals), len(s.Results))
	}
	for _, seal := range s.Seals {
		if seal.HasRoots() && (s.Protocol() < protocol.V3 || seal.Deferred()) {
			return fail("the seal of chain %s has roots, which need a block hash and protocol version %d", seal.Chain, protocol.V3)
		}
	}
	open := make(map[ChainID]bool, len(s.Results))
	for i, r := range s.Results {
		open[r.Chain] = true
		if s.Last() && s.Seals[i].Chain != r.Chain {
			return fail("chain %s has a result and no seal", r.Chain)
		}
	}
	for _, o := range s.Openings {
		if !open[o.Chain] {
			return fail("chain %s is opened and has no result", o.Chain)
		}
		if n := len(o.EIP1559Params); n != 0 && n != 8 {
			return fail("chain %s: %d bytes of EIP-1559 parameters", o.Chain, n)
		}
		if len(o.MinBaseFee) > 1 {
			return fail("chain %s: %d minimum base fees", o.Chain, len(o.MinBaseFee))
		}
	}
	if s.Index == 0 && len(s.Openings) != len(s.Results) {
		return fail("%d openings for %d open blocks", len(s.Openings), len(s.Results))
	}
	for i, st := range s.Steps {
		if !open[st.Chain] {
			return fail("step %d is on chain %s, which has no open block", i, st.Chain)
		}
		if len(st.Transactions) == 0 {
			return fail("step %d has no transactions", i)
		}
		if err := st.checkKind(); err != nil {
			return fail("step %d: %v", i, err)
		}
		if st.Bundle == (common.Hash{}) && st.hasBundleFields() {
			return fail("step %d belongs to no bundle, and has fields that only a bundle's steps have", i)
		}
	}
	if err := s.checkBundles(); err != nil {
		return fail("%v", err)
	}
	if err := s.checkEndings(); err != nil {
		return fail("%v", err)
	}
	return nil
}

// hasBundleFields says whether a step sets a field that only a bundle's steps have.
func (s *Step) hasBundleFields() bool {
	ofBundle := s.Expiry != 0 || s.Terms != nil
	ofItem := s.Relay || s.MayRevert
	ofBracket := s.bracketed() || s.Reason != nil
	return ofBundle || ofItem || ofBracket
}

// checkBundles says whether the steps of each bundle fit together.
func (s *Subblock) checkBundles() error {
	cost := 0
	for run := range s.Bundles() {
		if err := run[0].Terms.Check(); err != nil {
			return fmt.Errorf("bundle %s: %w", run[0].Bundle, err)
		}
		if in := run[0].Intent(); in != nil {
			if len(run) != len(in.Chains) || slices.ContainsFunc(run, func(st Step) bool { return len(st.Transactions) != 1 }) {
				return fmt.Errorf("bundle %s has an intent: expected one step with one transaction for each of its chains", run[0].Bundle)
			}
			if err := BundleOf(run).CheckIntent(); err != nil {
				return fmt.Errorf("bundle %s: %w", run[0].Bundle, err)
			}
		}
		if err := checkBrackets(run, s.Protocol()); err != nil {
			return fmt.Errorf("bundle %s: %w", run[0].Bundle, err)
		}
		if v := run[0].Terms.Version(); v > s.Protocol() {
			return fmt.Errorf("the terms of bundle %s need protocol version %d", run[0].Bundle, v)
		}
		if cost += run[0].Terms.Cost(); cost > MaxSubblockConditionCost {
			return fmt.Errorf("the conditions of its bundles cost more than %d", MaxSubblockConditionCost)
		}
		if own, led := Own(run); led && (run[0].Chain != own[0].Chain || !run[0].MayRevert) {
			return fmt.Errorf("bundle %s has the transaction that it follows on another chain than its first, or in a step that may not revert", run[0].Bundle)
		}
		for i, st := range run {
			switch {
			case st.Expiry != run[0].Expiry:
				return fmt.Errorf("bundle %s has two expiries", st.Bundle)
			case i > 0 && st.Terms != nil:
				return fmt.Errorf("bundle %s has its terms in a step that is not its first", st.Bundle)
			case st.Relay && st.MayRevert:
				return fmt.Errorf("bundle %s has a relay step that may revert", st.Bundle)
			}
		}
	}
	return nil
}

// Bundles yields the steps of each bundle, in order.
func (s *Subblock) Bundles() iter.Seq[[]Step] {
	return func(yield func([]Step) bool) {
		for w := range Works(s.Steps) {
			if w.Kind == BundleStep && !yield(w.Steps) {
				return
			}
		}
	}
}

// FirstBundle returns the steps of the bundle that the first step is of. If it is of none, they are those before the next
// bundle.
func FirstBundle(steps []Step) []Step {
	n := 1
	for n < len(steps) && steps[n].Bundle == steps[0].Bundle {
		n++
	}
	return steps[:n]
}

func ascending[T any](list []T, chain func(T) ChainID) bool {
	for i := 1; i < len(list); i++ {
		if chain(list[i-1]) >= chain(list[i]) {
			return false
		}
	}
	return true
}

// subblockDomain makes the hash of a subblock different from all other hashes that operators sign.
var subblockDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/subblock/1"))

// Hash identifies the subblock: keccak256(domain ‖ rlp). A contract can compute it from the
// encoding.
func (s *Subblock) Hash() (hash common.Hash) {
	h := crypto.NewKeccakState()
	_, _ = h.Write(subblockDomain[:])
	if err := rlp.Encode(h, s); err != nil { // spares a copy of what may be megabytes
		panic(err)
	}
	h.Sum(hash[:0])
	return hash
}

// HashSubblock returns the hash of the subblock with an encoding.
func HashSubblock(encoding []byte) common.Hash {
	return crypto.Keccak256Hash(subblockDomain[:], encoding)
}

// Encode returns the canonical encoding: RLP of the fields in their order.
func (s *Subblock) Encode() []byte {
	b, err := rlp.EncodeToBytes(s)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return b
}

// DecodeSubblock decodes a subblock and checks that it is well formed.
func DecodeSubblock(data []byte) (*Subblock, error) {
	s := new(Subblock)
	if err := rlp.DecodeBytes(data, s); err != nil {
		return nil, fmt.Errorf("%w subblock: %w", ErrMalformed, err)
	}
	if !bytes.Equal(s.Encode(), data) { // optional fields can be written although they are empty
		return nil, fmt.Errorf("%w subblock: not the canonical encoding", ErrMalformed)
	}
	return s, s.Check()
}

// NewOpening makes an opening from the attributes of upstream's attributes builder.
func NewOpening(chain ChainID, parent, l1Origin eth.BlockID, a *eth.PayloadAttributes) (Opening, error) {
	emptyWithdrawals := a.Withdrawals != nil && len(*a.Withdrawals) == 0
	if a.GasLimit == nil || a.ParentBeaconBlockRoot == nil || !emptyWithdrawals {
		return Opening{}, fmt.Errorf("chain %s: attributes from before Ecotone cannot be sequenced together", chain)
	}
	o := Opening{
		Chain: chain, ParentHash: parent.Hash, ParentNumber: parent.Number, L1Origin: l1Origin,
		PrevRandao: common.Hash(a.PrevRandao), FeeRecipient: a.SuggestedFeeRecipient,
		ParentBeaconRoot: *a.ParentBeaconBlockRoot, GasLimit: uint64(*a.GasLimit), NoTxPool: a.NoTxPool,
	}
	if a.EIP1559Params != nil {
		o.EIP1559Params = append([]byte(nil), a.EIP1559Params[:]...)
	}
	if a.MinBaseFee != nil {
		o.MinBaseFee = []uint64{*a.MinBaseFee}
	}
	for _, tx := range a.Transactions {
		o.Deposits = append(o.Deposits, tx)
	}
	return o, nil
}

// Attributes returns the payload attributes of the opening, at the slot's timestamp.
func (o *Opening) Attributes(slot Slot) *eth.PayloadAttributes {
	gasLimit, root := eth.Uint64Quantity(o.GasLimit), o.ParentBeaconRoot
	a := &eth.PayloadAttributes{
		Timestamp: hexutil.Uint64(slot), PrevRandao: eth.Bytes32(o.PrevRandao), SuggestedFeeRecipient: o.FeeRecipient,
		Withdrawals: &types.Withdrawals{}, ParentBeaconBlockRoot: &root, NoTxPool: o.NoTxPool, GasLimit: &gasLimit,
	}
	if len(o.EIP1559Params) == 8 {
		p := eth.Bytes8(o.EIP1559Params)
		a.EIP1559Params = &p
	}
	if len(o.MinBaseFee) == 1 {
		fee := o.MinBaseFee[0]
		a.MinBaseFee = &fee
	}
	for _, tx := range o.Deposits {
		a.Transactions = append(a.Transactions, tx)
	}
	return a
}

// Parent returns the block on which the opening builds.
func (o *Opening) Parent() eth.BlockID {
	return eth.BlockID{Hash: o.ParentHash, Number: o.ParentNumber}
}
