package rpc

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// These types have, at some depth, a type that needs op-geth or optimism. So package client has its own, and explains
// the fields. A new field goes into both: TestSameWireForm compares them.

// BundleArgs is [client.BundleArgs] in the node's types.
type BundleArgs struct {
	Items                []ItemArgs      `json:"items"`
	ExpirySlot           *hexutil.Uint64 `json:"expirySlot,omitempty"`
	MaxSlots             *hexutil.Uint64 `json:"maxSlots,omitempty"`
	FirstSlot            *hexutil.Uint64 `json:"firstSlot,omitempty"`
	ReplacementID        *common.Hash    `json:"replacementId,omitempty"`
	ReplacementSignature hexutil.Bytes   `json:"replacementSignature,omitempty"`
	Conditions           []ConditionArgs `json:"conditions,omitempty"`
	Rebate               *hexutil.Uint64 `json:"rebate,omitempty"`
	Follows              *common.Hash    `json:"follows,omitempty"`
}

// ConditionArgs is [client.ConditionArgs] in the node's types.
type ConditionArgs struct {
	ChainID        *hexutil.Uint64     `json:"chainId"`
	BlockNumberMin *hexutil.Uint64     `json:"blockNumberMin,omitempty"`
	BlockNumberMax *hexutil.Uint64     `json:"blockNumberMax,omitempty"`
	TimestampMin   *hexutil.Uint64     `json:"timestampMin,omitempty"`
	TimestampMax   *hexutil.Uint64     `json:"timestampMax,omitempty"`
	KnownAccounts  types.KnownAccounts `json:"knownAccounts,omitempty"`
}

// Bundle is [client.Bundle] in the node's types.
type Bundle struct {
	BundleHash           common.Hash     `json:"bundleHash"`
	Items                []ItemArgs      `json:"items"`
	ExpirySlot           hexutil.Uint64  `json:"expirySlot"`
	FirstSlot            *hexutil.Uint64 `json:"firstSlot,omitempty"`
	ReplacementID        *common.Hash    `json:"replacementId,omitempty"`
	ReplacementSignature hexutil.Bytes   `json:"replacementSignature,omitempty"`
	Conditions           []ConditionArgs `json:"conditions,omitempty"`
	Rebate               *hexutil.Uint64 `json:"rebate,omitempty"`
	Follows              *common.Hash    `json:"follows,omitempty"`
	Bid                  *hexutil.Big    `json:"bid"`
}

// BundleStatus is [client.BundleStatus] in the node's types.
type BundleStatus struct {
	BundleHash common.Hash      `json:"bundleHash"`
	State      bundlepool.State `json:"state"`
	ExpirySlot hexutil.Uint64   `json:"expirySlot"`
	Attempts   hexutil.Uint64   `json:"attempts"`
	Undone     hexutil.Uint64   `json:"undone"`
	Slot       *hexutil.Uint64  `json:"slot,omitempty"`
	Items      []Item           `json:"items,omitempty"`
	Latest     *bool            `json:"latest,omitempty"`
	Failure    *Failure         `json:"failure,omitempty"`
	ReplacedBy *common.Hash     `json:"replacedBy,omitempty"`
	Encrypted  *Encrypted       `json:"encrypted,omitempty"`
}

// Simulation is [client.Simulation] in the node's types.
type Simulation struct {
	Success bool           `json:"success"`
	Slot    hexutil.Uint64 `json:"slot"`
	Items   []Item         `json:"items"`
	Failure *Failure       `json:"failure,omitempty"`
}

// Item is [client.Item] in the node's types.
type Item struct {
	Item         hexutil.Uint64  `json:"item"`
	ChainID      hexutil.Uint64  `json:"chainId"`
	TxHash       common.Hash     `json:"txHash"`
	BlockNumber  hexutil.Uint64  `json:"blockNumber"`
	Status       hexutil.Uint64  `json:"status"`
	GasUsed      hexutil.Uint64  `json:"gasUsed"`
	Logs         []*types.Log    `json:"logs,omitempty"`
	ReturnData   hexutil.Bytes   `json:"returnData,omitempty"`
	RevertReason string          `json:"revertReason,omitempty"`
	Position     *hexutil.Uint64 `json:"position,omitempty"`
	Messages     []Message       `json:"messages,omitempty"`
}

// Message is [client.Message] in the node's types.
type Message struct {
	Identifier  messages.Identifier      `json:"identifier"`
	PayloadHash common.Hash              `json:"payloadHash"`
	Payload     hexutil.Bytes            `json:"payload"`
	Checksum    messages.MessageChecksum `json:"checksum"`
	AccessList  []common.Hash            `json:"accessList"`
	Destination *hexutil.Uint64          `json:"destination,omitempty"`
}

// Operators is [client.Operators] in the node's types.
type Operators struct {
	Set        common.Hash      `json:"set"`
	Height     hexutil.Uint64   `json:"height"`
	Counted    hexutil.Uint64   `json:"counted"`
	Operators  []OperatorInfo   `json:"operators"`
	TotalPower hexutil.Uint64   `json:"totalPower"`
	Chains     []hexutil.Uint64 `json:"chains"`
	Pending    []PendingChange  `json:"pending"`
	Quorum     *Quorum          `json:"quorum,omitempty"`
}

// OperatorInfo is [client.OperatorInfo] in the node's types.
type OperatorInfo struct {
	Name         string                 `json:"name"`
	Address      common.Address         `json:"address"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey"`
	Power        hexutil.Uint64         `json:"power"`
	Missed       hexutil.Uint64         `json:"missed"`
	Shortened    bool                   `json:"shortened"`
	Led          hexutil.Uint64         `json:"led"`
	Passed       hexutil.Uint64         `json:"passed"`
	Voted        hexutil.Uint64         `json:"voted"`
	LastVoted    hexutil.Uint64         `json:"lastVoted"`
	Votes        bool                   `json:"votes"`
}

// PendingChange is [client.PendingChange] in the node's types.
type PendingChange struct {
	ID        common.Hash      `json:"id"`
	Change    Change           `json:"change"`
	Proposer  common.Address   `json:"proposer"`
	Approvals []common.Address `json:"approvals"`
	Power     hexutil.Uint64   `json:"power"`
	Needed    hexutil.Uint64   `json:"needed"`
}

// Change is [client.Change] in the node's types.
type Change struct {
	Kind         operators.Kind          `json:"kind"`
	Name         string                  `json:"name,omitempty"`
	Address      *common.Address         `json:"address,omitempty"`
	ConsensusKey *operators.ConsensusKey `json:"consensusKey,omitempty"`
	Power        *hexutil.Uint64         `json:"power,omitempty"`
	ChainID      *hexutil.Uint64         `json:"chainId,omitempty"`
	Nonce        hexutil.Uint64          `json:"nonce"`
	ExpirySlot   hexutil.Uint64          `json:"expirySlot"`
}

// Evidence is [client.Evidence] in the node's types.
type Evidence struct {
	Subblocks []SubblockEvidence `json:"subblocks"`
	Votes     []VoteEvidence     `json:"votes"`
}

// SubblockEvidence is [client.SubblockEvidence] in the node's types.
type SubblockEvidence struct {
	Leader     common.Address         `json:"leader"`
	Height     hexutil.Uint64         `json:"height"`
	View       common.Hash            `json:"view"`
	Hashes     [2]common.Hash         `json:"hashes"`
	Signatures [2]operators.Signature `json:"signatures"`
}
