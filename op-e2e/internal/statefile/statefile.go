// Package statefile reads the state files of anvil and forge, and adds their accounts to a genesis.
package statefile

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxSize bounds a file, also once it is decompressed.
const maxSize = 256 << 20

// Read returns the accounts in a file of `anvil --dump-state`, anvil_dumpState or vm.dumpState.
func Read(path string) (types.GenesisAlloc, error) {
	data, err := input.File(path, maxSize)
	if err != nil {
		return nil, err
	}
	accounts, err := parse(data, maxSize)
	if err != nil {
		return nil, fmt.Errorf("%s: expected the output of anvil --dump-state, anvil_dumpState or vm.dumpState: %w", path, err)
	}
	return accounts, nil
}

// word is a number of 256 bits. Older versions of anvil write storage without leading zeros.
type word common.Hash

func (w *word) UnmarshalText(text []byte) error {
	n, ok := math.ParseBig256(string(text))
	if !ok || n.Sign() < 0 {
		return fmt.Errorf("%.80q is no number of 256 bits", text)
	}
	n.FillBytes(w[:])
	return nil
}

func parse(data []byte, limit int) (types.GenesisAlloc, error) {
	if text := bytes.Trim(data, "\" \r\n"); bytes.HasPrefix(text, []byte("0x")) {
		var err error
		if data, err = unpack(string(text), limit); err != nil {
			return nil, err
		}
	}
	var anvil struct{ Accounts json.RawMessage }
	if err := json.Unmarshal(data, &anvil); err != nil {
		return nil, err
	}
	if anvil.Accounts != nil {
		data = anvil.Accounts
	}
	var accounts map[common.Address]json.RawMessage
	if err := json.Unmarshal(data, &accounts); err != nil {
		return nil, err
	}
	if len(accounts) == 0 {
		return nil, errors.New("it has no accounts")
	}
	out := types.GenesisAlloc{}
	for address, raw := range accounts {
		var a struct {
			Nonce   math.HexOrDecimal64
			Balance word
			Code    hexutil.Bytes
			Storage map[word]word
		}
		if err := json.Unmarshal(raw, &a); err != nil {
			return nil, fmt.Errorf("account %s: %w", address, err)
		}
		storage := map[common.Hash]common.Hash{}
		for key, value := range a.Storage {
			storage[common.Hash(key)] = common.Hash(value)
		}
		out[address] = types.Account{Nonce: uint64(a.Nonce), Balance: new(big.Int).SetBytes(a.Balance[:]), Code: a.Code, Storage: storage}
	}
	return out, nil
}

// unpack reads the result of anvil_dumpState: gzip, in hex.
func unpack(text string, limit int) ([]byte, error) {
	packed, err := hexutil.Decode(text)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return nil, fmt.Errorf("it decompresses to more than %d bytes", limit)
	}
	return data, err
}
