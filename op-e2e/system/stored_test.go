package system

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// stored is the directory of a set that an earlier version has stopped, and what that version said of it:
// see testdata/stored/maker.
type stored struct {
	dir string

	Stopped   time.Time
	Bundles   map[string]*rpc.BundleStatus
	Logs      map[uint64][]*types.Log
	Set       *rpc.Operators
	Change    operators.Change
	Subblocks [][]common.Hash
}

// TestStored opens the data of earlier versions. An archive is a promise: if this fails, mend the code, and do not make the
// archive again.
func TestStored(t *testing.T) {
	releases, err := os.ReadFile("../../ops/releases")
	require.NoError(t, err)
	for release := range strings.Lines(string(releases)) {
		name, commit, _ := strings.Cut(strings.TrimSpace(release), " ")
		require.FileExists(t, "testdata/stored/"+commit+".tar.xz", "%s has no sample of its data: run ops/scripts/stored.sh %s", name, commit)
	}
	archives, err := filepath.Glob("testdata/stored/*.tar.xz")
	require.NoError(t, err)
	require.NotEmpty(t, archives)
	for _, archive := range archives {
		run := func(name string, test func(*stored, *testing.T)) {
			t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.xz")+"/"+name, func(t *testing.T) {
				old := &stored{dir: t.TempDir()}
				out, err := exec.Command("tar", "-xf", archive, "-C", old.dir).CombinedOutput()
				require.NoError(t, err, "%s", out)
				answers, err := os.ReadFile(filepath.Join(old.dir, "answers.json"))
				require.NoError(t, err)
				require.NoError(t, json.Unmarshal(answers, old))
				test(old, t)
			})
		}
		// Each by itself first: a set that runs would make up for what it cannot read.
		run("ledger", (*stored).ledger)
		run("bundles", (*stored).bundles)
		run("messages", (*stored).messages)
		run("goes_on", (*stored).goesOn)
	}
}

var silent = log.NewLogger(log.DiscardHandler())

// path is that of something in an operator's data directory.
func (old *stored) path(operator int, name string) string {
	if operator == 0 {
		return filepath.Join(old.dir, "sequencer", name)
	}
	return filepath.Join(old.dir, "operators", strconv.Itoa(operator), "sequencer", name)
}

// ledger: each begins with the subblocks that it had, and proves by their votes that the set agreed on all.
func (old *stored) ledger(t *testing.T) {
	s := &scenario{t: t, ctx: t.Context()}
	for i, want := range old.Subblocks {
		l, err := ledger.Open(old.path(i, "ledger"), silent)
		require.NoError(t, err)
		var got []common.Hash
		for record, err := range l.Slots(0) {
			require.NoError(t, err)
			for _, subblock := range record.Subblocks {
				got = append(got, subblock.Hash())
			}
		}
		require.NoError(t, l.Close())
		require.Equal(t, want, got[:min(len(got), len(want))])
		var r audit.Report
		code := s.cliJSON(&r, "", "audit", "--data-dir", old.path(i, ""), "--operators", filepath.Join(old.dir, "operators.json"))
		require.Equal(t, commands.ExitOK, code, "%+v", r.Violations)
		require.Empty(t, r.Unproven)
		require.Len(t, got, int(r.Subblocks))
	}
}

// bundles: the pool has those that had not ended, and the arrivals have all.
func (old *stored) bundles(t *testing.T) {
	pool := bundlepool.New(bundlepool.DefaultConfig(chainA, chainB), silent)
	require.NoError(t, pool.Load(old.path(0, "bundles")))
	for _, state := range []string{"pending", "executed"} {
		want := old.Bundles[state]
		got, err := pool.Status(want.BundleHash)
		require.NoError(t, err, state)
		require.EqualValues(t, state, got.State)
		require.EqualValues(t, want.ExpirySlot, got.Expiry)
		require.Len(t, got.Items, len(want.Items))
	}
	seen := audit.Seen{}
	require.NoError(t, seen.Load(old.path(0, "arrivals.jsonl")))
	for state, b := range old.Bundles {
		require.WithinDuration(t, old.Stopped, seen.Bundle(b.BundleHash), 10*time.Minute, state)
	}
}

// messages: the history knows the logs without asking an engine.
func (old *stored) messages(t *testing.T) {
	g, err := genesis.Load(filepath.Join(old.dir, "genesis"))
	require.NoError(t, err)
	cfg := history.Config{Dir: old.path(0, "messages"), MessageExpiry: g.DepSet.MessageExpiryWindow(), Log: silent}
	for id, r := range g.Rollup {
		cfg.Chains = append(cfg.Chains, executor.ChainConfig{
			ID: sequence.ChainID(id), BlockTime: r.BlockTime, InteropTime: r.LagoonTime, Genesis: r.Genesis.L2, GenesisTime: r.Genesis.L2Time,
		})
	}
	h, err := history.Open(cfg)
	require.NoError(t, err)
	defer h.Close()
	for _, c := range cfg.Chains {
		head, ok := h.Head(c.ID)
		require.True(t, ok)
		require.NotEmpty(t, old.Logs[uint64(c.ID)])
		for _, l := range old.Logs[uint64(c.ID)] {
			m := messages.ChecksumArgs{BlockNumber: l.BlockNumber, LogIndex: uint32(l.Index), Timestamp: l.BlockTimestamp, ChainID: c.ID.ID(), LogHash: messages.LogToLogHash(l)}
			require.NoError(t, h.Contains(c.ID, head.ID(), m.Query()))
			m.LogHash[0]++
			require.Error(t, h.Contains(c.ID, head.ID(), m.Query()))
		}
	}
}

// goesOn: the set ends what it had begun. It never reaches the present, as it makes every slot since it was stopped.
func (old *stored) goesOn(t *testing.T) {
	if expiry := time.Unix(int64(old.Bundles["pending"].ExpirySlot)+1, 0); time.Now().Before(expiry) {
		t.Skipf("the archive is too new: this machine's clock is before %v", expiry)
	}
	cfg := devnet.DefaultConfig(logger(t))
	cfg.Dir, cfg.Operators, cfg.NoBatcher, cfg.NoProposer = old.dir, len(old.Subblocks), true, true
	ctx := systemtest.Context(t)
	d, err := devnet.Start(ctx, cfg)
	require.NoError(t, err)
	defer d.Stop(context.WithoutCancel(ctx))
	s := &scenario{t: t, ctx: ctx, Devnet: d}
	client := s.sequencer()

	require.Equal(t, bundlepool.Expired, s.awaitBundle(old.Bundles["pending"].BundleHash).State, "by the clock")
	executed, err := client.BundleStatus(ctx, old.Bundles["executed"].BundleHash)
	require.NoError(t, err)
	require.Equal(t, old.Bundles["executed"].Items, executed.Items)
	for chain, logs := range old.Logs {
		for _, l := range logs {
			require.Equal(t, l.BlockHash, s.block(chain, l.BlockNumber).Hash)
		}
	}

	set, err := client.Operators(ctx)
	require.NoError(t, err)
	require.Equal(t, old.Set.TotalPower, set.TotalPower)
	require.Equal(t, old.Set.Pending, set.Pending)
	require.NoError(t, s.approveBy(old.Set.Set, old.Change, 2, 3))
	s.until("the change to be in force, and every operator to vote", func(ctx context.Context) (bool, error) {
		now, err := client.Operators(ctx)
		if err != nil {
			return false, err
		}
		for _, o := range now.Operators {
			if o.LastVoted <= set.Height {
				return false, nil
			}
		}
		return now.TotalPower == set.TotalPower+1, nil
	})
	s.sameChains()
	require.NoError(t, d.Stop(ctx))
	old.ledger(t)
}

// TestStoredDevnetPostsBlobs: the L1 that releases have stored has no Osaka, and op-batcher sends only Osaka's proofs of blobs.
//
// Stage: all
func TestStoredDevnetPostsBlobs(t *testing.T) {
	cfg := devnetConfig(t, logger(t))
	cfg.Blobs, cfg.NoProposer = true, true
	ctx := systemtest.Context(t)
	d, err := devnet.Start(ctx, cfg)
	require.NoError(t, err)
	defer d.Stop(context.WithoutCancel(ctx))
	require.Nil(t, d.Genesis().L1.Config.OsakaTime, "a new L1 is still like theirs")
	s := &scenario{t: t, ctx: ctx, Devnet: d}
	s.until("a safe block", func(ctx context.Context) (bool, error) {
		st, err := d.Operator(0).Rollup(chainA).SyncStatus(ctx)
		return err == nil && st.LocalSafeL2.Number > 0, err
	})
	var blobGas uint64
	for number := range d.L1().Head().Number.Uint64() + 1 {
		blobGas += *d.L1().Header(number).BlobGasUsed
	}
	require.NotZero(t, blobGas, "its batch was in a blob")
}
