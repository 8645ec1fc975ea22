package history

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// Head is a block that a node's execution client has announced as its latest.
type Head struct {
	Seen         time.Time
	Node         int
	Chain        uint64
	Number, Time uint64
	Hash, Origin common.Hash
	Header       *types.Header `json:"-"`
}

// Late is how long after its timestamp the block was announced.
func (h Head) Late() time.Duration { return h.Seen.Sub(time.Unix(int64(h.Time), 0)) }

// Heads are in the order of time, for each node and chain.
type Heads []Head

// Latest is a chain's head at a node. It is zero if the node has announced none.
func (all Heads) Latest(node int, chain uint64) Head {
	for _, h := range slices.Backward(all) {
		if h.Node == node && h.Chain == chain {
			return h
		}
	}
	return Head{}
}

// Subblock is an operator's notice that one is committed.
type Subblock struct {
	Seen time.Time
	Node int
	Slot uint64
	Last bool // of its slot
	Txs  []common.Hash
}
