package client

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// The RLP form of sequence.Bundle, which needs op-geth. The server decodes that from this one.
type (
	bundle struct {
		Items  []bundleItem
		Expiry uint64
		Terms  *terms `rlp:"optional"`
	}
	bundleItem struct {
		Chain       uint64
		Transaction []byte
		MayRevert   bool  `rlp:"optional"`
		Sync        uint8 `rlp:"optional"` // a flag of the specification: 0 or 2
	}
	terms struct {
		First         uint64
		ReplacementID common.Hash
		Signature     []byte
		Conditions    []condition
		Rebate        uint64         `rlp:"optional"`
		Follows       common.Hash    `rlp:"optional"`
		Logs          []requiredLog  `rlp:"optional"`
		Intent        *intent.Intent `rlp:"optional"`
	}
	condition struct {
		Chain, NumberMin, NumberMax, TimeMin, TimeMax uint64
		Accounts                                      []knownAccount
	}
	knownAccount struct {
		Address     common.Address
		StorageRoot common.Hash
		Slots       []knownSlot
	}
	knownSlot struct{ Key, Value common.Hash }
)

var bundleDomain = crypto.Keccak256([]byte("op-shared-sequencer/bundle/1"))

// Hash returns the hash that operators give the bundle. It needs ExpirySlot.
func (a *BundleArgs) Hash() (common.Hash, error) {
	encoded, err := a.Encode()
	if err != nil {
		return common.Hash{}, err
	}
	return crypto.Keccak256Hash(bundleDomain, encoded), nil
}

// Encode returns the canonical encoding of the bundle. It needs ExpirySlot.
func (a *BundleArgs) Encode() ([]byte, error) {
	if a.ExpirySlot == nil || a.MaxSlots != nil {
		return nil, errors.New("the bundle's last slot is not known before it is sent: expected expirySlot, and no maxSlots")
	}
	b := &bundle{Items: make([]bundleItem, len(a.Items)), Expiry: uint64(*a.ExpirySlot)}
	for i, it := range a.Items {
		switch {
		case it.ChainID == nil:
			return nil, fmt.Errorf("item %d has no chainId", i)
		case it.unsigned != nil:
			return nil, fmt.Errorf("item %d is not signed: call SignBundle first", i)
		case it.Relay && len(it.Tx) > 0:
			return nil, fmt.Errorf("item %d has both tx and relay, expected one of them", i)
		case !it.Relay && len(it.Tx) == 0:
			return nil, fmt.Errorf("item %d has neither tx nor relay, expected one of them", i)
		}
		b.Items[i] = bundleItem{Chain: uint64(*it.ChainID), Transaction: it.Tx, MayRevert: it.MayRevert}
		if it.Sync {
			b.Items[i].Sync = 2
		}
	}
	var err error
	if b.Terms, err = a.terms(); err != nil {
		return nil, err
	}
	return rlp.EncodeToBytes(b)
}

// terms returns what the arguments require besides the items, nil if that is nothing.
func (a *BundleArgs) terms() (*terms, error) {
	if len(a.ReplacementSignature) > 0 && a.ReplacementID == nil {
		return nil, errors.New("replacementSignature without replacementId")
	}
	logs, err := a.requiredLogs()
	if err != nil {
		return nil, err
	}
	t := &terms{Logs: logs}
	if a.Rebate != nil {
		t.Rebate = uint64(*a.Rebate)
	}
	if a.Follows != nil {
		t.Follows = *a.Follows
		if t.Follows == (common.Hash{}) {
			return nil, errors.New("follows is zero, expected the hash of a transaction")
		}
	}
	if a.FirstSlot != nil {
		t.First = uint64(*a.FirstSlot)
	}
	if a.ReplacementID != nil {
		t.ReplacementID = *a.ReplacementID
		if t.ReplacementID == (common.Hash{}) {
			return nil, errors.New("replacementId is zero")
		}
		t.Signature = a.ReplacementSignature
	}
	for i := range a.Conditions {
		c, err := a.Conditions[i].condition()
		if err != nil {
			return nil, fmt.Errorf("condition %d: %w", i, err)
		}
		t.Conditions = append(t.Conditions, c)
	}
	slices.SortStableFunc(t.Conditions, func(x, y condition) int { return cmp.Compare(x.Chain, y.Chain) })
	for i := 1; i < len(t.Conditions); i++ {
		if id := t.Conditions[i].Chain; id == t.Conditions[i-1].Chain {
			return nil, fmt.Errorf("two conditions are for chain %d: expected one with all requirements", id)
		}
	}
	if t.First == 0 && t.ReplacementID == (common.Hash{}) && len(t.Conditions) == 0 && t.Rebate == 0 && t.Follows == (common.Hash{}) && t.Logs == nil {
		return nil, nil
	}
	return t, nil
}

func (a *ConditionArgs) condition() (c condition, err error) {
	if a.ChainID == nil {
		return c, errors.New("no chainId")
	}
	c.Chain = uint64(*a.ChainID)
	for _, b := range []struct {
		name string
		from *hexutil.Uint64
		to   *uint64
		max  bool
	}{
		{"blockNumberMin", a.BlockNumberMin, &c.NumberMin, false}, {"blockNumberMax", a.BlockNumberMax, &c.NumberMax, true},
		{"timestampMin", a.TimestampMin, &c.TimeMin, false}, {"timestampMax", a.TimestampMax, &c.TimeMax, true},
	} {
		if b.from == nil {
			continue
		}
		*b.to = uint64(*b.from)
		if b.max && *b.to == 0 {
			return c, fmt.Errorf("%s is 0, which no block can have", b.name)
		}
	}
	for addr, known := range a.KnownAccounts {
		account := knownAccount{Address: addr}
		if known.StorageRoot != nil {
			// In a condition, zero means that any root will do.
			account.StorageRoot = *known.StorageRoot
			if account.StorageRoot == (common.Hash{}) {
				return c, fmt.Errorf("knownAccounts: the storage root of %s is zero, which no account has: expected %s for one without storage", addr, types.EmptyRootHash)
			}
		}
		for key, value := range known.StorageSlots {
			account.Slots = append(account.Slots, knownSlot{Key: key, Value: value})
		}
		slices.SortFunc(account.Slots, func(x, y knownSlot) int { return x.Key.Cmp(y.Key) })
		c.Accounts = append(c.Accounts, account)
	}
	slices.SortFunc(c.Accounts, func(x, y knownAccount) int { return x.Address.Cmp(y.Address) })
	return c, nil
}
