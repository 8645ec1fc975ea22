package rpc

import (
	"math"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/txsize"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Transaction is an item with a signed transaction.
func Transaction(chain sequence.ChainID, raw []byte) ItemArgs {
	return client.Transaction(uint64(chain), raw)
}

// RelayStep is an item that executes, on a chain, the messages that the bundle has sent there so far.
func RelayStep(chain sequence.ChainID) ItemArgs {
	return client.RelayStep(uint64(chain))
}

// bundle makes the bundle that the arguments describe now.
func (a *API) bundle(args *BundleArgs) (*sequence.Bundle, error) {
	b, err := args.bundle(a.pool.Slot(), &a.cfg)
	if err != nil {
		return nil, err
	}
	if _, err := a.cfg.Refunds.Rebate(b.Terms); err != nil {
		return nil, invalidParams("rebate: %v by this operator", err)
	}
	if err := checkAmounts(b); err != nil {
		return nil, toRPC(err)
	}
	return b, nil
}

// checkAmounts is no part of the pool's check, by which operators also judge proposals. That has the errors for all else.
func checkAmounts(b *sequence.Bundle) error {
	for i, it := range b.Items {
		tx := new(types.Transaction)
		if tx.UnmarshalBinary(it.Transaction) != nil {
			continue
		}
		if err := txsize.CheckAmounts(tx); err != nil {
			return &bundlepool.InvalidError{Item: i, Chain: it.Chain, Kind: bundlepool.ErrInvalidTx, Detail: err.Error()}
		}
	}
	return nil
}

// bundle makes the bundle that the arguments describe when they arrive in a slot.
func (a *BundleArgs) bundle(now sequence.Slot, cfg *Config) (*sequence.Bundle, error) {
	// The client's encoding is the only way from arguments to a bundle, so that senders sign what operators hash.
	undated := toClient(a)
	undated.ExpirySlot, undated.MaxSlots = new(hexutil.Uint64), nil
	encoded, err := undated.Encode()
	if err != nil {
		return nil, invalidParams("%v", err)
	}
	b, err := sequence.DecodeBundle(encoded)
	if err != nil {
		return nil, toRPC(err)
	}
	slots := cfg.DefaultSlots
	switch {
	case a.ExpirySlot != nil && a.MaxSlots != nil:
		return nil, invalidParams("both expirySlot and maxSlots, expected at most one of them")
	case a.ExpirySlot != nil:
		b.Expiry = sequence.Slot(*a.ExpirySlot)
		return b, nil
	case a.MaxSlots != nil:
		slots = uint64(*a.MaxSlots)
	}
	if slots == 0 {
		return nil, invalidParams("maxSlots is 0, expected 1 or more")
	}
	if slots-1 > (math.MaxUint64-uint64(now))/cfg.SlotSeconds {
		return nil, invalidParams("maxSlots %d is too large", slots)
	}
	b.Expiry = now + sequence.Slot((slots-1)*cfg.SlotSeconds)
	return b, nil
}

func newCondition(c *sequence.Condition) ConditionArgs {
	chain := hexutil.Uint64(c.Chain)
	out := ConditionArgs{ChainID: &chain, KnownAccounts: c.Conditional().KnownAccounts}
	bound := func(v uint64) *hexutil.Uint64 {
		if v == 0 {
			return nil
		}
		return (*hexutil.Uint64)(&v)
	}
	out.BlockNumberMin, out.BlockNumberMax = bound(c.NumberMin), bound(c.NumberMax)
	out.TimestampMin, out.TimestampMax = bound(c.TimeMin), bound(c.TimeMax)
	return out
}

// NewBundle makes the result for a bundle. Its bid is 0.
func NewBundle(b *sequence.Bundle) Bundle {
	out := Bundle{BundleHash: b.Hash(), ExpirySlot: hexutil.Uint64(b.Expiry), Intent: b.Intent(), Bid: new(hexutil.Big)}
	for _, it := range b.Items {
		chain := hexutil.Uint64(it.Chain)
		out.Items = append(out.Items, ItemArgs{ChainID: &chain, Tx: it.Transaction, Relay: it.Relay(), MayRevert: it.MayRevert, Sync: it.Sync})
	}
	if t := b.Terms; t != nil {
		if first := hexutil.Uint64(t.First); first != 0 {
			out.FirstSlot = &first
		}
		if id := t.ReplacementID; id != (common.Hash{}) {
			out.ReplacementID, out.ReplacementSignature = &id, t.Signature
		}
		if wei := hexutil.Uint64(t.Rebate); wei != 0 {
			out.Rebate = &wei
		}
		if hash := t.Follows; hash != (common.Hash{}) {
			out.Follows = &hash
		}
		for i := range t.Conditions {
			out.Conditions = append(out.Conditions, newCondition(&t.Conditions[i]))
		}
		for _, l := range t.Logs {
			if l.Item < uint64(len(out.Items)) {
				out.Items[l.Item].Logs = append(out.Items[l.Item].Logs, newRequiredLog(l))
			}
		}
	}
	return out
}

func newRequiredLog(l sequence.RequiredLog) client.RequiredLog {
	out := client.RequiredLog{Address: &l.Address, Topics: make([]*common.Hash, len(l.Topics)), Data: l.Data}
	for i, topic := range l.Topics {
		if len(topic) > 0 {
			out.Topics[i] = new(common.BytesToHash(topic))
		}
	}
	return out
}

func newBundle(e *bundlepool.Entry) *Bundle {
	out := NewBundle(e.Bundle)
	out.Bid = (*hexutil.Big)(e.Bid)
	return &out
}

func newBundleStatus(s *bundlepool.Status) *BundleStatus {
	out := &BundleStatus{
		BundleHash: s.Hash, State: s.State, ExpirySlot: hexutil.Uint64(s.Expiry), Attempts: hexutil.Uint64(s.Attempts),
		Undone: hexutil.Uint64(s.Undone), Items: newItems(s.Items), Failure: newFailure(s.Failure), Encrypted: newEncrypted(s.Encrypted),
	}
	if s.Failure != nil {
		out.Failure.Items = failedItems(s.Failure.Ran)
	}
	for _, item := range s.Marked {
		out.Marked = append(out.Marked, hexutil.Uint64(item))
	}
	if s.ReplacedBy != (common.Hash{}) {
		out.ReplacedBy = &s.ReplacedBy
	}
	if len(s.Items) > 0 {
		slot := hexutil.Uint64(s.Slot)
		out.Slot = &slot
	}
	if s.State == bundlepool.Executed || s.State == bundlepool.Safe {
		out.Latest = &s.Latest
	} else if s.State.Final() {
		out.Final = &s.Final
	}
	return out
}

func newSimulation(r *bundlepool.BundleResult) *Simulation {
	out := &Simulation{Success: r.Failed == nil, Slot: hexutil.Uint64(r.Slot), Items: newItems(r.Items), Failure: newFailure(r.Failed), Budgets: r.Budgets}
	for i, it := range r.Items {
		out.Items[i].Position = (*hexutil.Uint64)(&it.Position)
		out.Items[i].Messages = newMessages(it.Chain, r.Slot, it.Logs)
	}
	return out
}

func newItems(in []bundlepool.ItemResult) []Item {
	out := make([]Item, len(in))
	for i, it := range in {
		out[i] = Item{
			Item: hexutil.Uint64(it.Item), ChainID: hexutil.Uint64(it.Chain), TxHash: it.TxHash, BlockNumber: hexutil.Uint64(it.BlockNumber),
			Status: hexutil.Uint64(it.Status), GasUsed: hexutil.Uint64(it.GasUsed), Logs: it.Logs, ReturnData: it.ReturnData,
			RevertReason: it.RevertReason,
		}
	}
	return out
}

// failedItems are newItems in the client's type, which a Failure has.
func failedItems(in []bundlepool.ItemResult) (out []client.Item) {
	for _, it := range newItems(in) {
		out = append(out, client.Item{
			Item: it.Item, ChainID: it.ChainID, TxHash: it.TxHash, BlockNumber: it.BlockNumber, Status: it.Status, GasUsed: it.GasUsed,
			RevertReason: it.RevertReason,
		})
	}
	return out
}

func newFailure(f *bundlepool.Failure) *Failure {
	if f == nil {
		return nil
	}
	out := &Failure{Reason: f.Reason, ReturnData: f.ReturnData}
	if f.Item >= 0 {
		item := hexutil.Uint64(f.Item)
		out.Item = &item
	}
	if f.Chain != 0 {
		chain := hexutil.Uint64(f.Chain)
		out.ChainID = &chain
	}
	if f.TxHash != (common.Hash{}) {
		hash := f.TxHash
		out.TxHash = &hash
	}
	return out
}

// newMessages returns the messages that logs would initiate in the block of a slot.
func newMessages(chain sequence.ChainID, slot sequence.Slot, logs []*types.Log) []Message {
	var out []Message
	for _, l := range logs {
		payload := messages.LogToMessagePayload(l)
		m := messages.Message{
			Identifier: messages.Identifier{
				Origin: l.Address, BlockNumber: l.BlockNumber, LogIndex: uint32(l.Index), Timestamp: uint64(slot), ChainID: chain.ID(),
			},
			PayloadHash: crypto.Keccak256Hash(payload),
		}
		made := Message{
			Identifier: m.Identifier, PayloadHash: m.PayloadHash, Payload: payload, Checksum: m.Checksum(),
			AccessList: messages.EncodeAccessList([]messages.Access{m.Access()}),
		}
		if dest, ok := relay.Destination(l); ok {
			made.Destination = (*hexutil.Uint64)(&dest)
		}
		out = append(out, made)
	}
	return out
}
