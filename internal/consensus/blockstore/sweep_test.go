package blockstore

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
)

// agedStores are written and pruned by CometBFT's own code, with a height a second of four operators.
type agedStores struct {
	*Stores
	t      testing.TB
	dir    string
	keep   int64
	states sm.Store
	state  sm.State
	votes  *types.Commit
	random *rand.ChaCha8
}

func newAgedStores(t testing.TB, keep int64, evidence types.EvidenceParams) *agedStores {
	a := &agedStores{t: t, dir: t.TempDir(), keep: keep, votes: &types.Commit{}, random: rand.NewChaCha8([32]byte{})}
	doc := &types.GenesisDoc{ChainID: "test-set", GenesisTime: time.Unix(1_800_000_000, 0).UTC()}
	for i := range byte(4) {
		doc.Validators = append(doc.Validators, types.GenesisValidator{PubKey: ed25519.GenPrivKeyFromSecret([]byte{i}).PubKey(), Power: 1})
	}
	var err error
	a.state, err = sm.MakeGenesisState(doc)
	require.NoError(t, err)
	a.Stores, err = Open(a.dir, clock.SystemClock)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, a.Close()) })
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
	a.Blocks.SaveBlockWithExtendedCommit(block, parts, votes)
	a.votes = votes.ToCommit()
	s.LastBlockHeight = height
	s.LastBlockID = votes.BlockID
	s.LastBlockTime = block.Time
	s.LastValidators = s.Validators
	s.AppHash = a.noise(32)
	require.NoError(a.t, a.states.Save(*s))
	if height%100 == 0 && height > a.keep {
		base := a.Blocks.Base()
		_, spared, err := a.Blocks.PruneBlocks(height-a.keep, *s)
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
				require.Nil(t, a.Blocks.LoadBlockMeta(height-valid-1))
				for h := height - valid; h < height; h++ {
					require.NotNil(t, a.Blocks.LoadBlockMeta(h), "header %d", h)
					require.NotNil(t, a.Blocks.LoadBlockCommit(h), "commit %d", h)
					_, err := a.states.LoadValidators(h)
					require.NoError(t, err)
				}
				require.NotNil(t, a.Blocks.LoadBlockExtendedCommit(a.Blocks.Base()))
			}
		})
	}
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

// BenchmarkAge is the part of `make bench-age` for these stores, which are full after two days.
func BenchmarkAge(b *testing.B) {
	a := newAgedStores(b, 20_000, types.DefaultEvidenceParams())
	for _, heights := range []int64{10, 2 * 8640, 2 * 86400} {
		for a.state.LastBlockHeight < heights {
			a.commit()
		}
		require.NoError(b, a.Close())
		a.Stores, a.states = nil, nil
		empty, began := growth.LiveHeap(), time.Now()
		var err error
		a.Stores, err = Open(a.dir, clock.SystemClock)
		require.NoError(b, err)
		a.states = sm.NewStore(a.open["state"], sm.StoreOptions{DiscardABCIResponses: true})
		a.state, err = a.states.Load()
		require.NoError(b, err)
		a.commit()
		growth.PrintStart(fmt.Sprintf("consensus, %d heights", heights), a.dir, began, empty)
	}
}
