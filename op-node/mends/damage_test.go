package mends

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// damageBytes changes one to three runs of a file's bytes. Each begins at a byte that is not zero, as most of a file is unused.
func damageBytes(t *testing.T, rng *rand.Rand, path string) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, 1<<18))
	require.NoError(t, err)
	for range 1 + rng.IntN(3) {
		at := rng.IntN(len(content))
		for content[at] == 0 {
			at = rng.IntN(len(content))
		}
		run := make([]byte, 1+rng.IntN(64)) // zeros
		switch rng.IntN(4) {
		case 0, 1: // this turns most digits into others
			run = []byte{content[at] ^ 1<<rng.IntN(3)}
		case 2:
			for i := range run {
				run[i] = byte(rng.Uint32())
			}
		}
		_, err = f.WriteAt(run, int64(at))
		require.NoError(t, err)
		t.Logf("wrote %x at %d of %s", run, at, filepath.Base(path))
	}
}

// Whatever bytes of a store are damaged, the verifier never names another block than a sound one. It repairs an index. With other
// damage it goes on, or else it waits or stops, and says so.
func TestDamagedStores(t *testing.T) {
	t.Parallel()
	var sound map[string]any
	bubble.Test(t, func(t *testing.T) { sound = soundResults(t) })
	for store, pattern := range map[string]string{
		"index": "chain-901/*.wal", "index's metadata": "chain-901/*.db", "results": "VerifiedAtTimestamp.db", "deny list": "902/denylist.db",
	} {
		for _, seed := range testflags.Seeds(50) {
			t.Run(fmt.Sprint(store, "/", seed), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					n := &storedNode{dir: halfwayDir(t), safe: end}
					files, err := filepath.Glob(filepath.Join(n.dir, pattern))
					require.NoError(t, err)
					damageBytes(t, rand.New(rand.NewPCG(uint64(seed), 0)), files[0])
					mustRepair := strings.HasPrefix(store, "index")
					if err := n.start(t); err != nil {
						require.ErrorContains(t, err, checked.Advice)
						require.False(t, mustRepair, err)
						return
					}
					n.agreesWith(t, sound)
					n.settle()
					n.agreesWith(t, sound)
					if n.verified() != end {
						require.False(t, mustRepair, "it has verified %d, and has %v", n.verified(), n.Faults())
						require.True(t, n.crashed != nil || len(n.Faults()) > 0, "it waits in silence")
					}
				})
			})
		}
	}
}

// misindex gives a block of 901 another log in the index, with a right checksum: as damage to a record of an earlier release does.
func misindex(t *testing.T, dir string, number uint64) {
	db, err := raftwallogdb.Open(filepath.Join(dir, "chain-901"), chain901)
	require.NoError(t, err)
	defer db.Close()
	latest, _ := db.LatestSealedBlock()
	var blocks []raftwallogdb.Block
	for n := number; n <= latest.Number; n++ {
		ref, _, _, err := db.OpenBlock(n)
		require.NoError(t, err)
		_, hashes, err := db.LogHashes(n)
		require.NoError(t, err)
		blocks = append(blocks, raftwallogdb.Block{BlockRef: ref, Logs: []common.Hash{common.BytesToHash(hashes)}})
	}
	blocks[0].Logs[0][0]++
	require.NoError(t, db.Rewind(blocks[0].ParentID()))
	require.NoError(t, db.AppendBlocks(blocks))
}

func TestWrongIndexIsRebuilt(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: halfwayDir(t), safe: end}
		misindex(t, n.dir, 7)
		n.runs(t)
		require.EqualValues(t, end, n.verified())
		n.agreesWith(t, soundResults(t))
		require.Equal(t, []interop.Fault{{Kind: interop.IndexRebuilt, Chain: chain901, Block: 7}}, n.Faults(), "once, though later blocks ask for it too")
		time.Sleep(time.Hour)
		require.Empty(t, n.Faults())
	})
}

// Without receipts no block is replaced, whether the index is wrong or right. Another client leads on.
func TestPrunedReceipts(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		damage            func(t *testing.T, dir string)
		waitsAfter, needs uint64
	}{
		"a wrong index":    {func(t *testing.T, dir string) { misindex(t, dir, 7) }, halfway + 1, 7},
		"a forged message": {func(*testing.T, string) {}, genesisTime + 2*forgedAt - 1, forgedFrom},
		"a lost index":     {func(t *testing.T, dir string) { require.NoError(t, os.RemoveAll(filepath.Join(dir, "chain-901"))) }, halfway + 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n := &storedNode{dir: halfwayDir(t), safe: end, pruned: 10, bodies: 5}
				tt.damage(t, n.dir)
				n.runs(t)
				require.Equal(t, tt.waitsAfter, n.verified())
				missing := n.Faults()[0]
				require.Equal(t, interop.ReceiptsMissing, missing.Kind)
				require.Equal(t, chain901, missing.Chain)
				require.Less(t, missing.Block, n.pruned)
				if tt.needs != 0 { // otherwise any of the messages may be the first
					require.Equal(t, tt.needs, missing.Block)
				}
				n.stop()

				n.spare = true
				n.runs(t)
				require.EqualValues(t, end, n.verified())
				n.agreesWith(t, soundResults(t))
			})
		})
	}
}

// A verifier without results reads older logs first.
func TestBackfillOfPrunedReceipts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: t.TempDir(), safe: halfway, first: genesisTime + 4, pruned: 3}
		n.runs(t)
		require.Equal(t, []interop.Fault{{Kind: interop.ReceiptsMissing, Chain: chain901}}, n.Faults())
		n.stop()

		n.spare = true
		n.runs(t)
		require.EqualValues(t, halfway, n.verified())
		require.Empty(t, n.Faults())
	})
}

// Upstream halts for good, as the reorg empties its index. The messages of the second half are then in no index.
func TestReorgOfTheFirstResult(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: halfwayDir(t), safe: halfway + 6, first: halfway + 2}
		require.NoError(t, os.Remove(filepath.Join(n.dir, "VerifiedAtTimestamp.db")))
		n.runs(t)
		n.stop()

		n.safe = end
		require.NoError(t, n.start(t))
		n.l1.set(halfway/perL1, end)
		n.settle()
		require.EqualValues(t, end, n.verified())
		require.Empty(t, n.Faults())
		for id, c := range n.chains {
			require.Equal(t, soundResults(t)[fmt.Sprint("safe block of ", id, " at ", end)], c.blocks[len(c.blocks)-1].Ref.ID())
		}
		result, _, err := n.VerifiedResultAtTimestamp(n.first)
		require.NoError(t, err)
		require.Equal(t, n.l1.block(n.first/perL1).ID(), result.L1Inclusion, "it has begun again where it first did")
	})
}

// A node that lacks a chain of its dependency set knows nothing of that chain's messages.
func TestMissingChainReplacesNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: t.TempDir(), safe: end, hosts: []eth.ChainID{chain902}}
		n.runs(t)
		require.EqualValues(t, genesisTime+2*forgedEarly-1, n.verified())
		require.Equal(t, []interop.Fault{{Kind: interop.Stalled}}, n.Faults())
	})
}

// A rebuild must not adopt blocks that nobody has verified. Here the node has lost its deny list too, and has the forged block again.
func TestRebuildNeedsTheVerifiedChain(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: halfwayDir(t), safe: end}
		require.NoError(t, os.RemoveAll(filepath.Join(n.dir, "902")))
		require.NoError(t, os.RemoveAll(filepath.Join(n.dir, "chain-902")))
		n.runs(t)
		n.agreesWith(t, soundResults(t))
		require.NotEmpty(t, n.Faults())
		n.stop()

		require.NoError(t, os.Remove(filepath.Join(n.dir, "VerifiedAtTimestamp.db")), "the manual's step")
		n.runs(t)
		require.EqualValues(t, end, n.verified())
		n.agreesWith(t, soundResults(t))
	})
}

// rewrite changes each value of a bucket.
func rewrite(t *testing.T, path, bucket string, change func([]byte) []byte) {
	db, err := bolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	defer db.Close()
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		b, values := tx.Bucket([]byte(bucket)), map[string][]byte{}
		require.NoError(t, b.ForEach(func(key, value []byte) error {
			values[string(key)] = change(bytes.Clone(value))
			return nil
		}))
		require.NotEmpty(t, values)
		for key, value := range values {
			require.NoError(t, b.Put([]byte(key), value))
		}
		return nil
	}))
}

func TestRecordsWithoutChecksums(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := &storedNode{dir: halfwayDir(t), safe: end}
		bare := func(value []byte) []byte { return regexp.MustCompile(`"crc32c":"\w+",`).ReplaceAll(value, nil) }
		rewrite(t, filepath.Join(n.dir, "VerifiedAtTimestamp.db"), "verified", bare)
		rewrite(t, filepath.Join(n.dir, "902", "denylist.db"), "denied_blocks", bare)
		n.runs(t)
		require.EqualValues(t, end, n.verified())
		n.agreesWith(t, soundResults(t))
		require.Empty(t, n.Faults())
	})
}

// Damage that leaves a record well-formed is found too.
func TestWellFormedDamage(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ file, bucket, member string }{
		{"VerifiedAtTimestamp.db", "verified", `"number":`},
		{"902/denylist.db", "denied_blocks", `"decisionTimestamp":`},
	} {
		bubble.Test(t, func(t *testing.T) {
			n := &storedNode{dir: halfwayDir(t), safe: end}
			rewrite(t, filepath.Join(n.dir, tt.file), tt.bucket, func(value []byte) []byte {
				return bytes.Replace(value, []byte(tt.member+"1"), []byte(tt.member+"2"), 1)
			})
			require.ErrorIs(t, n.start(t), checked.ErrDamaged, tt.file)
		})
	}
}

// The verifier reads from the safe heads which L1 block has made a block safe. Pebble has checksums of its own: after damage it
// fails, or has lost only the newest records.
func TestDamagedSafeHeads(t *testing.T) {
	t.Parallel()
	const records = 200
	l1 := func(n uint64) eth.BlockID { return eth.BlockID{Number: n, Hash: common.Hash{1, byte(n)}} }
	safe := func(n uint64) eth.L2BlockRef { return eth.L2BlockRef{Number: 10 * n, Hash: common.Hash{2, byte(n)}} }
	quiet := oplog.NewLogger(oplog.DiscardHandler())
	for _, seed := range testflags.Seeds(50) {
		dir, rng := t.TempDir(), rand.New(rand.NewPCG(uint64(seed), 0))
		for half := range uint64(2) { // the second start moves the first half from the log to a table
			db, err := safedb.NewSafeDB(quiet, dir)
			require.NoError(t, err)
			for n := 1 + half*records/2; n <= (half+1)*records/2; n++ {
				require.NoError(t, db.SafeHeadUpdated(safe(n), l1(n)))
			}
			require.NoError(t, db.Close())
		}
		files, err := filepath.Glob(filepath.Join(dir, []string{"*.sst", "*.log"}[seed%2]))
		require.NoError(t, err)
		damageBytes(t, rng, files[len(files)-1])

		db, err := safedb.NewSafeDB(quiet, dir)
		if err != nil {
			continue // its virtual node does not start
		}
		for n := uint64(2); n <= records; n++ {
			if at, _, err := db.L1AtSafeHead(t.Context(), safe(n).Number); err == nil {
				require.Equal(t, l1(n), at, "seed %d", seed)
			}
		}
		require.NoError(t, db.Close())
	}
}
