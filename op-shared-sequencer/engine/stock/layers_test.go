package stock

import (
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// history is a chain with branches that keeps the whole state after each block, as a client with an archive does.
type history struct {
	t      *testing.T
	random *rand.Rand
	states *states
	head   common.Hash

	mu     sync.Mutex
	blocks map[common.Hash]values // by hash, which is also the root
	read   map[common.Hash]bool   // blocks that were canonical
	recent []common.Hash
}

func account(i int) common.Address { return common.Address{1, byte(i)} }
func slotNumber(i int) slot        { return slot{account(i / 8), common.Hash{byte(i % 8)}} }
func (h *history) name() common.Hash {
	return common.Hash{1, byte(len(h.blocks) >> 8), byte(len(h.blocks))}
}

// newHistory has a state of which only the client knows at first.
func newHistory(t *testing.T, seed int64) *history {
	h := &history{t: t, random: rand.New(rand.NewSource(seed)), states: newStates(), blocks: map[common.Hash]values{}, read: map[common.Hash]bool{}}
	genesis := newValues()
	h.change(genesis, 40)
	h.store(h.name(), genesis)
	h.setHead(h.recent[0])
	return h
}

func (h *history) change(v values, n int) {
	for range n {
		if a := account(h.random.Intn(20)); h.random.Intn(4) == 0 {
			v.accounts[a] = nil
		} else {
			v.accounts[a] = &types.StateAccount{Nonce: h.random.Uint64(), Balance: new(uint256.Int)}
		}
		v.slots[slotNumber(h.random.Intn(100))] = common.Hash{byte(h.random.Intn(3))}
	}
}

func (h *history) store(block common.Hash, v values) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.blocks[block] = v
	h.recent = append(h.recent, block)
}

func (h *history) setHead(block common.Hash) {
	h.mu.Lock()
	h.head, h.read[block] = block, true
	h.mu.Unlock()
	h.states.canonical(block, block)
	l := h.states.layer(block)
	l.base.mu.Lock()
	l.base.maxAccounts, l.base.maxSlots = 12, 60
	l.base.mu.Unlock()
}

// build makes a block, here or elsewhere.
func (h *history) build(parent common.Hash, here bool) common.Hash {
	changed, block := newValues(), h.name()
	h.change(changed, 1+h.random.Intn(3))
	whole := values{maps.Clone(h.blocks[parent].accounts), maps.Clone(h.blocks[parent].slots)}
	maps.Copy(whole.accounts, changed.accounts)
	maps.Copy(whole.slots, changed.slots)
	h.store(block, whole)
	if on := h.states.layer(parent); here && on != nil {
		h.states.grow(on, block, changed)
	}
	return block
}

// client has what a client answers.
func (h *history) client(block common.Hash) (values, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.read[block] {
		return values{}, fmt.Errorf("asked for the state of %s, which was never canonical", block)
	}
	return h.blocks[block], nil
}

// check reads a value as a reader does, with other calls in between, and compares it.
func check[K comparable, V any](h *history, l *layer, whole values, key K, of func(*values) map[K]V) error {
	v, ok, ask, err := find(l, key, of)
	if err != nil {
		return err
	}
	if !ok {
		runtime.Gosched()
		at, err := h.client(ask)
		if err != nil {
			return err
		}
		v = of(&at)[key]
		learn(l, key, v, of)
	}
	if want := of(&whole)[key]; fmt.Sprint(v) != fmt.Sprint(want) {
		return fmt.Errorf("%v is %v, expected %v", key, v, want)
	}
	return nil
}

// reads returns a check of some values after a block.
func (h *history) reads(block common.Hash) func() error {
	l, whole, a, s := h.states.layer(block), h.blocks[block], h.random.Intn(20), h.random.Intn(100)
	return func() error {
		if l == nil {
			return errOld
		}
		for i := range 5 {
			if err := check(h, l, whole, account((a+i)%20), accountsOf); err != nil {
				return err
			}
			if err := check(h, l, whole, slotNumber((s+i)%100), slotsOf); err != nil {
				return err
			}
		}
		return nil
	}
}

// Whatever blocks are made, and whenever a value is read, it is the one of its block.
func TestLayers(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, seed)
			var late sync.WaitGroup
			defer late.Wait()
			old := 0
			for range 1500 {
				back := 1 + h.random.Intn(3)
				if h.random.Intn(30) == 0 {
					back = 100
				}
				some := h.recent[max(0, len(h.recent)-back)]
				switch n := h.random.Intn(100); {
				case n < 35:
					h.setHead(h.build(h.head, n > 0))
				case n < 40: // blocks that are not canonical yet, or never
					h.build(some, true)
				case n < 42:
					h.setHead(some)
				case n < 70:
					read := h.reads(some)
					late.Go(func() {
						if err := read(); err != nil && !errors.Is(err, errOld) {
							t.Error(err)
						}
					})
				case n < 80:
					if err := h.reads(some)(); errors.Is(err, errOld) {
						old++
					} else {
						require.NoError(t, err)
					}
				default:
					require.NoError(t, h.reads(h.head)(), "the head can always be read")
				}
			}
			b := h.states.layer(h.head).base
			late.Wait()
			require.LessOrEqual(t, len(b.accounts), 12)
			require.LessOrEqual(t, len(b.slots), 60)
			require.Less(t, old, 60, "recent blocks can be read")
		})
	}
}
