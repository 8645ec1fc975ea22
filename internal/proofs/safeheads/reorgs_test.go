package safeheads

import (
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// modelL1 has batches in some blocks. A reorg can move them either way.
type modelL1 struct {
	rng    *rand.Rand
	blocks []modelBlock
}

type modelBlock struct {
	header *types.Header
	safe   uint64 // the chain's safe head after it
}

func (l *modelL1) InfoByNumber(_ context.Context, n uint64) (eth.BlockInfo, error) {
	return eth.HeaderBlockInfo(l.blocks[n].header), nil
}

func (l *modelL1) head() int { return len(l.blocks) - 1 }

func (l *modelL1) record(n int) safedb.Record {
	return safedb.Record{L1Block: eth.HeaderBlockID(l.blocks[n].header), SafeHead: id(l.blocks[n].safe)}
}

func (l *modelL1) grow() {
	made := &types.Header{Number: big.NewInt(int64(len(l.blocks))), GasLimit: l.rng.Uint64()}
	l.blocks = append(l.blocks, modelBlock{made, l.blocks[l.head()].safe + l2Step*l.rng.Uint64N(3)})
}

// derive records the batches after the node's safe head.
func (l *modelL1) derive(n *node) {
	for number, block := range l.blocks {
		if block.safe > n.safe {
			n.safe = block.safe
			require.NoError(n.t, n.db.SafeHeadUpdated(eth.L2BlockRef{Hash: id(n.safe).Hash, Number: n.safe}, l.record(number).L1Block))
		}
	}
}

// reorg replaces the blocks after a height, and goes on until it has all batches again. It returns the safe head at that point.
func (l *modelL1) reorg(kept int) (finalized uint64) {
	height, safe := l.head(), l.blocks[l.head()].safe
	l.blocks = l.blocks[:kept+1]
	for l.blocks[l.head()].safe < safe {
		l.grow()
	}
	finalized = l.blocks[l.head()].safe
	for l.head() < height {
		l.grow()
	}
	return finalized
}

// A node stops, L1 reorganises its last batches, and another op-node finalizes them. Earlier releases then kept the orphaned records.
// The check of a stopped node must not count on those, and an import must leave only true answers.
func TestHistoriesOfReorgs(t *testing.T) {
	for _, seed := range testflags.Seeds(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(seed), 0))
			l1 := &modelL1{rng: rng, blocks: []modelBlock{{header: header(0)}}}
			ours := newNode(t).derive(0, 0)
			for range 4 {
				final := l1.head()
				for range 2 + rng.IntN(5) {
					l1.grow()
				}
				l1.derive(ours)
				kept := final + rng.IntN(l1.head()-final)
				ours.safe = l1.reorg(kept)
				extent, err := ours.dir.Extent(t.Context(), hashesOf(l1))
				require.NoError(t, err)
				require.LessOrEqual(t, extent.Next, l1.blocks[kept].safe+1)

				require.NoError(t, ours.db.Resume(ours.safe))
				finalized := ours.safe
				for l1.grow(); l1.blocks[l1.head()].safe == finalized; {
					l1.grow()
				}
				l1.derive(ours)
				if rng.IntN(2) == 0 {
					l1.mend(t, ours)
				}
			}
			l1.mend(t, ours)
		})
	}
}

// mend imports a sound node's history, and requires the true answer to every question.
func (l *modelL1) mend(t *testing.T, n *node) {
	sound := newNode(t).derive(0, 0)
	l.derive(sound)
	source, err := Open(t.Context(), string(sound.dir), config)
	require.NoError(t, err)
	defer source.Close()
	patient := *config
	patient.SeqWindowSize = 1000
	require.NoError(t, (&Reader{Log: quiet, Rollup: &patient, L1: l, L2: canonical{}, Dir: n.dir}).Read(t.Context(), source))
	merged, err := n.dir.Import(t.Context(), n, l)
	require.NoError(t, err)
	require.True(t, merged)

	want := l.record(0)
	for number, block := range l.blocks {
		for next := want.SafeHead.Number + 1; next <= block.safe; next++ {
			want = l.record(number)
			source, _, err := n.db.L1AtSafeHead(t.Context(), next)
			require.NoError(t, err)
			require.Equal(t, want.L1Block, source, "block %d", next)
		}
		source, head, err := n.db.SafeHeadAtL1(t.Context(), uint64(number))
		require.NoError(t, err)
		require.Equal(t, want, safedb.Record{L1Block: source, SafeHead: head}, "L1 block %d", number)
	}
}
