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

package eth

import (
	"context"
	"errors"
	"fmt"

	"github.com/holiman/uint256"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
)

// errUnchecked replaces errors that name addresses of the operator's network.
var errUnchecked = errors.New("its messages cannot be checked at the moment, try again later")

// withRefusal adds to the pool's error the reason why the transaction's messages are refused.
func (b *EthAPIBackend) withRefusal(ctx context.Context, tx *types.Transaction, err error) error {
	if !errors.Is(err, core.ErrTxFilteredOut) {
		return err
	}
	reason := txpool.InteropRefusal(ctx, b.eth, *uint256.MustFromBig(b.ChainConfig().ChainID), tx)
	if reason == nil {
		return err // the transaction has become valid in the meantime
	}
	if txpool.Unanswered(reason) {
		log.Debug("Messages of a transaction cannot be checked", "tx", tx.Hash(), "err", reason)
		reason = errUnchecked
	}
	return fmt.Errorf("%w: %w", err, reason)
}
