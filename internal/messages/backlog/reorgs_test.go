package backlog

import (
	"context"
	"math/big"
	"math/rand"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// restless are a source and a destination that grow and lose blocks between any two calls.
type restless struct {
	mu       sync.Mutex
	rng      *rand.Rand
	moves    int // that are still to come
	serial   int64
	src, dst *restlessChain
	backlog  *Backlog
}

type restlessBlock struct {
	engine.BlockInfo
	sent     []*types.Log
	executed []common.Hash
}

type restlessChain struct {
	fakeChain
	*restless
	blocks []restlessBlock
}

// enter locks, and may move a chain. A replaced block never comes back.
func (r *restless) enter() (leave func()) {
	r.mu.Lock()
	if r.moves == 0 || r.rng.Intn(2) == 0 {
		return r.mu.Unlock
	}
	r.moves--
	c := []*restlessChain{r.src, r.dst}[r.rng.Intn(2)]
	if r.rng.Intn(4) == 0 {
		c.blocks = c.blocks[:max(1, len(c.blocks)-1-r.rng.Intn(3))]
		if r.rng.Intn(2) == 0 && c == r.src {
			return r.mu.Unlock
		}
	}
	r.serial++
	parent := c.blocks[len(c.blocks)-1]
	b := restlessBlock{BlockInfo: engine.BlockInfo{
		Hash: common.BigToHash(big.NewInt(r.serial)), ParentHash: parent.Hash, Number: parent.Number + 1, Time: parent.Time + 1,
	}}
	switch {
	case c == r.src && r.rng.Intn(3) == 0:
		r.backlog.NoMessages(from, eth.BlockRef{Hash: b.Hash, ParentHash: b.ParentHash})
	case c == r.src:
		b.sent = []*types.Log{sentMessage(r.serial, make([]byte, 128))}
	default:
		b.executed = slices.DeleteFunc(r.owed(), func(common.Hash) bool { return r.rng.Intn(2) == 0 })
	}
	c.blocks = append(c.blocks, b)
	return r.mu.Unlock
}

// owed are the messages that the source has sent and the destination has not executed.
func (r *restless) owed() (slots []common.Hash) {
	for _, b := range r.src.blocks {
		for _, l := range b.sent {
			if slot := relay.ExecutedSlot(relay.Log{Chain: from, Log: l}); !r.dst.has(slot) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

func (c *restlessChain) has(slot common.Hash) bool {
	return slices.ContainsFunc(c.blocks, func(b restlessBlock) bool { return slices.Contains(b.executed, slot) })
}

func (c *restlessChain) Head(context.Context) (engine.BlockInfo, error) {
	defer c.enter()()
	return c.blocks[len(c.blocks)-1].BlockInfo, nil
}

func (c *restlessChain) Block(_ context.Context, n uint64) (engine.BlockInfo, error) {
	defer c.enter()()
	if n >= uint64(len(c.blocks)) {
		return engine.BlockInfo{}, engine.ErrNotFound
	}
	return c.blocks[n].BlockInfo, nil
}

func (c *restlessChain) Receipts(_ context.Context, hash common.Hash) (types.Receipts, error) {
	defer c.enter()()
	if i := slices.IndexFunc(c.blocks, func(b restlessBlock) bool { return b.Hash == hash }); i >= 0 {
		return types.Receipts{{Logs: c.blocks[i].sent}}, nil
	}
	return nil, engine.ErrNotFound
}

func (c *restlessChain) Storage(_ context.Context, _ common.Address, keys []common.Hash) ([]common.Hash, error) {
	defer c.enter()()
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		if c.has(key) {
			values[i][31] = 1
		}
	}
	return values, nil
}

func (c *restlessChain) status() chains.Status {
	defer c.enter()()
	head := c.blocks[len(c.blocks)-1]
	return chains.Status{Member: true, Head: eth.L2BlockRef{Hash: head.Hash, Number: head.Number, ParentHash: head.ParentHash, Time: head.Time}}
}

// Once the chains stand still, just those messages wait that are owed, whenever they have lost blocks.
func TestReorgsBetweenAnyTwoCalls(t *testing.T) {
	for _, seed := range testflags.Seeds(3000) {
		r := &restless{rng: rand.New(rand.NewSource(seed))}
		r.moves = 3 + r.rng.Intn(25)
		now := clock.NewDeterministicClock(time.Unix(0, 0))
		cfg := Config{Policy: relay.Policy{Mode: relay.All}, Expiry: expiry, Clock: now}
		genesis := restlessBlock{BlockInfo: engine.BlockInfo{Hash: common.Hash{1}}}
		r.src = &restlessChain{fakeChain: fakeChain{id: from}, restless: r, blocks: []restlessBlock{genesis}}
		r.dst = &restlessChain{fakeChain: fakeChain{id: to}, restless: r, blocks: []restlessBlock{genesis}}
		for _, c := range []*restlessChain{r.src, r.dst} {
			cfg.Chains = append(cfg.Chains, Chain{Engine: c, Rollup: &rollup.Config{BlockTime: 1, LagoonTime: new(uint64)}, Status: c.status})
		}
		b := New(cfg)
		r.backlog = b
		round := func(after time.Duration) error {
			now.AdvanceTime(after)
			b.byID[from].round++
			return b.byID[from].follow(t.Context())
		}
		for r.moves > 0 {
			_ = round(pause) // blocks vanish under it
		}
		for range 3 {
			require.NoError(t, round(parkedRest))
		}
		var waiting []common.Hash
		due, _ := b.Due(expiry)
		for _, m := range due {
			waiting = append(waiting, relay.ExecutedSlot(m.Log))
		}
		require.ElementsMatch(t, r.owed(), waiting, "seed %d", seed)
	}
}

func TestOwnBlocksWithoutMessagesCostNoCall(t *testing.T) {
	client := &fakeChain{id: from}
	first, err := client.Head(t.Context())
	require.NoError(t, err)
	head := eth.L2BlockRef{Hash: first.Hash, Number: first.Number, Time: first.Time}
	b := New(Config{Policy: relay.Policy{Mode: relay.All}, Expiry: 10, Clock: clock.SystemClock, Chains: []Chain{{
		Engine: client, Rollup: &rollup.Config{BlockTime: 1, LagoonTime: new(uint64)},
		Status: func() chains.Status { return chains.Status{Member: true, Head: head} },
	}}})
	s := b.byID[from]
	require.NoError(t, s.follow(t.Context()))
	s.Engine = nil
	for blocks := range 4 {
		for range blocks {
			head = eth.L2BlockRef{Hash: common.Hash{1, byte(head.Number)}, ParentHash: head.Hash, Number: head.Number + 1, Time: head.Time + 1}
			b.NoMessages(from, head.BlockRef())
		}
		require.NoError(t, s.follow(t.Context()))
		require.Equal(t, head.ID(), s.tip)
	}
}
