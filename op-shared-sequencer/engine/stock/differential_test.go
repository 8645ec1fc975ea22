package stock

import (
	"fmt"
	"maps"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// TestDifferential has op-node and a client run blocks of random transactions and deposits. Both have to take the same
// ones, with the same results, and our op-geth has to find the same state root. Even seeds have Lagoon, odd ones only
// Karst. RETH names an op-reth, and BLOCKS the blocks of a seed.
func TestDifferential(t *testing.T) {
	t.Parallel()
	blocks := 8
	if text := os.Getenv("BLOCKS"); text != "" {
		var err error
		blocks, err = strconv.Atoi(text)
		require.NoError(t, err, "BLOCKS")
	}
	for _, seed := range testflags.Seeds(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := newDifferential(t, testflags.Seed(t, seed))
			for range blocks {
				d.block()
			}
			t.Logf("%d blocks: %v", blocks, d.counts)
			require.ElementsMatch(t, []string{"deposit ran", "deposit failed", "ran", "failed", "refused"}, slices.Collect(maps.Keys(d.counts)))
		})
	}
}

type differential struct {
	*bench
	draw   *draw
	ours   engine.Engine
	counts map[string]int
}

func newDifferential(t *testing.T, seed int64) *differential {
	chain := enginetest.NewChain(901, 6)
	if seed%2 != 0 {
		chain.Genesis.Config.LagoonTime, chain.Rollup.LagoonTime = nil, nil
	}
	return newDifferentialOn(t, chain, rand.New(rand.NewSource(seed)))
}

func newDifferentialOn(t *testing.T, chain *enginetest.Chain, r *rand.Rand) *differential {
	draw := newDraw(t, r, chain)
	cfg := startClient(t, chain)
	d := &differential{bench: newBench(t, chain, cfg), draw: draw, ours: startGeth(t, chain).Engine(), counts: map[string]int{}}
	if chain.Rollup.KarstTime == nil { // it has no blocks
		return d
	}
	for _, l := range []inputLimit{bn256Pairing, blsG1MSM, blsG2MSM, blsPairing} {
		follows, err := l.probe(t.Context(), d.public, d.head().Hash)
		require.NoError(t, err)
		if follows || chain.Rollup.LagoonTime == nil {
			draw.limits = append(draw.limits, l)
		} else {
			t.Logf("left out, as check-config reports it: the input limit of precompile %#x", l.precompile)
		}
	}
	return d
}

func (d *differential) count(kind string, res engine.TxResult) {
	if res.Succeeded() {
		d.counts[kind+"ran"]++
	} else {
		d.counts[kind+"failed"]++
	}
}

func (d *differential) block() {
	t, ctx, head := d.t, d.t.Context(), d.head()
	attrs := d.draw.attributes(head)
	s, err := d.Open(ctx, head.ID(), attrs)
	require.NoError(t, err)
	for _, res := range s.Forced()[len(attrs.Transactions)-drawnDeposits:] {
		d.count("deposit ", res)
	}
	txs := slices.Clone(attrs.Transactions)
	for range 25 {
		raw := d.draw.transaction(s)
		results, err := s.Execute(ctx, [][]byte{raw}, false)
		require.NoError(t, err)
		if res := results[0]; res.Included() {
			d.count("", res)
			txs = append(txs, raw)
		} else {
			d.counts["refused"]++
			d.refusedThere(head.Hash, withOnly(attrs, append(slices.Clip(txs), raw)), res.Err)
		}
	}
	p := d.seal(s)
	hash := p.ExecutionPayload.BlockHash
	d.mu.Lock()
	b, _ := d.sealed.Peek(hash)
	d.mu.Unlock()
	require.NotErrorIs(t, d.audit(ctx, b), engine.ErrDiffers)
	require.NoError(t, d.ours.Import(ctx, p))
	require.NoError(t, d.ours.SetHead(ctx, hash, common.Hash{}, common.Hash{}))
}

// refusedThere checks that the client does not take the last transaction either.
func (d *differential) refusedThere(parent common.Hash, attrs *eth.PayloadAttributes, why error) {
	p, err := d.Build(d.t.Context(), parent, attrs)
	if !refuses(err) {
		require.NoError(d.t, err)
		require.False(d.t, has(p, attrs.Transactions), "the client takes a transaction that op-node refuses: %v", why)
	}
}
