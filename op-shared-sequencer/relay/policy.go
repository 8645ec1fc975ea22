package relay

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// Mode says which messages an operator relays when it leads, at its own cost.
type Mode string

const (
	// Off relays no messages. Bundles with relay steps fail.
	Off Mode = "off"
	// Bundles relays the messages of relay steps.
	Bundles Mode = "bundles"
	// AllowList also relays messages of plain transactions, if they are from or to accounts on a list.
	AllowList Mode = "allow-list"
	// All also relays all messages of plain transactions.
	All Mode = "all"
)

// Modes are all modes, the most careful first.
var Modes = []Mode{Off, Bundles, AllowList, All}

// Policy says which messages of plain transactions are relayed, in their own slot or later. Anybody can relay the
// others, as everywhere in the OP Stack.
type Policy struct {
	Mode Mode
	// Allowed has senders and targets of messages, in mode AllowList.
	Allowed []common.Address
	// SlotGas is how much gas relays may use in a slot, on all chains together. SenderGas is how much those of one
	// sender may use. Plain relays that revert count, too: they are not in the block, but take time. Those of a bundle
	// count as far as its priority fees do not pay for them. L1 fees, operator fees and tips count as the gas that they would
	// buy. In mode Bundles, 0 lifts both limits.
	SlotGas   uint64
	SenderGas uint64
	// CapsCarriers holds the carriers of brackets to both limits, too.
	CapsCarriers bool
}

// DefaultPolicy relays for bundles only.
func DefaultPolicy() Policy {
	return Policy{Mode: Bundles, SlotGas: 10_000_000, SenderGas: 2_000_000}
}

// Check says whether the policy can be used.
func (p *Policy) Check() error {
	switch {
	case !slices.Contains(Modes, p.Mode):
		return fmt.Errorf("relay policy %q, expected one of %v", p.Mode, Modes)
	case p.Mode == AllowList && len(p.Allowed) == 0:
		return fmt.Errorf("relay policy %s without an address on the list", p.Mode)
	case p.Mode != AllowList && len(p.Allowed) > 0:
		return fmt.Errorf("relay policy %s with a list of addresses, which is for %s", p.Mode, AllowList)
	case p.Plain() && (p.SlotGas == 0 || p.SenderGas == 0):
		return fmt.Errorf("relay policy %s with a gas budget of 0", p.Mode)
	}
	return nil
}

// maxMessage bounds the size of a plain transaction's message, in bytes.
const maxMessage = 16 << 10

// Plain says whether messages of plain transactions are relayed at all.
func (p *Policy) Plain() bool { return p.Mode == AllowList || p.Mode == All }

// Takes says whether the policy allows to relay a message of a plain transaction.
func (p *Policy) Takes(l *types.Log) bool {
	if len(l.Data) > maxMessage {
		return false
	}
	if p.Mode != AllowList {
		return p.Mode == All
	}
	return slices.Contains(p.Allowed, Sender(l)) || slices.Contains(p.Allowed, common.BytesToAddress(l.Topics[2][:]))
}

// Sender returns who called the messenger to send a message. The log must have a Destination.
func Sender(l *types.Log) common.Address {
	// SentMessage(destination, target, messageNonce, address sender, bytes message): the
	// first three are indexed.
	if len(l.Data) < common.HashLength {
		return common.Address{}
	}
	return common.BytesToAddress(l.Data[:common.HashLength])
}
