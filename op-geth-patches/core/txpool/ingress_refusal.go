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

package txpool

import (
	"context"
	"errors"

	"github.com/holiman/uint256"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/types/interoptypes"
	"github.com/ethereum/go-ethereum/rpc"
)

// InteropRefusal returns the reason why the interop filter refuses a transaction, nil if it does not. The pool
// calls the filter with its lock held, and only learns yes or no. InteropRefusal calls it once more, for the
// answer to the sender.
func InteropRefusal(ctx context.Context, api interopFilterAPI, chainID uint256.Int, tx *types.Transaction) error {
	recorder := &errorRecorder{interopFilterAPI: api}
	if NewInteropFilter(recorder, chainID).FilterTx(ctx, tx) {
		return nil
	}
	return recorder.err
}

// Unanswered says whether a reason of InteropRefusal is the lack of an answer, and no verdict.
func Unanswered(reason error) bool {
	var answer rpc.Error
	return reason != nil && !errors.As(reason, &answer)
}

// CannotCheck says whether a filter refuses a transaction only because it gets no answer. The pool then keeps one that it
// has: a restart of op-node does not make messages invalid, and the leader checks them again.
func CannotCheck(ctx context.Context, filter IngressFilter, tx *types.Transaction) bool {
	interop, ok := filter.(*interopAccessFilter)
	return ok && Unanswered(InteropRefusal(ctx, interop.api, interop.chainID, tx))
}

// errorRecorder keeps the last error that the filter has received.
type errorRecorder struct {
	interopFilterAPI
	err error
}

func (l *errorRecorder) CurrentInteropBlockTime() (uint64, error) {
	t, err := l.interopFilterAPI.CurrentInteropBlockTime()
	l.err = err
	return t, err
}

func (l *errorRecorder) CheckAccessList(ctx context.Context, inboxEntries []common.Hash, minSafety interoptypes.SafetyLevel, execDesc interoptypes.ExecutingDescriptor) error {
	l.err = l.interopFilterAPI.CheckAccessList(ctx, inboxEntries, minSafety, execDesc)
	return l.err
}
