package client

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
)

// State of a bundle.
type State string

const (
	Pending  State = "pending"  // waits to be executed
	Executed State = "executed" // in agreed blocks that are not safe yet
	Safe     State = "safe"     // its blocks are settled on all its chains
	Failed   State = "failed"   // a transaction could not be included or reverted; no chain has any of it
	Expired  State = "expired"  // its last slot passed before it was executed
	Undone   State = "undone"   // it was executed, its blocks were replaced, and it was not executed again

	Cancelled State = "cancelled" // one of its senders took it back before it was executed
	Replaced  State = "replaced"  // another of the same replacement ID waits instead
)

// Final says whether the sender has nothing more to wait for. A safe bundle is final
// as far as L1 is.
func (s State) Final() bool { return s != Pending && s != Executed }

// SendResult is the result of sharedseq_sendBundle.
type SendResult struct {
	BundleHash common.Hash    `json:"bundleHash"`
	ExpirySlot hexutil.Uint64 `json:"expirySlot"`
	// Auction is absent unless bundles are auctioned. Sending runs nothing, so it has only what the last sender is sure to pay:
	// direct transfers to the fee recipients, and priority fees on 21,000 gas a transaction.
	Auction *AuctionBid `json:"auction,omitempty"`
}

// BundleStatus is the result of sharedseq_bundleStatus.
type BundleStatus struct {
	BundleHash common.Hash `json:"bundleHash"`
	// State is pending, executed, safe, failed, expired, undone, cancelled or replaced.
	State      State          `json:"state"`
	ExpirySlot hexutil.Uint64 `json:"expirySlot"`
	Attempts   hexutil.Uint64 `json:"attempts"`
	Undone     hexutil.Uint64 `json:"undone"` // how often its blocks were replaced
	// Slot and Items describe the execution in agreed blocks. In the states pending and undone they are
	// absent, or describe an execution whose blocks were replaced.
	Slot  *hexutil.Uint64 `json:"slot,omitempty"`
	Items []Item          `json:"items,omitempty"`
	// Latest says whether this operator's op-geths have the bundle's blocks as latest. That is so a
	// moment after the agreement. It is absent in all states but executed and safe.
	Latest *bool `json:"latest,omitempty"`
	// Final says that the set has agreed on the end: no honest operator runs the bundle unless it is sent again. If it is
	// false, the state is only this operator's. It is absent in the states pending, executed and safe, and from older nodes.
	Final *bool `json:"final,omitempty"`
	// Failure says why the bundle failed, expired or was undone. In state pending it says why the
	// last try failed or was put off.
	Failure *Failure `json:"failure,omitempty"`
	// ReplacedBy is the bundle that replaced this one, in state replaced.
	ReplacedBy *common.Hash `json:"replacedBy,omitempty"`
	// Marked are the items whose transactions no leader can run without the bundle. It could run any other alone.
	Marked []hexutil.Uint64 `json:"marked,omitempty"`
	// Encrypted is absent unless the bundle was sent in an envelope.
	Encrypted *Encrypted `json:"encrypted,omitempty"`
}

// Simulation is the result of sharedseq_simulateBundle.
type Simulation struct {
	Success bool           `json:"success"`
	Slot    hexutil.Uint64 `json:"slot"` // the slot of the simulation
	// Items are the transactions that ran, up to the one that failed.
	Items   []Item   `json:"items"`
	Failure *Failure `json:"failure,omitempty"`
	// Warnings are as for an intent. They are looked for if the bundle has a Sync item, or is traced. That of Auction is among them.
	Warnings []string `json:"warnings,omitempty"`
	// Auction is absent unless bundles are auctioned, and this one succeeds.
	Auction *AuctionBid `json:"auction,omitempty"`
	// Budgets has one for each Sync item that has called another chain, or has tried to.
	Budgets []ItemBudget `json:"budgets,omitempty"`
}

// Item is one transaction of a bundle. A relay step has one for each message, and a Sync item has its carriers too.
type Item struct {
	Item         hexutil.Uint64 `json:"item"` // index in the bundle
	ChainID      hexutil.Uint64 `json:"chainId"`
	TxHash       common.Hash    `json:"txHash"`
	BlockNumber  hexutil.Uint64 `json:"blockNumber"`
	Status       hexutil.Uint64 `json:"status"` // 1 succeeded, 0 reverted
	GasUsed      hexutil.Uint64 `json:"gasUsed"`
	Logs         []*types.Log   `json:"logs,omitempty"`       // simulation only
	ReturnData   hexutil.Bytes  `json:"returnData,omitempty"` // simulation only; of a transaction that succeeded or reverted
	RevertReason string         `json:"revertReason,omitempty"`
	// Position and Messages are for simulations only. Position is the transaction's index in its block,
	// if the bundle is the first in the slot. Messages are those that the transaction would initiate there.
	Position *hexutil.Uint64 `json:"position,omitempty"`
	Messages []Message       `json:"messages,omitempty"`
	// Trace has the transaction's calls, in a simulation that asked for them.
	Trace *Frame `json:"trace,omitempty"`
}

// Message is a log as a message that another chain can execute. The executing transaction has its
// identifier. The identifier is right if the bundle is the first in the slot of the simulation.
type Message struct {
	Identifier  Identifier    `json:"identifier"`
	PayloadHash common.Hash   `json:"payloadHash"`
	Payload     hexutil.Bytes `json:"payload"` // topics, then data
	// Checksum and AccessList are for the executing transaction's access list: storage keys of the
	// CrossL2Inbox.
	Checksum   common.Hash   `json:"checksum"`
	AccessList []common.Hash `json:"accessList"`
	// Destination is the chain to which an L2ToL2CrossDomainMessenger message goes.
	Destination *hexutil.Uint64 `json:"destination,omitempty"`
}

// Identifier says where the log of a message is.
type Identifier struct {
	Origin      common.Address `json:"origin"`
	BlockNumber hexutil.Uint64 `json:"blockNumber"`
	LogIndex    hexutil.Uint64 `json:"logIndex"`
	Timestamp   hexutil.Uint64 `json:"timestamp"`
	ChainID     hexutil.Uint64 `json:"chainID"`
}

// Failure says what failed in a bundle.
type Failure struct {
	Item       *hexutil.Uint64 `json:"item,omitempty"` // index in the bundle; absent if no item has failed
	ChainID    *hexutil.Uint64 `json:"chainId,omitempty"`
	TxHash     *common.Hash    `json:"txHash,omitempty"`
	Reason     string          `json:"reason"`
	ReturnData hexutil.Bytes   `json:"returnData,omitempty"` // of the transaction that reverted
	// Items are the attempt's transactions, up to the one that failed. All were rolled back. A simulation has them itself.
	Items []Item `json:"items,omitempty"`
}
