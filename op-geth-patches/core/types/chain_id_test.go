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

package types

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

// Blocks and batches may have such a transaction, so it still decodes, and only has no sender.
func TestOversizedSignatureValues(t *testing.T) {
	one, chainID := big.NewInt(1), big.NewInt(901)
	for _, bits := range []uint{255, 256, 257, 16 << 20} {
		huge := new(big.Int).Lsh(one, bits)
		for name, c := range map[string]struct {
			tx   TxData
			want error
		}{
			"chain ID": {&DynamicFeeTx{ChainID: huge, R: one, S: one}, ErrInvalidChainId},
			"legacy V": {&LegacyTx{V: huge, R: one, S: one}, ErrInvalidChainId},
			"V":        {&AccessListTx{ChainID: chainID, V: huge, R: one, S: one}, ErrInvalidSig},
			"R":        {&DynamicFeeTx{ChainID: chainID, R: new(big.Int).Lsh(huge, 1), S: one}, ErrInvalidSig},
			"S":        {&DynamicFeeTx{ChainID: chainID, R: one, S: huge}, ErrInvalidSig},
		} {
			encoded, err := NewTx(c.tx).MarshalBinary()
			require.NoError(t, err)
			var tx Transaction
			require.NoError(t, tx.UnmarshalBinary(encoded), "%s of %d bits", name, bits+1)

			_, err = Sender(LatestSignerForChainID(chainID), &tx)
			require.ErrorIs(t, err, c.want, "%s of %d bits", name, bits+1)
			require.Less(t, len(err.Error()), 200, "%s of %d bits", name, bits+1)
		}
	}
}
