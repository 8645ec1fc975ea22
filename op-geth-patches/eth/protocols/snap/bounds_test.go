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

package snap

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Two accounts of getChain.
var (
	boundsContract = crypto.Keccak256Hash(common.Address{0, 1}.Bytes()) // has storage
	boundsPlain    = crypto.Keccak256Hash(common.Address{1, 1}.Bytes()) // has none
)

// A path that leads nowhere costs no read, but takes a place in the answer.
func TestAbsentTrieNodesCount(t *testing.T) {
	chain := getChain()
	defer chain.Stop()

	const asked = 20 * maxTrieNodeLookups
	absent := make([]byte, 21) // 40 nibbles, all zero
	var accounts, slots GetTrieNodesPacket
	set := TrieNodePathSet{boundsPlain[:]}
	for range asked {
		set = append(set, []byte{0x10})
		if err := accounts.Paths.Append(TrieNodePathSet{absent}); err != nil {
			t.Fatal(err)
		}
	}
	if err := slots.Paths.Append(set); err != nil {
		t.Fatal(err)
	}
	for name, req := range map[string]*GetTrieNodesPacket{"accounts": &accounts, "slots": &slots} {
		req.Root, req.Bytes = trieRoot, softResponseLimit
		nodes, err := ServiceGetTrieNodesQuery(chain, req, time.Now())
		if err != nil {
			t.Fatal(name, err)
		}
		if len(nodes) == 0 || len(nodes) > maxTrieNodeLookups+1 {
			t.Errorf("%s: %d nodes in the answer", name, len(nodes))
		}
	}
}

// An account without storage adds no bytes, but opens an iterator over all layers.
func TestStorageRangesOpenFewAccounts(t *testing.T) {
	chain := getChain()
	defer chain.Stop()

	for empty, want := range map[int]int{maxCodeLookups - 1: 1, maxCodeLookups: 0} {
		req := &GetStorageRangesPacket{Root: trieRoot, Bytes: softResponseLimit}
		for range empty {
			req.Accounts = append(req.Accounts, boundsPlain)
		}
		req.Accounts = append(req.Accounts, boundsContract)
		if slots, _ := ServiceGetStorageRangesQuery(chain, req); len(slots) != want {
			t.Errorf("after %d empty accounts: %d ranges, want %d", empty, len(slots), want)
		}
	}
}
