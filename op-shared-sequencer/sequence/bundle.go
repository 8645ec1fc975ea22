package sequence

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Bundle is a list of transactions over one or more chains. They execute in this order, in one
// slot, all or none: if one cannot be included or reverts, no chain has any of them.
type Bundle struct {
	Items []BundleItem
	// Expiry is the last slot in which the bundle may be executed.
	Expiry Slot
	// Terms are the sender's further requirements, nil if there are none.
	Terms *Terms `rlp:"optional"`
}

// Terms are requirements that only some senders have. They are part of the bundle's hash, and
// every operator checks them.
type Terms struct {
	// First is the first slot in which the bundle may be executed; 0: any.
	First Slot
	// ReplacementID names a place in the operators' pools for one bundle of a signer. The pools
	// keep the one that pays most. Zero: none.
	ReplacementID common.Hash
	// Signature is by the owner of the replacement ID, over ReplacementText. Empty without an ID.
	Signature []byte
	// Conditions must be true when the bundle begins. They are ascending by chain, at most one for
	// each.
	Conditions []Condition
	// Rebate says that the bundle follows its first transaction, which is public. Its sender gets back what he pays
	// for gas, but at most this amount in wei. Who has signed the replacement ID pays for it, with the priority fees
	// of his transactions.
	Rebate uint64 `rlp:"optional"`
	// Follows is the hash of a transaction that the bundle comes right behind, on the chain of its first item: see Own.
	// Zero: none.
	Follows common.Hash `rlp:"optional"`
	// Logs are in the order of their items.
	Logs []RequiredLog `rlp:"optional"`
	// Intent is what the bundle stands for: see IntentBundle.
	Intent *intent.Intent `rlp:"optional"`
}

// Limits of conditions, by Terms.Cost. Nobody pays gas for checking them.
const (
	MaxConditionCost         = params.TransactionConditionalMaxCost // of a bundle
	MaxSubblockConditionCost = 4 * MaxConditionCost
)

// Cost returns the cost of checking the conditions: 1 for each condition, bound, account and slot.
func (t *Terms) Cost() int {
	if t == nil {
		return 0
	}
	cost := 0
	for i := range t.Conditions {
		c := &t.Conditions[i]
		cost++
		for _, bound := range []uint64{c.NumberMin, c.NumberMax, c.TimeMin, c.TimeMax} {
			if bound != 0 {
				cost++
			}
		}
		for _, a := range c.Accounts {
			cost += 1 + len(a.Slots)
		}
	}
	return cost
}

// Check says whether the terms are well formed and within the limit. Pools check that, and so do
// subblocks, because a leader can ignore its pool.
func (t *Terms) Check() error {
	switch {
	case t == nil:
		return nil
	case t.Cost() > MaxConditionCost:
		return fmt.Errorf("its conditions cost %d, expected at most %d (each one, bound, account and slot is 1)", t.Cost(), MaxConditionCost)
	case t.Rebate > 0 && t.Follows != (common.Hash{}):
		return errors.New("a rebate is for the bundle's first transaction: expected it among the items, and not by its hash")
	case !ascending(t.Conditions, func(c Condition) ChainID { return c.Chain }):
		return errors.New("its conditions are not ascending by chain, one for each")
	}
	return t.checkLogs()
}

// ReplacementText returns the text that the owner of a replacement ID signs, as a personal message
// (EIP-191). It has the hash of the bundle without the signature. Every account has its own IDs.
func (b *Bundle) ReplacementText() string {
	unsigned, terms := *b, *b.Terms
	terms.Signature = nil
	unsigned.Terms = &terms
	return fmt.Sprintf("Replacement %s is bundle %s", terms.ReplacementID.Hex(), unsigned.Hash().Hex())
}

// Condition must be true on one of the bundle's chains. It is about the header of the block under
// construction, and about the state before the bundle. It has the meaning of the options of
// eth_sendRawTransactionConditional. Bounds are inclusive; 0 is no bound.
type Condition struct {
	Chain     ChainID
	NumberMin uint64
	NumberMax uint64
	TimeMin   uint64
	TimeMax   uint64
	Accounts  []KnownAccount // ascending by address
}

// KnownAccount requires the storage root of an account, as of the parent block, or the values of
// some of its slots.
type KnownAccount struct {
	Address     common.Address
	StorageRoot common.Hash // zero: any
	Slots       []KnownSlot // ascending by key
}

// KnownSlot is a storage slot and its value.
type KnownSlot struct{ Key, Value common.Hash }

// Conditional returns the condition in op-geth's form.
func (c *Condition) Conditional() *types.TransactionConditional {
	out := &types.TransactionConditional{KnownAccounts: make(types.KnownAccounts, len(c.Accounts))}
	if c.NumberMin != 0 {
		out.BlockNumberMin = new(big.Int).SetUint64(c.NumberMin)
	}
	if c.NumberMax != 0 {
		out.BlockNumberMax = new(big.Int).SetUint64(c.NumberMax)
	}
	if c.TimeMin != 0 {
		out.TimestampMin = &c.TimeMin
	}
	if c.TimeMax != 0 {
		out.TimestampMax = &c.TimeMax
	}
	for _, a := range c.Accounts {
		known := types.KnownAccount{StorageSlots: make(map[common.Hash]common.Hash, len(a.Slots))}
		if a.StorageRoot != (common.Hash{}) {
			known.StorageRoot = &a.StorageRoot
		}
		for _, s := range a.Slots {
			known.StorageSlots[s.Key] = s.Value
		}
		out.KnownAccounts[a.Address] = known
	}
	return out
}

// First returns the first slot in which the bundle may be executed.
func (b *Bundle) First() Slot {
	if b.Terms == nil {
		return 0
	}
	return b.Terms.First
}

// BundleItem is a signed transaction or a relay step. A relay step executes, on Chain, the L2ToL2
// messages that the bundle has sent there so far and not relayed yet. The operator's relayer key
// signs its transactions when the step runs.
type BundleItem struct {
	Chain       ChainID
	Transaction []byte // EIP-2718 envelope; empty for a relay step
	// MayRevert says that the bundle goes on if this transaction reverts. It is then in the block.
	MayRevert bool `rlp:"optional"`
	// Sync says that the transaction may call other chains. If it does, the leader brackets it: see Executions.
	Sync bool `rlp:"optional"`
}

// encodedItem has Sync as syncFlag. Released versions and their vectors have made a 1 in that place invalid for good.
type encodedItem struct {
	Chain       ChainID
	Transaction []byte
	MayRevert   bool  `rlp:"optional"`
	Sync        uint8 `rlp:"optional"`
}

const syncFlag = 2

// EncodeRLP implements rlp.Encoder.
func (i BundleItem) EncodeRLP(w io.Writer) error {
	e := encodedItem{Chain: i.Chain, Transaction: i.Transaction, MayRevert: i.MayRevert}
	if i.Sync {
		e.Sync = syncFlag
	}
	return rlp.Encode(w, &e)
}

// DecodeRLP implements rlp.Decoder.
func (i *BundleItem) DecodeRLP(s *rlp.Stream) error {
	var e encodedItem
	if err := s.Decode(&e); err != nil {
		return err
	}
	if e.Sync != 0 && e.Sync != syncFlag {
		return fmt.Errorf("an item's fourth field is %d, expected %d", e.Sync, syncFlag)
	}
	*i = BundleItem{e.Chain, e.Transaction, e.MayRevert, e.Sync == syncFlag}
	return nil
}

// Relay says whether the item is a relay step.
func (i *BundleItem) Relay() bool { return len(i.Transaction) == 0 }

var bundleDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/bundle/1"))

// Hash identifies the bundle: keccak256(domain ‖ rlp).
func (b *Bundle) Hash() common.Hash {
	return crypto.Keccak256Hash(bundleDomain[:], b.Encode())
}

// Encode returns the canonical encoding: RLP of the fields in their order.
func (b *Bundle) Encode() []byte {
	enc, err := rlp.EncodeToBytes(b)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}

// DecodeBundle decodes a bundle.
func DecodeBundle(data []byte) (*Bundle, error) {
	b := new(Bundle)
	if err := rlp.DecodeBytes(data, b); err != nil {
		return nil, fmt.Errorf("%w bundle: %w", ErrMalformed, err)
	}
	if !bytes.Equal(b.Encode(), data) { // optional fields can be written although they are empty
		return nil, fmt.Errorf("%w bundle: not the canonical encoding", ErrMalformed)
	}
	return b, nil
}

// Chains returns the chains of the bundle, in the order in which they first appear. A Sync item may call others.
func (b *Bundle) Chains() []ChainID {
	var out []ChainID
	seen := map[ChainID]bool{}
	for _, it := range b.Items {
		if !seen[it.Chain] {
			seen[it.Chain] = true
			out = append(out, it.Chain)
		}
	}
	return out
}

// BundleOf returns the bundle that some steps executed, as Subblock.Bundles yields them. If the
// steps are the whole bundle in its order, the result has the hash that is in the steps. Steps are
// less than that only if some transactions of the bundle are in earlier blocks already.
func BundleOf(steps []Step) *Bundle {
	b := &Bundle{Expiry: steps[0].Expiry, Terms: steps[0].Terms}
	steps, _ = Own(steps)
	for i, st := range steps {
		if st.Carrier {
			continue
		}
		if st.Relay {
			// One relay step has a transaction for each message. There are never two in a row on
			// one chain: the second would have nothing to relay.
			followsRelay := i > 0 && steps[i-1].Relay && !steps[i-1].Carrier
			if !followsRelay || steps[i-1].Chain != st.Chain {
				b.Items = append(b.Items, BundleItem{Chain: st.Chain})
			}
			continue
		}
		for _, tx := range st.Transactions {
			b.Items = append(b.Items, BundleItem{Chain: st.Chain, Transaction: tx, MayRevert: st.MayRevert, Sync: st.Sync})
		}
	}
	return b
}
