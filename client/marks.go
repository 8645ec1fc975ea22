package client

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
)

// MarkGas is what signing adds to the gas limit of a transaction that it marks.
const MarkGas = mark.Gas

// TxSigner signs transactions.
type TxSigner struct {
	Address common.Address
	Sign    func(*types.Transaction) (*types.Transaction, error)
}

// KeySigner signs with a key. Transactions need their chain ID, so they cannot be of type 0.
func KeySigner(key *ecdsa.PrivateKey) TxSigner {
	return TxSigner{crypto.PubkeyToAddress(key.PublicKey), func(tx *types.Transaction) (*types.Transaction, error) {
		if tx.Type() == types.LegacyTxType {
			return nil, errors.New("it has type 0, and so no chain ID: expected type 1, 2 or 4")
		}
		return types.SignTx(tx, types.LatestSignerForChainID(tx.ChainId()), key)
	}}
}

type unsignedItem struct {
	tx     *types.Transaction
	signer TxSigner
}

// Unsigned is an item with a transaction that SignBundle, or BundleArgs.Sign, marks and signs.
func Unsigned(chain uint64, tx *types.Transaction, signer TxSigner) ItemArgs {
	return ItemArgs{ChainID: (*hexutil.Uint64)(&chain), unsigned: &unsignedItem{tx, signer}}
}

// mostLate is by how many seconds the default expiry allows for a set that is behind this machine's clock.
const mostLate = 120

// MarkOptions say what marks commit to, besides the bundle's fields.
type MarkOptions struct {
	// Owner is going to sign the bundle's ReplacementID, if it has one.
	Owner common.Address
	// Envelope is going to sign the bundle's envelope. The bundle is then valid in no other, and not in the clear.
	Envelope common.Address
	// Off signs without marks.
	Off bool
	// CompareWith is another operator, which SignBundle asks before it refuses a set as too old for marks. Optional.
	CompareWith *Client
}

// Unmarked is a transaction of a bundle that a dishonest leader could run alone.
type Unmarked struct {
	Item   int
	Reason string
}

// SignBundle marks and signs the Unsigned items of a bundle. It fixes the last slot, and nothing but ReplacementSignature may be
// set afterwards. It shows the operator nothing of the bundle.
//
// If the operator says that its set is too old for marks, it signs nothing, unless marks are Off.
func (c *Client) SignBundle(ctx context.Context, a *BundleArgs, o MarkOptions) ([]Unmarked, error) {
	if o.Off {
		return a.Sign(o)
	}
	p, err := c.Protocol(ctx)
	if o.CompareWith != nil && (TooOld(err) || err == nil && p.Version < mark.Version) {
		p, err = o.CompareWith.Protocol(ctx)
	}
	if err != nil && !TooOld(err) {
		return nil, err
	}
	if err != nil || p.Version < mark.Version {
		return nil, errors.New("the operator says that its set is too old for marks, so a leader could run each transaction alone: ask another operator, or accept that with MarkOptions.Off (changelog of v0.2.0, step 4 for apps)")
	}
	if a.ExpirySlot == nil {
		s, err := c.Status(ctx)
		if err != nil {
			return nil, err
		}
		if a.MaxSlots != nil && *a.MaxSlots == 0 {
			return nil, errors.New("maxSlots is 0, expected at least 1")
		}
		if a.MaxSlots == nil { // a set that catches up passes its slots in moments
			s.Slot += hexutil.Uint64(min(max(time.Now().Unix()-int64(s.Slot), 0), mostLate))
		}
		if err := a.fixExpiry(s.Slot, s.SlotSeconds); err != nil {
			return nil, err
		}
	}
	return a.Sign(o)
}

// Sign is SignBundle without an operator, for a set that is known to be at protocol version 3. It needs ExpirySlot.
// It changes the bundle only if all items are signed.
func (a *BundleArgs) Sign(o MarkOptions) (unmarked []Unmarked, err error) {
	items := slices.Clone(a.Items)
	var digest common.Hash
	whyNot := "marks are turned off"
	if !o.Off {
		whyNot = "its type has no access list, or its signer has dropped that"
		for i, it := range items { // the digest covers the gas limits as they will be
			if u := it.unsigned; u != nil && u.tx.Type() != types.LegacyTxType {
				tx, err := mark.With(u.tx, digest)
				if err != nil {
					return nil, fmt.Errorf("item %d: %w", i, err)
				}
				items[i].unsigned = &unsignedItem{tx, u.signer}
			}
		}
		if digest, err = a.digest(items, o); err != nil {
			return nil, err
		}
	}
	for i := range items {
		it, why := &items[i], "it was signed before, without a mark"
		if u := it.unsigned; u != nil {
			if it.Tx, err = u.sign(digest); err != nil {
				return nil, fmt.Errorf("signing item %d: %w", i, err)
			}
			it.unsigned, why = nil, whyNot
		}
		if !it.Relay && !mark.In(it.Tx) {
			unmarked = append(unmarked, Unmarked{i, why})
		}
	}
	a.Items = items
	return unmarked, nil
}

func (u *unsignedItem) sign(digest common.Hash) (raw []byte, err error) {
	tx := u.tx
	if mark.Has(tx) {
		if tx, err = mark.With(tx, digest); err != nil {
			return nil, err
		}
	}
	if tx, err = u.signer.Sign(tx); err != nil {
		return nil, err
	}
	return tx.MarshalBinary()
}

// digest is that of the bundle with other items.
func (a *BundleArgs) digest(items []ItemArgs, o MarkOptions) (common.Hash, error) {
	outline := *a
	outline.Items = slices.Clone(items)
	for i := range outline.Items {
		it := &outline.Items[i]
		if it.ChainID == nil || it.Relay || it.unsigned == nil && len(it.Tx) == 0 {
			continue // Encode says what is wrong
		}
		tx, sender, err := it.transaction()
		if err != nil {
			return common.Hash{}, fmt.Errorf("item %d: %w", i, err)
		}
		it.Tx, it.unsigned = mark.Outline(uint64(*it.ChainID), tx, sender), nil
	}
	if a.ReplacementID != nil {
		if o.Owner == (common.Address{}) {
			return common.Hash{}, errors.New("marks commit to who signs the replacementId: set Owner")
		}
		outline.ReplacementSignature = o.Owner[:]
	}
	encoded, err := outline.Encode()
	return mark.Digest(encoded, o.Envelope), err
}

func (it *ItemArgs) transaction() (*types.Transaction, common.Address, error) {
	if u := it.unsigned; u != nil {
		return u.tx, u.signer.Address, nil
	}
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(it.Tx); err != nil {
		return nil, common.Address{}, fmt.Errorf("expected a signed EIP-2718 transaction: %w", err)
	}
	if !tx.Protected() || tx.ChainId().Sign() <= 0 {
		return nil, common.Address{}, errors.New("the transaction names no chain, expected an EIP-155 signature")
	}
	sender, err := types.Sender(types.LatestSignerForChainID(tx.ChainId()), tx)
	return tx, sender, err
}

// checkMarks says whether the marks that a signed bundle has are its own. An envelope with others would cost its sender a pause.
func (a *BundleArgs) checkMarks(envelope common.Address) error {
	var own []common.Hash
	for i, it := range a.Items {
		if !mark.In(it.Tx) {
			continue
		}
		for _, from := range []common.Address{{}, envelope}[len(own):] {
			digest, err := a.digest(a.Items, MarkOptions{Envelope: from})
			if err != nil {
				return err
			}
			own = append(own, digest)
		}
		if tx, _, _ := it.transaction(); !slices.Contains(own, mark.Of(tx)) {
			return fmt.Errorf("item %d is marked for another bundle, or for another sender's envelope: sign the bundle again", i)
		}
	}
	return nil
}
