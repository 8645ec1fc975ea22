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

package params

import "github.com/ethereum/go-ethereum/params/forks"

// blobsSetBy is the newest scheduled fork, up to the given one, that has an entry in the blob schedule. A fork without
// one, such as Amsterdam, keeps the prices of its predecessor, as in eip4844.CalcBlobFee and in later go-ethereum.
func (c *ChainConfig) blobsSetBy(fork forks.Fork) forks.Fork {
	s := c.BlobScheduleConfig
	entries := map[forks.Fork]*BlobConfig{
		forks.Cancun: s.Cancun, forks.Prague: s.Prague, forks.Osaka: s.Osaka,
		forks.BPO1: s.BPO1, forks.BPO2: s.BPO2, forks.BPO3: s.BPO3, forks.BPO4: s.BPO4, forks.BPO5: s.BPO5,
	}
	for earlier := fork; earlier >= forks.Cancun; earlier-- {
		if entries[earlier] != nil && c.Timestamp(earlier) != nil {
			return earlier
		}
	}
	return fork
}
