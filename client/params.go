package client

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Params may have chain IDs and other quantities as people write them: also as 901 and "901". A bundle
// with an unknown member, or with the same member twice, is refused: otherwise a part of it would be
// ignored. In other params, programs may keep members of their own, and misspelt ones are refused. Replies may
// have unknown members, because newer versions may add some.
//
// In each UnmarshalJSON the members of the outer struct replace those of the same name in the embedded
// one.

// quantity reads a hexutil.Uint64.
type quantity = *input.Number

// UnmarshalJSON reads the param of sharedseq_sendBundle, also from a file.
func (a *BundleArgs) UnmarshalJSON(data []byte) error {
	type plain BundleArgs
	v := struct {
		*plain
		Items      []itemParam      `json:"items"`
		ExpirySlot quantity         `json:"expirySlot"`
		MaxSlots   quantity         `json:"maxSlots"`
		FirstSlot  quantity         `json:"firstSlot"`
		Conditions []conditionParam `json:"conditions"`
		Rebate     quantity         `json:"rebate"`
	}{plain: (*plain)(a)}
	if err := input.JSON(data, &v); err != nil {
		return err
	}
	a.ExpirySlot, a.MaxSlots, a.FirstSlot = (*hexutil.Uint64)(v.ExpirySlot), (*hexutil.Uint64)(v.MaxSlots), (*hexutil.Uint64)(v.FirstSlot)
	a.Rebate = (*hexutil.Uint64)(v.Rebate)
	a.Items, a.Conditions = nil, nil
	for _, it := range v.Items {
		it.plainItem.ChainID = (*hexutil.Uint64)(it.ChainID)
		a.Items = append(a.Items, ItemArgs(it.plainItem))
	}
	for _, c := range v.Conditions {
		a.Conditions = append(a.Conditions, ConditionArgs(c))
	}
	return nil
}

// itemParam has no UnmarshalJSON, which would cost two more passes over its transaction.
type itemParam struct {
	plainItem
	ChainID quantity `json:"chainId"`
}

type plainItem ItemArgs

type conditionParam ConditionArgs

func (a *conditionParam) UnmarshalJSON(data []byte) error {
	type plain conditionParam
	v := struct {
		*plain
		ChainID        quantity `json:"chainId"`
		BlockNumberMin quantity `json:"blockNumberMin"`
		BlockNumberMax quantity `json:"blockNumberMax"`
		TimestampMin   quantity `json:"timestampMin"`
		TimestampMax   quantity `json:"timestampMax"`
	}{plain: (*plain)(a)}
	err := input.Members(data, &v)
	a.ChainID = (*hexutil.Uint64)(v.ChainID)
	a.BlockNumberMin, a.BlockNumberMax = (*hexutil.Uint64)(v.BlockNumberMin), (*hexutil.Uint64)(v.BlockNumberMax)
	a.TimestampMin, a.TimestampMax = (*hexutil.Uint64)(v.TimestampMin), (*hexutil.Uint64)(v.TimestampMax)
	return err
}

// UnmarshalJSON refuses null for an account. op-geth's accepts it, and then checks nothing of the account.
func (k *KnownAccounts) UnmarshalJSON(data []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(data, &members); err != nil {
		return errors.New("knownAccounts: expected an object with an account's address for each member")
	}
	if members == nil {
		return nil
	}
	*k = make(KnownAccounts, len(members))
	for name, value := range members {
		address, err := input.ParseAddress(name)
		if err != nil {
			return fmt.Errorf("knownAccounts: %w", err)
		}
		if _, ok := (*k)[address]; ok {
			return fmt.Errorf("knownAccounts: %s is there twice", address)
		}
		known := KnownAccount{StorageSlots: map[common.Hash]common.Hash{}}
		if value[0] == '{' {
			err = json.Unmarshal(value, &known.StorageSlots)
		} else {
			known.StorageRoot = new(common.Hash)
			err = known.StorageRoot.UnmarshalJSON(value)
		}
		if err != nil {
			return fmt.Errorf("knownAccounts: %s: expected its storage root, or an object of slots and their values, each 0x and 64 hex digits", address)
		}
		(*k)[address] = known
	}
	return nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (a *CancelArgs) UnmarshalJSON(data []byte) error {
	type plain CancelArgs
	return input.Open(data, (*plain)(a), "bundleHash", "signature")
}
