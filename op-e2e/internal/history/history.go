// Package history is the record of what users sent, and of what they were told.
package history

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Kind of request.
type Kind string

const (
	Transaction Kind = "transaction" // a transfer on one chain
	Urgent      Kind = "urgent"      // a Transaction with the best tip, too large for the room that a crowd leaves
	Message     Kind = "message"     // a plain transaction that bridges ether, for the operators to relay
	Bundle      Kind = "bundle"      // bridges ether, relays it, and spends half of it
	Reverting   Kind = "reverting"   // the same, with a last transaction that reverts
	Envelope    Kind = "envelope"    // an encrypted Bundle
	Intent      Kind = "intent"      // mints tokens on both chains, in synchronous calls
	Call        Kind = "call"        // a transaction that pays ether on the other chain, in a bracket
	Remote      Kind = "remote"      // a Call, sent to the gateway as any transaction is
	Transfers   Kind = "transfers"   // a bundle with a transfer on each of the user's chains
	Encrypted   Kind = "encrypted"   // the same in an envelope
	Simulation  Kind = "simulation"  // of Transfers; it has no effects
)

// Node has the HTTP URLs at which users reach an operator or a follower.
type Node struct {
	Sequencer string
	Engines   map[uint64]string // by chain
}

// Request is one thing that a user sent, or tried to send. It may take effect even if no operator answered.
type Request struct {
	Kind   Kind
	Chain  uint64 // on which it begins
	Sender common.Address
	Sent   time.Time
	Bundle common.Hash // zero unless an operator accepted it as a bundle
	// Refused says that the operator had no room for a transaction, which the user therefore did not wait for.
	Refused bool `json:",omitempty"`
	// Txs are those that users signed. Together with Payments they are all the request's effects.
	Txs      []Tx
	Payments []Payment
	Answers  []Answer
}

// Tx is a transaction of a chain.
type Tx struct {
	Chain uint64
	Hash  common.Hash
}

// Payment goes to an account that no other request pays, so its balance shows how often the payment was made.
type Payment struct {
	Chain  uint64
	Token  common.Address // zero: ether
	To     common.Address
	Amount uint64
}

// Answer is what an operator said of a request. A receipt has the state Executed.
type Answer struct {
	At     time.Time
	Node   int
	State  client.State
	Final  bool    `json:",omitempty"`
	Expiry uint64  `json:",omitempty"` // a bundle's last slot
	Reason string  `json:",omitempty"`
	Places []Place `json:",omitempty"`
}

// Place is where a transaction was said to be.
type Place struct {
	Tx
	Block uint64
	Index *uint64 `json:",omitempty"` // only receipts have it
}

// Confirms says whether the answer promises that the request was executed.
func (a *Answer) Confirms() bool { return a.State == client.Executed || a.State == client.Safe }

// Confirmation is the first answer that confirms the request, or nil.
func (r *Request) Confirmation() *Answer {
	for i := range r.Answers {
		if r.Answers[i].Confirms() {
			return &r.Answers[i]
		}
	}
	return nil
}

// Known are the transactions that users signed, and those that the first confirmation adds, such as relays.
func (r *Request) Known() []Tx {
	txs := slices.Clone(r.Txs)
	if told := r.Confirmation(); told != nil {
		for _, p := range told.Places {
			if !slices.Contains(txs, p.Tx) {
				txs = append(txs, p.Tx)
			}
		}
	}
	return txs
}
