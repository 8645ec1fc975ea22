package ledger

import (
	"hash/maphash"
	"iter"

	"github.com/ethereum/go-ethereum/common"
)

// position numbers the rows of a table from 1 on, and stays the same when older rows are dropped. 0 is no row.
type position uint32

const chunkRows = 256

// table is a queue of rows. It grows and shrinks by chunks, so it never copies its rows and has little spare capacity.
type table[T any] struct {
	chunks  []*[chunkRows]T
	dropped position // rows up to this one are gone
	last    position
}

func (t *table[T]) has(p position) bool { return t.dropped < p && p <= t.last }

func (t *table[T]) at(p position) *T {
	return &t.chunks[(p-1)/chunkRows-t.dropped/chunkRows][(p-1)%chunkRows]
}

func (t *table[T]) push(row T) position {
	if t.last%chunkRows == 0 {
		t.chunks = append(t.chunks, new([chunkRows]T))
	}
	t.last++
	*t.at(t.last) = row
	return t.last
}

func (t *table[T]) dropOldest() {
	t.dropped++
	if t.dropped%chunkRows == 0 {
		t.chunks[0] = nil
		t.chunks = t.chunks[1:]
	}
}

// hashIndex finds the rows of a table by a hash, in 8 bytes a row. A map would take ten times as much, as it holds each
// hash again. It has a row for each of the table's, which names the previous one in the same bucket.
type hashIndex struct {
	newest   []position // by bucket
	previous table[position]
}

// buckets is enough for two rows in each at the default retention.
const buckets = 1 << 16

var bucketSeed = maphash.MakeSeed()

func bucketOf(h common.Hash) uint64 { return maphash.Bytes(bucketSeed, h[:]) % buckets }

// push adds the table's next row.
func (x *hashIndex) push(h common.Hash) {
	if x.newest == nil {
		x.newest = make([]position, buckets)
	}
	b := bucketOf(h)
	x.newest[b] = x.previous.push(x.newest[b])
}

// skip adds a row that is never found.
func (x *hashIndex) skip() { x.previous.push(0) }

// candidates yields the rows that may have a hash, the newest first.
func (x *hashIndex) candidates(h common.Hash) iter.Seq[position] {
	return func(yield func(position) bool) {
		if x.newest == nil {
			return
		}
		for p := x.newest[bucketOf(h)]; x.previous.has(p); p = *x.previous.at(p) {
			if !yield(p) {
				return
			}
		}
	}
}
