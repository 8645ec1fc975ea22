package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// EncryptionKey is the result of sharedseq_encryptionKey.
//
// An operator that lies can give out a key of its own, and read what is sent to it. So Encrypt needs Compare with another
// operator's key first, or TrustOperator.
type EncryptionKey struct {
	Set       common.Hash    `json:"set"` // the ID of the set of operators; zero for one that is alone
	Epoch     hexutil.Uint64 `json:"epoch"`
	PublicKey hexutil.Bytes  `json:"publicKey"` // a compressed point of P-256
	// It takes Threshold of the key's Parts to read a bundle. Holders have their parts.
	Threshold hexutil.Uint64 `json:"threshold"`
	Parts     hexutil.Uint64 `json:"parts"`
	Holders   []KeyHolder    `json:"holders"`
	// Solo says that one operator has the threshold. Encryption hides nothing from it.
	Solo bool `json:"solo"`
	// GraceSeconds is how long the key is still accepted after the next one is made.
	GraceSeconds hexutil.Uint64 `json:"graceSeconds"`
	// Slot is under construction, and the next one comes SlotSeconds later.
	Slot        hexutil.Uint64 `json:"slot"`
	SlotSeconds hexutil.Uint64 `json:"slotSeconds"`
	// Protocol is the set's protocol version; 0 if the operator does not say.
	Protocol hexutil.Uint64 `json:"protocol,omitempty"`
	// MinTips are the wei per gas below which a decrypted bundle fails, for the chains that ask for any.
	MinTips map[uint64]*hexutil.Big `json:"minTips,omitempty"`

	from      *Client // that has asked for it
	confirmed bool
}

// KeyHolder is an operator with its number of a key's parts.
type KeyHolder struct {
	Address common.Address `json:"address"`
	Parts   hexutil.Uint64 `json:"parts"`
}

// Encrypted is the way of an encrypted bundle so far. A subblock is absent until it is agreed on.
type Encrypted struct {
	Epoch  hexutil.Uint64 `json:"epoch"`
	Listed *Position      `json:"listed,omitempty"` // has fixed its place
	Shared *Position      `json:"shared,omitempty"` // with its agreement, operators could read the bundle
	Opened *Position      `json:"opened,omitempty"` // has decrypted it
	// Overtaken says that it had to wait when operators could read it, and something else ran on its chains meanwhile.
	Overtaken bool `json:"overtaken"`
}

// Position names a subblock.
type Position struct {
	Slot  hexutil.Uint64 `json:"slot"`
	Index hexutil.Uint64 `json:"index"`
}

func (p *Position) String() string {
	return fmt.Sprintf("subblock %d of slot %d", uint64(p.Index), uint64(p.Slot))
}

// EncryptionKey returns the key that bundles are encrypted to.
func (c *Client) EncryptionKey(ctx context.Context) (*EncryptionKey, error) {
	key, err := Call[EncryptionKey](ctx, c, "encryptionKey")
	if err != nil {
		return nil, err
	}
	key.from = c
	return key, nil
}

// SendEncryptedBundle sends what Encrypt has made. The bundle then has a status as any other.
func (c *Client) SendEncryptedBundle(ctx context.Context, envelope []byte) (*SendResult, error) {
	return Call[SendResult](ctx, c, "sendEncryptedBundle", hexutil.Bytes(envelope))
}

// TrustOperator allows Encrypt on the word of the operator that has given out the key, such as a node of your own.
func (k *EncryptionKey) TrustOperator() { k.confirmed = true }

// Compare says whether another operator has given out the same key. Encrypt is allowed if the last comparison has succeeded.
func (k *EncryptionKey) Compare(other *EncryptionKey) error {
	k.confirmed = false
	if k.Set != other.Set || k.Epoch != other.Epoch || !bytes.Equal(k.PublicKey, other.PublicKey) {
		return fmt.Errorf("the operators have different keys, %s of epoch %d and %s of epoch %d: try again in a moment; if it stays so, they are of different sets, or one lies",
			k.PublicKey, uint64(k.Epoch), other.PublicKey, uint64(other.Epoch))
	}
	if k == other || k.from != nil && k.from == other.from {
		return errors.New("both keys are from one operator: expected another's, or TrustOperator")
	}
	k.confirmed = true
	return nil
}

// How many slots a bundle may wait by default, and an encrypted one at least. That has to be listed first, and runs in a later subblock.
const (
	defaultSlots      = 25
	minEncryptedSlots = 4
)

// Seconds by which a slot may be ahead of this machine's clock, and that it may last. An operator could otherwise keep signatures
// valid for a year.
const (
	mostEarly   = 120
	longestSlot = 12
)

// checkClock says whether a lifetime can count from an operator's slot. instead is what the caller could give.
func checkClock(slot hexutil.Uint64, instead string) error {
	if now := hexutil.Uint64(time.Now().Unix()); slot > now+mostEarly {
		return fmt.Errorf("the operator's slot is %d s ahead of this machine's clock: set the clock, ask another operator, or give %s (changelog of v0.2.0, step 3 for apps)", uint64(slot-now), instead)
	}
	return nil
}

// fixExpiry replaces MaxSlots, which is not 0, by the last of so many slots from the first on.
func (a *BundleArgs) fixExpiry(first, slotSeconds hexutil.Uint64) error {
	if err := checkClock(first, "ExpirySlot"); err != nil {
		return err
	}
	slots := *cmp.Or(a.MaxSlots, new(hexutil.Uint64(defaultSlots)))
	a.ExpirySlot, a.MaxSlots = new(first+min(slots-1, 1<<32)*min(slotSeconds, longestSlot)), nil
	return nil
}

// Encrypt puts a bundle into an envelope, which a sender signs who owns some ether. Without ExpirySlot its slots count from
// the key's Slot, so the key should be fresh. The envelope has gas for the transactions and for one message of each relay step,
// or minGas if that is more.
//
// The sender earns credit with the gas of its own transactions in the bundle. Envelopes whose gas is covered by credit go
// first, and then those with the least gas.
func (k *EncryptionKey) Encrypt(args BundleArgs, sender *ecdsa.PrivateKey, minGas uint64) ([]byte, error) {
	if !k.confirmed {
		return nil, errors.New("the key is one operator's word, which could be a key of its own: first call Compare with another operator's key, or TrustOperator (changelog of v0.2.0, step 5 for apps)")
	}
	if err := args.checkEncryptable(); err != nil {
		return nil, err
	}
	if k.Protocol < 2 && slices.ContainsFunc(args.Items, func(it ItemArgs) bool { return len(it.Logs) > 0 }) {
		return nil, errors.New("required logs need protocol version 2, which this set has not activated")
	}
	if args.ExpirySlot == nil {
		if slots := args.MaxSlots; slots != nil && *slots < minEncryptedSlots {
			return nil, fmt.Errorf("maxSlots is %d: an encrypted bundle needs at least %d", uint64(*slots), minEncryptedSlots)
		}
		if err := args.fixExpiry(k.Slot, k.SlotSeconds); err != nil {
			return nil, err
		}
	}
	encoded, err := args.Encode()
	if err != nil {
		return nil, err
	}
	if err := args.checkMarks(crypto.PubkeyToAddress(sender.PublicKey)); err != nil {
		return nil, err
	}
	h := envelope.Header{Set: k.Set, Epoch: uint64(k.Epoch), Bundle: crypto.Keccak256Hash(bundleDomain, encoded), Expiry: uint64(*args.ExpirySlot)}
	for i, it := range args.Items {
		gas, err := it.gas()
		if err != nil {
			return nil, fmt.Errorf("item %d: %w", i, err)
		}
		h.Gas += min(gas, 1<<48)
		if !slices.Contains(h.Chains, uint64(*it.ChainID)) {
			h.Chains = append(h.Chains, uint64(*it.ChainID))
		}
	}
	h.Gas = max(h.Gas, minGas)
	e, err := envelope.Seal(rand.Reader, k.PublicKey, h, encoded, sender)
	if err != nil {
		return nil, err
	}
	return e.Encode(), nil
}

// checkEncryptable refuses what operators could only refuse after decrypting it, which would cost its sender a pause.
func (a *BundleArgs) checkEncryptable() error {
	cost := 0
	for _, c := range a.Conditions {
		if c.ChainID != nil && !slices.ContainsFunc(a.Items, func(it ItemArgs) bool { return it.ChainID != nil && *it.ChainID == *c.ChainID }) {
			return fmt.Errorf("a condition is about chain %d, which the bundle does not touch", uint64(*c.ChainID))
		}
		cost++
		for _, bound := range []*hexutil.Uint64{c.BlockNumberMin, c.BlockNumberMax, c.TimestampMin, c.TimestampMax} {
			if bound != nil && *bound != 0 {
				cost++
			}
		}
		for _, account := range c.KnownAccounts {
			cost += 1 + len(account.StorageSlots)
		}
	}
	switch {
	case len(a.Items) == 0 || len(a.Items) > envelope.MaxItems:
		return fmt.Errorf("the bundle has %d items, expected 1 to %d", len(a.Items), envelope.MaxItems)
	case a.FirstSlot != nil || a.ReplacementID != nil || a.Rebate != nil || a.Follows != nil:
		return errors.New("an encrypted bundle gets its place unread: expected no firstSlot, replacementId, rebate or follows")
	case slices.ContainsFunc(a.Items, func(it ItemArgs) bool { return it.Sync }):
		return errors.New("an encrypted bundle cannot call other chains: expected no item with sync")
	case cost > envelope.MaxConditionCost:
		return fmt.Errorf("the conditions cost %d, an encrypted bundle may have %d (each one, bound, account and slot is 1)", cost, envelope.MaxConditionCost)
	}
	return nil
}

func (it *ItemArgs) gas() (uint64, error) {
	if it.Relay {
		return envelope.RelayGas, nil
	}
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(it.Tx); err != nil {
		return 0, fmt.Errorf("expected a signed EIP-2718 transaction: %w", err)
	}
	if id := tx.ChainId(); !id.IsUint64() || id.Uint64() != uint64(*it.ChainID) {
		return 0, fmt.Errorf("the transaction is signed for chain %s, expected %d", id, uint64(*it.ChainID))
	}
	if _, r, _ := tx.RawSignatureValues(); r == nil || r.Sign() == 0 {
		return 0, errors.New("the transaction is not signed")
	}
	return tx.Gas(), nil
}
