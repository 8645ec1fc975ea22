package client

import (
	"encoding/json"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// BundleArgs is a bundle as it is sent. Unknown fields are refused: otherwise a misspelt or newer option
// would be ignored.
type BundleArgs struct {
	Items []ItemArgs `json:"items"`
	// ExpirySlot is the last slot the bundle may be executed in.
	ExpirySlot *hexutil.Uint64 `json:"expirySlot,omitempty"`
	// MaxSlots replaces ExpirySlot: how many slots the bundle may wait, the current one included.
	// Without both, the operator's default counts.
	MaxSlots *hexutil.Uint64 `json:"maxSlots,omitempty"`
	// FirstSlot is the first slot the bundle may be executed in.
	FirstSlot *hexutil.Uint64 `json:"firstSlot,omitempty"`
	// ReplacementID names a place for one pending bundle of a signer. Another bundle with the same ID
	// and signer replaces that bundle if it bids a tenth more. ReplacementSignature is over
	// ReplacementText, as a personal message (EIP-191). Any account may sign; every
	// account has its own IDs. The text has the expiry slot, so send expirySlot and not maxSlots.
	ReplacementID        *common.Hash  `json:"replacementId,omitempty"`
	ReplacementSignature hexutil.Bytes `json:"replacementSignature,omitempty"`
	// Conditions must be true when the bundle begins. It waits for that until it expires.
	Conditions []ConditionArgs `json:"conditions,omitempty"`
	// Rebate says that the bundle follows its first transaction, which is public: its sender gets back what he pays
	// for gas, at most this amount in wei, from the priority fees of who has signed ReplacementID.
	Rebate *hexutil.Uint64 `json:"rebate,omitempty"`
	// Follows is the hash of a public transaction that the bundle comes right behind, on the chain of its first item.
	Follows *common.Hash `json:"follows,omitempty"`
}

// ItemArgs is an item of a bundle. It has either Tx or Relay.
type ItemArgs struct {
	ChainID *hexutil.Uint64 `json:"chainId"`
	Tx      hexutil.Bytes   `json:"tx,omitempty"` // EIP-2718 envelope
	Relay   bool            `json:"relay,omitempty"`
	// MayRevert says that the bundle goes on if this transaction reverts. It is then in the block.
	MayRevert bool `json:"mayRevert,omitempty"`
	// Sync says that the transaction may call contracts of other chains.
	Sync bool `json:"sync,omitempty"`
	// Logs are what the transaction has to emit.
	Logs []RequiredLog `json:"logs,omitempty"`

	unsigned *unsignedItem
}

// Transaction is an item with a signed transaction.
func Transaction(chain uint64, raw []byte) ItemArgs {
	return ItemArgs{ChainID: (*hexutil.Uint64)(&chain), Tx: raw}
}

// RelayStep is an item that executes, on a chain, the messages that the bundle has sent there so far.
func RelayStep(chain uint64) ItemArgs {
	return ItemArgs{ChainID: (*hexutil.Uint64)(&chain), Relay: true}
}

// ConditionArgs has the options of eth_sendRawTransactionConditional, for one of the bundle's chains. The
// bounds are inclusive, and for the block that the bundle would be in.
type ConditionArgs struct {
	ChainID        *hexutil.Uint64 `json:"chainId"`
	BlockNumberMin *hexutil.Uint64 `json:"blockNumberMin,omitempty"`
	BlockNumberMax *hexutil.Uint64 `json:"blockNumberMax,omitempty"`
	TimestampMin   *hexutil.Uint64 `json:"timestampMin,omitempty"`
	TimestampMax   *hexutil.Uint64 `json:"timestampMax,omitempty"`
	KnownAccounts  KnownAccounts   `json:"knownAccounts,omitempty"` // storage root, or slots with their values
}

// KnownAccounts is what a condition requires of the storage of accounts.
type KnownAccounts map[common.Address]KnownAccount

// KnownAccount requires either an account's storage root, or the values of some of its slots.
type KnownAccount struct {
	StorageRoot  *common.Hash
	StorageSlots map[common.Hash]common.Hash
}

// MarshalJSON writes the root if there is one, and otherwise the slots.
func (k KnownAccount) MarshalJSON() ([]byte, error) {
	if k.StorageRoot != nil {
		return json.Marshal(k.StorageRoot)
	}
	return json.Marshal(k.StorageSlots)
}

// CancelArgs names a bundle to cancel.
type CancelArgs struct {
	BundleHash common.Hash `json:"bundleHash"`
	// Signature is by a sender of one of the bundle's transactions, as a personal message
	// (EIP-191), over CancelText.
	Signature hexutil.Bytes `json:"signature"`
}

// Bundle is the result of sharedseq_getBundle.
type Bundle struct {
	BundleHash common.Hash    `json:"bundleHash"`
	Items      []ItemArgs     `json:"items"`
	ExpirySlot hexutil.Uint64 `json:"expirySlot"`
	// The following fields are as they were sent, absent if they were not sent.
	FirstSlot            *hexutil.Uint64 `json:"firstSlot,omitempty"`
	ReplacementID        *common.Hash    `json:"replacementId,omitempty"`
	ReplacementSignature hexutil.Bytes   `json:"replacementSignature,omitempty"`
	Conditions           []ConditionArgs `json:"conditions,omitempty"`
	Rebate               *hexutil.Uint64 `json:"rebate,omitempty"`
	Follows              *common.Hash    `json:"follows,omitempty"`
	// Intent is what sharedseq_sendIntent was given. The items are then relay steps, one for each of its chains.
	Intent *intent.Intent `json:"intent,omitempty"`
	// Bid is the sum of priority fees times gas limits, in wei.
	Bid *hexutil.Big `json:"bid"`
}
