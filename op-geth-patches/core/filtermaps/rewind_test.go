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

package filtermaps

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The chain is rewound to each block, after each step of the indexer.
func TestIndexerMeetsARewind(t *testing.T) {
	const blocks = 6
	ts := newTestSetup(t)
	defer ts.db.Close()
	ts.chain.addBlocks(blocks, 2, 2, 2, false)
	viewAt := func(head uint64) *ChainView { return NewChainView(ts.chain, head, ts.chain.GetCanonicalHash(head)) }
	for head := range uint64(blocks) {
		for at := (logIterator{params: &ts.params, chainView: viewAt(blocks), delimiter: true}); !at.finished; require.NoError(t, at.next()) {
			rewound := at
			if !rewound.updateChainView(viewAt(head)) {
				continue
			}
			for !rewound.finished {
				require.NoError(t, rewound.next())
			}
			require.Equal(t, head, rewound.blockNumber)
		}
	}
}
