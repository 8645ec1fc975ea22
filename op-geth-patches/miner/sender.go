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

package miner

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// nameSender has types.Sender return a sender without recovering it. A signer that would refuse the transaction for its chain or its
// type still does: nothing else keeps a type out of the blocks before its fork.
func nameSender(signer types.Signer, tx *types.Transaction, from common.Address) {
	types.Sender(namedSender{signer, tx, from}, tx) // the transaction caches the answer
}

// namedSender is a signer that knows the sender of one transaction.
type namedSender struct {
	types.Signer
	tx   *types.Transaction
	from common.Address
}

var blankSignature = make([]byte, crypto.SignatureLength)

func (n namedSender) Sender(*types.Transaction) (common.Address, error) { return n.from, nil }

// Equal says whether the sender stands for another signer's answer.
func (n namedSender) Equal(other types.Signer) bool {
	chain := other.ChainID()
	if n.tx.Protected() && (chain == nil || chain.Cmp(n.tx.ChainId()) != 0) {
		return false
	}
	_, _, _, err := other.SignatureValues(n.tx, blankSignature) // the cheap way to ask for the type
	return err == nil
}
