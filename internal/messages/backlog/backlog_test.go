package backlog

import (
	"context"
	"math/big"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	from, to = sequence.ChainID(901), sequence.ChainID(902)
	// A chain has had so many blocks, one a second, and the messages of the last expiry of them can be executed.
	height, expiry = 5000, 3000
	final          = height - 100
)

// fakeChain is a chain that stands at its height.
type fakeChain struct {
	engine.Engine
	id sequence.ChainID

	mu       sync.Mutex
	logs     map[uint64][]*types.Log
	executed map[common.Hash]bool
	pruned   uint64        // the newest block without receipts
	broken   uint64        // a block whose receipts cannot be read
	grown    atomic.Uint64 // blocks above height
	reads    int           // of receipts
}

func (c *fakeChain) Chain() sequence.ChainID { return c.id }

func (c *fakeChain) Head(ctx context.Context) (engine.BlockInfo, error) {
	return c.Block(ctx, height+c.grown.Load())
}

func (c *fakeChain) Block(_ context.Context, n uint64) (engine.BlockInfo, error) {
	hash := func(n uint64) common.Hash { return common.BigToHash(new(big.Int).SetUint64(n)) }
	return engine.BlockInfo{Hash: hash(n), ParentHash: hash(n - 1), Number: n, Time: n}, nil
}

func (c *fakeChain) Receipts(_ context.Context, hash common.Hash) (types.Receipts, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	n := hash.Big().Uint64()
	if n <= c.pruned {
		return nil, engine.ErrPruned
	}
	if n == c.broken {
		return nil, engine.ErrUnavailable
	}
	return types.Receipts{{Logs: c.logs[n]}}, nil
}

func (c *fakeChain) Storage(_ context.Context, _ common.Address, keys []common.Hash) ([]common.Hash, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		if c.executed[key] {
			values[i][31] = 1
		}
	}
	return values, nil
}

func (c *fakeChain) Look(context.Context, []engine.Sent) (*engine.Looked, error) {
	return &engine.Looked{Transactions: []engine.Seen{{Balance: big.NewInt(1e18)}}}, nil
}

type world struct {
	*Backlog
	t        *testing.T
	dir      string
	policy   relay.Policy
	src, dst *fakeChain
	nonce    int64
	stop     func()
}

func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	t.Parallel()
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		w := &world{t: t, dir: dir, policy: relay.Policy{Mode: relay.All}, stop: func() {}}
		w.src = &fakeChain{id: from, logs: map[uint64][]*types.Log{}}
		w.dst = &fakeChain{id: to, executed: map[common.Hash]bool{}}
		defer func() { w.stop() }()
		test(t, w)
	})
}

// start starts the process, or starts it again.
func (w *world) start() {
	w.stop()
	w.src.reads = 0
	cfg := Config{
		Policy: w.policy, Expiry: expiry, Dir: w.dir, Clock: clock.SystemClock, Log: testflags.Log(w.t),
		Troubles: trouble.NewBook(time.Now), Balance: func(sequence.ChainID, *big.Int) {},
	}
	for _, c := range []*fakeChain{w.src, w.dst} {
		cfg.Chains = append(cfg.Chains, Chain{Engine: c, Rollup: &rollup.Config{BlockTime: 1, LagoonTime: new(uint64)}, Status: func() chains.Status {
			return chains.Status{Member: true, Head: eth.L2BlockRef{Number: height + c.grown.Load()}, Finalized: eth.L2BlockRef{Number: final}}
		}})
	}
	w.Backlog = New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { w.Run(ctx) })
	w.stop = func() {
		cancel()
		wg.Wait()
	}
}

func (w *world) rounds(n int) {
	time.Sleep(time.Duration(n) * pause)
	synctest.Wait()
}

// send puts messages of a sender into a block, each with so many bytes.
func (w *world) send(block uint64, sender byte, n, size int) {
	data := make([]byte, 32+size)
	data[31] = sender
	for range n {
		w.nonce++
		w.src.logs[block] = append(w.src.logs[block], sentMessage(w.nonce, data))
	}
}

func sentMessage(nonce int64, data []byte) *types.Log {
	topic := crypto.Keccak256Hash([]byte("SentMessage(uint256,address,uint256,address,bytes)"))
	return &types.Log{
		Address: predeploys.L2toL2CrossDomainMessengerAddr, Data: data,
		Topics: []common.Hash{topic, to.ID().Bytes32(), {}, common.BigToHash(big.NewInt(nonce))},
	}
}

func (w *world) execute(m *Message) {
	w.dst.mu.Lock()
	w.dst.executed[relay.ExecutedSlot(m.Log)] = true
	w.dst.mu.Unlock()
	w.Tried(m, height+1, false)
}

func (w *world) due() []*Message {
	first, _ := w.Due(height + 1)
	return first
}

// blocks are those of the messages that are due.
func (w *world) blocks() (out []uint64) {
	for _, m := range w.due() {
		out = append(out, m.BlockNumber)
	}
	return out
}

// The first start searches all unexpired blocks at a bounded pace, the newest first. Later ones read only what may have changed.
func TestWorkAtAStart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const oldest = height - expiry
		for _, block := range []uint64{oldest - 1, oldest, oldest + 1, height} {
			w.send(block, 1, 1, 0)
		}
		w.start()
		w.rounds(1)
		require.Equal(t, roundBlocks, w.src.reads)
		require.Equal(t, []uint64{height}, w.blocks())
		require.EqualValues(t, expiry+1-roundBlocks, w.Stats()[0].Unread)
		w.start() // in the middle of the search
		w.rounds(expiry/roundBlocks + 1)
		require.Equal(t, []uint64{oldest, oldest + 1, height}, w.blocks())

		w.execute(w.due()[1])
		w.rounds(2)
		w.start()
		w.rounds(5)
		require.Equal(t, []uint64{oldest, height}, w.blocks())
		require.Equal(t, height-final+2, w.src.reads, "those that are not final, and two with messages that are not finally executed")

		w.stop()
		clear(w.dst.executed) // a reorg while the process is down
		w.start()
		w.rounds(5)
		require.Len(t, w.blocks(), 3)
	})
}

func TestDamagedFile(t *testing.T) {
	for _, content := range []string{"", "{", `{"version":2,"final":5000}`, `{"version":1,"final":"x"}`} {
		t.Run(content, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.send(final-1, 1, 1, 0)
				require.NoError(t, os.WriteFile(filepath.Join(w.dir, "901.json"), []byte(content), 0o600))
				w.start()
				w.rounds(5)
				require.Len(t, w.due(), 1)
			})
		})
	}
}

// Pruned blocks end the search. An unreadable one hides no other, and is read later.
func TestUnreadableBlocks(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.src.pruned = height - 20
		w.src.broken = height - 1
		w.send(height-1, 1, 1, 0)
		w.send(height-10, 1, 1, 0)
		w.start()
		w.rounds(5)
		require.Equal(t, []uint64{height - 10}, w.blocks())
		require.Less(t, w.src.reads, 40)
		w.src.mu.Lock()
		w.src.broken = 0
		w.src.mu.Unlock()
		w.rounds(int(spilledRest / pause))
		require.Equal(t, []uint64{height - 10, height - 1}, w.blocks())
	})
}

func TestPolicyApplies(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.policy = relay.Policy{Mode: relay.AllowList, Allowed: []common.Address{{19: 1}}}
		w.send(height, 1, 1, 0)
		w.send(height-1, 2, 1, 0)
		w.send(height-2, 1, 1, 16<<10)
		w.start()
		w.rounds(1)
		require.Equal(t, []uint64{height}, w.blocks())
	})
}

// One sender floods the chain with more than memory holds. Another one's message is among the first two, and none is lost, also
// if most of the flood reverts.
func TestFlood(t *testing.T) {
	for name, flood := range map[string]struct{ blocks, size int }{"many": {25, 0}, "large": {3, 16_000}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				const perBlock = 400
				for n := range flood.blocks {
					w.send(height-1-uint64(n), 1, perBlock, flood.size)
				}
				w.send(height, 2, 1, 0)
				w.start()
				w.rounds(3)
				require.Contains(t, w.blocks()[:2], uint64(height))
				for range 6 {
					s, bytes := w.byID[from], 0
					for _, m := range s.waiting {
						bytes += len(m.Data)
					}
					require.LessOrEqual(t, len(s.waiting), maxMessages)
					require.Less(t, bytes, maxBytes+16<<10)
					for _, m := range w.due() {
						if m.Index == 0 {
							w.execute(m)
						} else {
							w.Tried(m, height+1, true)
						}
					}
					w.rounds(int(spilledRest/pause) + 3)
				}
				require.Len(t, w.dst.executed, flood.blocks+1)
			})
		})
	}
}

// A message rests twice as long after each attempt, up to a limit.
func TestBackOff(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.send(height, 1, 1, 0)
		w.start()
		w.rounds(1)
		own, _ := w.Due(height)
		require.Empty(t, own, "not in its own slot")
		m, slot := w.due()[0], sequence.Slot(height+1)
		for _, rest := range []sequence.Slot{2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1024} {
			w.Tried(m, slot, true)
			slot += rest
			_, early := w.Due(slot - 1)
			first, retries := w.Due(slot)
			require.Empty(t, early)
			require.Empty(t, first)
			require.Equal(t, []*Message{m}, retries)
		}
	})
}

func TestExpiryIsReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.send(height, 1, 3, 0)
		w.start()
		w.rounds(1)
		w.execute(w.due()[0])
		w.Tried(w.due()[0], height+1, true)
		for _, c := range []struct{ age, expiring, expired int }{{expiry * 6 / 7, 0, 0}, {expiry*6/7 + 1, 2, 0}, {expiry, 2, 0}, {expiry + 1, 0, 2}, {expiry + 9, 0, 2}} {
			w.src.grown.Store(uint64(c.age))
			w.rounds(2)
			require.Equal(t, c.expiring, w.Stats()[0].Expiring, c.age)
			require.Equal(t, c.expired, w.Stats()[0].Expired, c.age)
			if c.expiring > 0 {
				require.Contains(t, w.cfg.Troubles.Now()[0].Text(), "expires at 1970-01-01 02:13:20 UTC")
			}
		}
	})
}
