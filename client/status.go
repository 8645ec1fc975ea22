package client

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Status is the result of sharedseq_status.
type Status struct {
	Slot           hexutil.Uint64 `json:"slot"`   // under construction, or the next one
	Leader         bool           `json:"leader"` // whether this operator leads the slot
	PendingBundles hexutil.Uint64 `json:"pendingBundles"`
	Bundles        BundleCounts   `json:"bundles"`
	Chains         []ChainStatus  `json:"chains"` // ascending by chain
	// SlotSeconds is the time between two slots. Absent from older nodes.
	SlotSeconds hexutil.Uint64 `json:"slotSeconds,omitempty"`
	// Troubles says what is wrong with the disk, L1, or a second client. Absent if nothing is.
	Troubles []Trouble `json:"troubles,omitempty"`
	// Unchecked names what the node could not verify, each with the way to check it. That is no fault.
	Unchecked []string `json:"unchecked,omitempty"`
	// Failsafe says whether executing messages are stopped at this operator.
	Failsafe bool `json:"failsafe"`
	// Agreement says how this operator takes part. Absent if it sequences alone.
	Agreement *AgreementStatus `json:"agreement,omitempty"`
	// Ordering is the one in force. Absent from older nodes.
	Ordering *Ordering `json:"ordering,omitempty"`
	// FaultProofs says whether they and withdrawals are at risk. Absent from older nodes.
	FaultProofs *FaultProofs `json:"faultProofs,omitempty"`
	// MaxSafeLag is the age in seconds above which a cross-safe head makes the node unhealthy, or 0 for none. Absent from older nodes.
	MaxSafeLag *hexutil.Uint64 `json:"maxSafeLag,omitempty"`
	// DependencySets have each of the chains once. Absent from older nodes, which have only one.
	DependencySets []DependencySet `json:"dependencySets,omitempty"`
}

// DependencySet is a group of chains that can exchange messages. Bundles span all sets, but messages, intents and remote calls do not.
type DependencySet struct {
	// Chains are ascending, and include those that others sequence.
	Chains []hexutil.Uint64 `json:"chains"`
	// LagoonTime is when messages begin, in Unix seconds. Absent if Lagoon is not scheduled.
	LagoonTime *hexutil.Uint64 `json:"lagoonTime,omitempty"`
}

// FaultProofs is the result of a node's last comparison with its chains' contracts on L1.
type FaultProofs struct {
	// Checked is false until there is a result.
	Checked bool `json:"checked"`
	// Challenger is false if the node serves none. Its history of safe heads is then not checked.
	Challenger bool `json:"challenger"`
	// Strict is always true: findings make the node unhealthy. Only older nodes say otherwise.
	Strict   bool           `json:"strict"`
	Findings []ProofFinding `json:"findings"`
	// Partial says that Findings have only what anybody can read on L1. The node tells the others only to its operator.
	Partial bool `json:"partial,omitempty"`
}

// ProofFinding is a danger to some chains' money.
type ProofFinding struct {
	Kind   string           `json:"kind"` // history, anchor, contracts, sets, clients or unknown
	Chains []hexutil.Uint64 `json:"chains"`
	Text   string           `json:"text"` // with the way out
}

// Ordering says who gets room in a block first.
type Ordering struct {
	Order       string `json:"order"`       // of plain transactions: priority or fcfs
	BundleOrder string `json:"bundleOrder"` // arrival or auction
	// BundleShare is the percentage of a block in which bundles, envelopes, intents and relays go before plain transactions.
	BundleShare hexutil.Uint64 `json:"bundleShare"`
	// Agreed says that these are a set's parameters. Otherwise they are this operator's flags, and other leaders may differ.
	Agreed bool `json:"agreed"`
}

// ChainStatus is the status of a chain.
type ChainStatus struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	Ready   bool           `json:"ready"`
	Reason  string         `json:"reason,omitempty"` // why it is not ready
	Head    Block          `json:"head"`
	// Unready says why /readyz fails for the chain. Absent while it passes, and from older nodes.
	Unready string `json:"unready,omitempty"`
	// LastSlot is the last slot the chain took part in.
	LastSlot hexutil.Uint64 `json:"lastSlot"`
	// Warnings says what is wrong with a chain that is sequenced nevertheless, such as a gossip key that
	// replicas refuse. Each begins with the chain.
	Warnings []string `json:"warnings,omitempty"`
	// Notes are advice for the chain's owner, such as a gas target that blocks have no time for. They are no fault of the node.
	Notes []string `json:"notes,omitempty"`
	// CustomGasToken says that gas is not paid in ether. Absent until the chain's client has told, and from older nodes.
	CustomGasToken *bool `json:"customGasToken,omitempty"`
}

// Block names a block.
type Block struct {
	Hash      common.Hash    `json:"hash"`
	Number    hexutil.Uint64 `json:"number"`
	Timestamp hexutil.Uint64 `json:"timestamp"`
}

// Trouble says what does not work, and since when.
type Trouble struct {
	Kind   string         `json:"kind"`   // disk, l1, second_client, behind, upgrade, external, registry or signing
	What   string         `json:"what"`   // what cannot be written, which L1, or the chain of the client
	Reason string         `json:"reason"` // the newest error
	Since  hexutil.Uint64 `json:"since"`  // Unix seconds
	Times  hexutil.Uint64 `json:"times"`  // how often it has failed since
}

// BundleCounts says how many bundles of each state this operator knows.
type BundleCounts struct {
	Pending      hexutil.Uint64 `json:"pending"`
	PendingBytes hexutil.Uint64 `json:"pendingBytes"`
	Executed     hexutil.Uint64 `json:"executed"` // and not safe yet
	Undone       hexutil.Uint64 `json:"undone"`
	Ended        hexutil.Uint64 `json:"ended"` // safe, failed and expired ones that the pool still remembers
}

// AgreementStatus says how an operator takes part in the agreement with the others.
type AgreementStatus struct {
	NodeID   string         `json:"nodeId"`   // peers name the node nodeId@host:port
	Operator common.Address `json:"operator"` // zero: it follows and never leads
	Power    hexutil.Uint64 `json:"power"`    // of this operator, in the set now
	Height   hexutil.Uint64 `json:"height"`   // of the newest subblock that was agreed on
	Durable  hexutil.Uint64 `json:"durable"`  // of the last subblock of the newest slot in the ledger
	// Running says that the agreement has not ended at this operator. Syncing says that the operator
	// fetches what the others have agreed on, and does not vote.
	Running bool           `json:"running"`
	Syncing bool           `json:"syncing"`
	Peers   hexutil.Uint64 `json:"peers"` // how many are connected
	// Connected has the node IDs of the connected peers.
	Connected []string `json:"connected"`
	// LastLeader has made the subblock at the height before Height. It was agreed on in round LastRound:
	// that many turns before had passed. Both are zero until this process has seen two heights.
	LastLeader common.Address `json:"lastLeader"`
	LastRound  hexutil.Uint64 `json:"lastRound"`
	// Removed says that the operator was in the set and is not any more. Its node follows.
	Removed bool `json:"removed"`
	// Quorum is nil if the operator has an earlier version.
	Quorum *Quorum `json:"quorum,omitempty"`
}

// Quorum says who takes part in the agreement, as far as the operator knows that answers. In a partition
// it is true of that operator's side.
type Quorum struct {
	// Lost says that nothing can be agreed on until some missing operators are back.
	Lost   bool           `json:"lost"`
	Voting hexutil.Uint64 `json:"voting"` // power that takes part; more than two thirds are needed
	Power  hexutil.Uint64 `json:"power"`  // of all voters
	// Missing lists who does not take part, also while the others go on.
	Missing []MissingOperator `json:"missing"`
	// Round is how many turns at the present height have ended without an agreement.
	Round hexutil.Uint64 `json:"round"`
	// AgreedAt is when the newest height was agreed on, in Unix seconds. Absent at genesis.
	AgreedAt *hexutil.Uint64 `json:"agreedAt,omitempty"`
}

// MissingOperator is an operator that does not take part.
type MissingOperator struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Power   hexutil.Uint64 `json:"power"`
	// Since is when its last sign of life came, in Unix seconds. Absent if none is known.
	Since *hexutil.Uint64 `json:"since,omitempty"`
	// Connected says that its node is connected and does not vote.
	Connected bool `json:"connected"`
}

// ForkSchedule is the What of a Trouble that says that a chain's blocks do not fit the node's fork times.
func ForkSchedule(chain uint64) string { return fmt.Sprint("fork schedule of ", chain) }
