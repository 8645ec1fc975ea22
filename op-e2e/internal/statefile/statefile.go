// Package statefile reads the state files of anvil and forge, and adds their accounts to a genesis.
package statefile

import (
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/dump"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxSize bounds a file, also once it is decompressed.
const maxSize = dump.MaxSize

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

func parse(data []byte, limit int) (types.GenesisAlloc, error) {
	state, err := dump.Parse(data, limit)
	if err != nil {
		return nil, err
	}
	return state.Accounts, nil
}
