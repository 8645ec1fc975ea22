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

import "fmt"

// refuseHugeChainID gives the verdict that a signer is about to give, without the number in its error: megabytes take seconds
// to write in decimal. Decoding must not refuse such a transaction, for that would change which batches are valid.
func refuseHugeChainID(tx *Transaction) error {
	if bits := tx.ChainId().BitLen(); bits > 256 {
		return fmt.Errorf("%w: it has %d bits", ErrInvalidChainId, bits)
	}
	return nil
}
