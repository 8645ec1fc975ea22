package history

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// recent caches the hashes of logs, of blocks that were added or read lately, for all chains together.
// It can only confirm a message. If it does not have one, the database says whether the message exists,
// and why not.
type recent struct {
	asked *lru.Cache[recentKey, struct{}] // blocks with a query

	mu           sync.Mutex
	blocks       lru.BasicLRU[recentKey, []byte]
	bytes, limit uint64
}

// blockOverhead is the most that the cache's map and list take for a block. On a quiet chain that is far more than its logs.
const blockOverhead = 384

func sizeOf(block []byte) uint64 { return uint64(cap(block)) + blockOverhead }

// askedBlocks is how many blocks are remembered to have had a query. A block is cached at its second
// query. So queries for many different blocks do not evict others from the cache.
const askedBlocks = 1024

// recentKey names a block of a chain. Removed blocks have an older branch, and are evicted in time.
type recentKey struct {
	chain  sequence.ChainID
	branch uint64
	number uint64
}

// A cached block has 32 bytes for each log, its timestamp (8 bytes), and the kind of the 32 bytes (1 byte).
const (
	tailSize      = 9
	kindHashes    = 0 // of the logs, as the database has them
	kindChecksums = 1 // of the messages: a query is compared with them directly
)

func newRecent(bytes uint64) *recent {
	return &recent{asked: lru.NewCache[recentKey, struct{}](askedBlocks), blocks: lru.NewBasicLRU[recentKey, []byte](math.MaxInt), limit: bytes}
}

func (r *recent) put(k recentKey, block []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old, ok := r.blocks.Peek(k); ok {
		r.bytes -= sizeOf(old)
	}
	block = slices.Clone(block) // its capacity is then what the allocator has given it
	r.blocks.Add(k, block)
	r.bytes += sizeOf(block)
	for r.bytes > r.limit {
		_, oldest, _ := r.blocks.RemoveOldest()
		r.bytes -= sizeOf(oldest)
	}
}

func encodeBlock(logs []byte, time uint64, kind byte) []byte {
	return append(binary.BigEndian.AppendUint64(logs, time), kind)
}

// added caches a new block. Its messages are likely to be executed soon. Their checksums are computed
// here, because nobody waits for them now.
func (r *recent) added(k recentKey, time uint64, logs []common.Hash) {
	if len(logs) == 0 {
		return // there is nothing to confirm
	}
	sums := make([]byte, 0, 32*len(logs)+tailSize)
	for i := range logs {
		sum := k.checksum(uint32(i), time, logs[i])
		sums = append(sums, sum[:]...)
	}
	r.put(k, encodeBlock(sums, time, kindChecksums))
}

// askedAgain records a query for a block, and says whether there was one lately.
func (r *recent) askedAgain(k recentKey) bool {
	if _, ok := r.asked.Get(k); ok {
		return true
	}
	r.asked.Add(k, struct{}{})
	return false
}

// read caches a block that was read from the database.
func (r *recent) read(k recentKey, time uint64, logs []byte) []byte {
	block := encodeBlock(logs, time, kindHashes)
	r.put(k, block)
	return block
}

// has says whether a block is cached, and if so, whether the message is in it.
func (r *recent) has(k recentKey, q *messages.ContainsQuery) (known, ok bool) {
	r.mu.Lock()
	block, known := r.blocks.Get(k)
	r.mu.Unlock()
	return known, known && k.in(block, q)
}

// in says whether a message is in a cached block. It compares as the database's Contains does.
func (k *recentKey) in(block []byte, q *messages.ContainsQuery) bool {
	logs, tail := block[:len(block)-tailSize], block[len(block)-tailSize:]
	time := binary.BigEndian.Uint64(tail)
	if time != q.Timestamp || uint64(q.LogIdx) >= uint64(len(logs))/32 {
		return false
	}
	have := [32]byte(logs[uint64(q.LogIdx)*32:][:32])
	if tail[8] == kindHashes {
		have = k.checksum(q.LogIdx, time, have)
	}
	return have == q.Checksum
}

func (k *recentKey) checksum(log uint32, time uint64, hash common.Hash) messages.MessageChecksum {
	return messages.ChecksumArgs{BlockNumber: k.number, LogIndex: log, Timestamp: time, ChainID: k.chain.ID(), LogHash: hash}.Checksum()
}
