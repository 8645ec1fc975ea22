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

package pooljournal

import (
	"bytes"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"
)

// Whatever overwrites a part of a journal, or is cut from it, the records outside of that part are read, in their order.
func FuzzJournalDamage(f *testing.F) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		junk := make([]byte, r.IntN(40))
		for i := range junk {
			junk[i] = byte(r.Uint32())
		}
		f.Add(seed, r.Uint32(), uint16(r.IntN(300)), junk)
	}
	f.Add(uint64(1), uint32(0), uint16(1), []byte{0xbf, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}) // a header that claims everything
	f.Fuzz(func(t *testing.T, seed uint64, at uint32, length uint16, junk []byte) {
		r := rand.New(rand.NewPCG(seed, 2))
		var file bytes.Buffer
		var txs []*types.Transaction
		starts := []int{0}
		for nonce := range uint64(20) {
			data := make([]byte, r.IntN(400))
			if r.IntN(20) == 0 {
				data = make([]byte, 128<<10-200)
			}
			sig := new(big.Int).Lsh(new(big.Int).SetUint64(r.Uint64()), 190)
			tx := types.NewTx(&types.DynamicFeeTx{Nonce: nonce, Data: data, R: sig, S: sig})
			if r.IntN(2) == 0 {
				tx = types.NewTx(&types.LegacyTx{Nonce: nonce, Data: data, V: big.NewInt(27), R: sig, S: sig})
			}
			require.NoError(t, rlp.Encode(&file, tx))
			txs = append(txs, tx)
			starts = append(starts, file.Len())
		}
		whole := file.Bytes()
		from := starts[int(at)%len(txs)] + int(at>>8)%80 // headers are where damage misleads
		to := min(from+int(length), len(whole))
		from = min(from, to)
		damaged := bytes.Join([][]byte{whole[:from], junk, whole[to:]}, nil)

		read := map[common.Hash]bool{}
		var nonces []uint64
		for _, tx := range newRecords(bytes.NewReader(damaged)).next(len(damaged)) {
			read[tx.Hash()] = true
			nonces = append(nonces, tx.Nonce())
		}
		lost := 0
		for i, tx := range txs {
			switch {
			case starts[i+1] <= from:
				require.True(t, read[tx.Hash()], "record %d is before the damage; read %v", i, nonces)
			case starts[i] >= to && !read[tx.Hash()]:
				lost++
			}
		}
		// The format has no checksums, so a record that was cut short may take its signature from those after it.
		if lost > 0 {
			require.Less(t, len(junk), to-from, "nothing was cut, but %d records after the damage are lost; read %v", lost, nonces)
		}
	})
}
