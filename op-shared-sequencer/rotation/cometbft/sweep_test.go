package cometbft

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/growth"
)

// agedStores are written and pruned by CometBFT's own code, with a height a second of four operators.
type agedStores struct {
	*stores
	t      testing.TB
	dir    string
	keep   int64
	states sm.Store
	state  sm.State
	votes  *types.Commit
	random *rand.ChaCha8
}

func newAgedStores(t testing.TB, keep int64, evidence types.EvidenceParams) *agedStores {
	a := &agedStores{t: t, dir: t.TempDir(), keep: keep, state: firstState(t, 1, 1, 1, 1), votes: &types.Commit{}, random: rand.NewChaCha8([32]byte{})}
	var err error
	a.stores, err = openStores(a.dir, clock.SystemClock)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, a.close()) })
	a.state.ConsensusParams.Evidence = evidence
	a.states = sm.NewStore(a.open["state"], sm.StoreOptions{DiscardABCIResponses: true})
	require.NoError(t, a.states.Save(a.state))
	return a
}

func (a *agedStores) noise(n int) []byte {
	out := make([]byte, n)
	a.random.Read(out)
	return out
}

func (a *agedStores) commit() {
	s := &a.state
	height := s.LastBlockHeight + 1
	block, err := s.MakeBlock(height, []types.Tx{a.noise(1000)}, a.votes, nil, s.Validators.Proposer.Address)
	require.NoError(a.t, err)
	parts, err := block.MakePartSet(types.BlockPartSizeBytes)
	require.NoError(a.t, err)
	votes := &types.ExtendedCommit{Height: height, BlockID: types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}}
	for _, v := range s.Validators.Validators {
		vote := types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: v.Address, Timestamp: block.Time.Add(time.Second), Signature: a.noise(64)}
		votes.ExtendedSignatures = append(votes.ExtendedSignatures, types.ExtendedCommitSig{CommitSig: vote, ExtensionSignature: a.noise(64)})
	}
	a.blocks.SaveBlockWithExtendedCommit(block, parts, votes)
	a.votes = votes.ToCommit()
	s.LastBlockHeight = height
	s.LastBlockID = votes.BlockID
	s.LastBlockTime = block.Time
	s.LastValidators = s.Validators
	s.AppHash = a.noise(32)
	require.NoError(a.t, a.states.Save(*s))
	if height%retainEvery == 0 && height > a.keep {
		base := a.blocks.Base()
		_, spared, err := a.blocks.PruneBlocks(height-a.keep, *s)
		require.NoError(a.t, err)
		require.NoError(a.t, a.states.PruneStates(base, height-a.keep, spared))
	}
}

// records counts the keys of all stores by their names, also those of which a sweep knows nothing.
func (a *agedStores) records() map[string]int {
	count := map[string]int{}
	for _, db := range a.open {
		it, err := db.Iterator(nil, nil)
		require.NoError(a.t, err)
		for ; it.Valid(); it.Next() {
			name, _, _ := strings.Cut(string(it.Key()), ":")
			count[name]++
		}
		require.NoError(a.t, it.Close())
	}
	return count
}

// After a sweep the stores have as many records as after the one before, however much has leaked in between.
// Evidence can be verified for exactly as long as it is valid.
func TestSweep(t *testing.T) {
	const valid = 150
	for name, evidence := range map[string]types.EvidenceParams{
		"by time":    {MaxAgeNumBlocks: 30, MaxAgeDuration: valid * time.Second},
		"by heights": {MaxAgeNumBlocks: valid, MaxAgeDuration: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgedStores(t, 20, evidence)
			require.NoError(t, a.sweep(t.Context(), 1), "empty stores")
			var want map[string]int
			for _, height := range []int64{200, 300, 1100} { // the first and the last keep keys of two lengths
				for a.state.LastBlockHeight < height {
					a.commit()
				}
				before := growth.Size(a.dir)
				require.NoError(t, a.sweep(t.Context(), 97))
				require.Less(t, growth.Size(a.dir), before, "the space is given back")
				if want == nil {
					want = a.records()
				}
				require.Equal(t, want, a.records())
				require.Nil(t, a.blocks.LoadBlockMeta(height-valid-1))
				for h := height - valid; h < height; h++ {
					require.NotNil(t, a.blocks.LoadBlockMeta(h), "header %d", h)
					require.NotNil(t, a.blocks.LoadBlockCommit(h), "commit %d", h)
					_, err := a.states.LoadValidators(h)
					require.NoError(t, err)
				}
				require.NotNil(t, a.blocks.LoadBlockExtendedCommit(a.blocks.Base()))
			}
		})
	}
}

// A node sweeps what it finds at its start, and goes on from swept stores.
func TestSweepAtStart(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.pace.interval = time.Microsecond
	o := c.ops[0]
	o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.KeepHeights = 20 }
	o.start()
	c.reach(retainEvery + 2)
	for range 2 {
		o.stop()
		o.start()
		c.wait("the sweep", func() bool {
			there, err := o.rotation.stores.open["blockstore"].Has(fmt.Appendf(nil, "EC:%d", retainEvery/2))
			return err == nil && !there
		})
		c.advance(3)
	}
	c.same()
}

// BenchmarkGrowth has a quarter of the real windows.
func BenchmarkGrowth(b *testing.B) {
	const scale = 4
	evidence := types.DefaultEvidenceParams()
	evidence.MaxAgeNumBlocks /= scale
	evidence.MaxAgeDuration /= scale
	a := newAgedStores(b, 20_000/scale, evidence)
	growth.Measure(b, "height", int(evidence.MaxAgeDuration/time.Second), func(n int) {
		a.commit()
		if n%int(sweepEvery/scale/time.Second) == 0 {
			require.NoError(b, a.sweep(b.Context(), sweepChunk))
		}
	}, filepath.Join(a.dir, "data", "blockstore.db"), filepath.Join(a.dir, "data", "state.db"))
}
