// Package dump reads the state files of anvil and forge, and writes them for several chains.
package dump

import (
	"bytes"
	"compress/gzip"
	"encoding/json"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/core/types"
)

// MaxSize bounds a file, also once it is decompressed.
const MaxSize = 256 << 20

// State is the content of a file. Programs that know only one chain ignore Chains.
type State struct {
	Block Block `json:"block"`
	// Accounts are those of the chain that was asked.
	Accounts types.GenesisAlloc `json:"accounts"`
	// Chains has all chains by ID. It is empty in the files of anvil and forge.
	Chains map[uint64]types.GenesisAlloc `json:"chains"`
}

// Block is the head of a State. It is zero in forge's files.
type Block struct {
	Number    math.HexOrDecimal64 `json:"number"`
	Timestamp math.HexOrDecimal64 `json:"timestamp"`
}

// Encode returns the result of anvil_dumpState.
func (s *State) Encode() (hexutil.Bytes, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := json.NewEncoder(w).Encode(s); err != nil {
		return nil, err
	}
	err := w.Close()
	return packed.Bytes(), err
}

// Genesis is what every chain of the network starts with.
type Genesis struct {
	Accounts    types.GenesisAlloc
	TestToken   common.Address
	TestTokenV2 common.Address
}
