// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package core

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/core/state"
)

// ErrStateRead says that this node could not read its state, and nothing about a block. op-node replaces a derived block that
// its engine calls invalid, so an engine that confuses the two forks the chain.
var ErrStateRead = errors.New("cannot read the state")

// FailedRead returns an error if a read of the state has failed. Such a read gives zero, so nothing that was run can be trusted.
func FailedRead(statedb *state.StateDB) error {
	if statedb == nil || statedb.Error() == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrStateRead, statedb.Error())
}
