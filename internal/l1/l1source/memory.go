package l1source

import (
	"maps"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	// keptHeaders is how many heights below the newest are kept. A reset reads back to the finalized block's origin,
	// or by a sequencing window (3,600 blocks) below the safe one's.
	keptHeaders = 4096
	// keptBytes holds as many in the file.
	keptBytes = keptHeaders * 2048
	// version is that of the file's lines. Lines of other versions are skipped.
	version = 1
)

// line is an entry of the file: a header that was canonical, or the last value that a storage slot had.
type line struct {
	Version int           `json:"version"`
	Header  *types.Header `json:"header,omitempty"`
	Storage *stored       `json:"storage,omitempty"`
}

type stored struct {
	place
	Value common.Hash `json:"value"`
}

type place struct {
	Address common.Address `json:"address"`
	Slot    common.Hash    `json:"slot"`
}

type block struct {
	*types.Header
	hash common.Hash
}

// memory is L1 as it was last seen. It is a cache: without it, a start needs L1.
type memory struct {
	log  log.Logger
	file *durable.Journal[line] // nil: nothing outlasts the process

	mu      sync.Mutex
	blocks  map[uint64]block
	numbers map[common.Hash]uint64
	top     uint64
	storage map[place]common.Hash
}

func openMemory(path string, l log.Logger) *memory {
	m := &memory{log: l, blocks: map[uint64]block{}, numbers: map[common.Hash]uint64{}, storage: map[place]common.Hash{}}
	if path == "" {
		return m
	}
	m.file = durable.NewJournal[line](path, keptBytes)
	m.failed(m.file.Read(func(l line) {
		switch {
		case l.Version != version:
		case l.Header != nil:
			m.put(block{l.Header, l.Header.Hash()})
		case l.Storage != nil:
			m.storage[l.Storage.place] = l.Storage.Value
		}
	}))
	return m
}

func (m *memory) failed(err error) {
	if err != nil {
		m.log.Warn("L1's headers are not kept on disk: a restart may have to wait for L1", "err", err)
	}
}

func (m *memory) write(l line) {
	if m.file != nil {
		l.Version = version
		m.failed(m.file.Add(l))
	}
}

func (m *memory) sync() {
	if m.file != nil {
		m.failed(m.file.Sync())
	}
}

func (m *memory) close() error {
	if m.file == nil {
		return nil
	}
	return m.file.Close()
}

// canonical notes a header that L1 has at its height.
func (m *memory) canonical(h *types.Header) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.note(block{h, h.Hash()})
}

// ancestor notes a header that was asked for by its hash, if its child is canonical.
func (m *memory) ancestor(h *types.Header) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := block{h, h.Hash()}
	if child, ok := m.blocks[h.Number.Uint64()+1]; ok && child.ParentHash == b.hash {
		m.note(b)
	}
}

func (m *memory) note(b block) {
	if !m.put(b) {
		return
	}
	m.write(line{Header: b.Header})
	if b.Number.Uint64()%(keptHeaders/8) == 0 { // the file keeps only its newest lines
		for at, value := range m.storage {
			m.write(line{Storage: &stored{at, value}})
		}
	}
}

// put adds a block, and drops those that it shows to be orphans. It says whether the block is news.
func (m *memory) put(b block) bool {
	n := b.Number.Uint64()
	old, had := m.blocks[n]
	if old.hash == b.hash || n+keptHeaders < m.top {
		return false
	}
	if parent, ok := m.blocks[n-1]; ok && parent.hash != b.ParentHash {
		m.dropBranch(n - 1)
	} else if had {
		m.dropBranch(n)
	}
	if child, ok := m.blocks[n+1]; ok && child.ParentHash != b.hash {
		m.dropBranch(n + 1)
	}
	m.blocks[n] = b
	m.numbers[b.hash] = n
	m.top = max(m.top, n)
	if len(m.blocks) > keptHeaders+keptHeaders/8 {
		maps.DeleteFunc(m.blocks, func(n uint64, _ block) bool { return n+keptHeaders < m.top })
		maps.DeleteFunc(m.numbers, func(_ common.Hash, n uint64) bool { return n+keptHeaders < m.top })
	}
	return true
}

// dropBranch drops an orphan and its descendants. Other blocks above it may be of the new branch.
func (m *memory) dropBranch(n uint64) {
	for b, ok := m.blocks[n], true; ok; n++ {
		delete(m.blocks, n)
		delete(m.numbers, b.hash)
		child, known := m.blocks[n+1]
		ok = known && child.ParentHash == b.hash
		b = child
	}
	m.top = 0
	for n := range m.blocks {
		m.top = max(m.top, n)
	}
}

// at is the header at a height, nil if it is not known.
func (m *memory) at(number uint64) *types.Header {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.blocks[number].Header
}

// newest is nil while nothing is known.
func (m *memory) newest() *types.Header {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.blocks[m.top].Header
}

// byHash is nil unless the header is known.
func (m *memory) byHash(hash common.Hash) *types.Header {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n, ok := m.numbers[hash]; ok {
		return m.blocks[n].Header
	}
	return nil
}

func (m *memory) store(at place, value common.Hash) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old, ok := m.storage[at]; !ok || old != value {
		m.storage[at] = value
		m.write(line{Storage: &stored{at, value}})
	}
}

func (m *memory) load(at place) (common.Hash, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	value, ok := m.storage[at]
	return value, ok
}
