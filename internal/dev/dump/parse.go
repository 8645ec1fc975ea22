package dump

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
)

// Parse reads the output of `anvil --dump-state`, anvil_dumpState or vm.dumpState. It decompresses up to a limit, in bytes.
func Parse(data []byte, limit int) (_ *State, err error) {
	if text := bytes.Trim(data, "\" \r\n"); bytes.HasPrefix(text, []byte("0x")) {
		data, err = unpack(string(text), limit)
		if err != nil {
			return nil, err
		}
	}
	var file struct {
		Block    Block
		Accounts json.RawMessage
		Chains   map[uint64]json.RawMessage
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, err
	}
	if file.Accounts == nil { // forge writes nothing else
		file.Accounts = data
	}
	s := &State{Block: file.Block, Chains: map[uint64]types.GenesisAlloc{}}
	for id, raw := range file.Chains {
		s.Chains[id], err = parseAccounts(raw)
		if err != nil {
			return nil, fmt.Errorf("chain %d: %w", id, err)
		}
	}
	s.Accounts, err = parseAccounts(file.Accounts)
	return s, err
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

func parseAccounts(data []byte) (types.GenesisAlloc, error) {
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
