package sim

import (
	"bytes"
	"context"
	"flag"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var seeds = flag.Int("seeds", 3*families, "how many seeds TestSim runs")

// TestSim runs seeds, 0 to -seeds - 1. With -seed it runs only that one, and writes what happens, with all
// that the operators log:
//
//	go test ./op-shared-sequencer/sim -run TestSim -args -seeds 2000
//	go test ./op-shared-sequencer/sim -run TestSim -v -args -seed 7
func TestSim(t *testing.T) {
	if testflags.OneSeed() {
		r, err := Run(testflags.Seeds(1)[0], os.Stdout)
		t.Logf("hash %016x\n%s", r.Hash, r.Counts)
		require.NoError(t, err)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // runs are short and make much garbage
	total, err := RunAll(context.Background(), Batch{Seeds: *seeds, Workers: runtime.GOMAXPROCS(0), Out: testWriter{t}})
	require.NoError(t, err)
	if *seeds < enough {
		return
	}
	// What is to go wrong goes wrong: a simulation in which nothing does proves nothing.
	for _, what := range []string{
		"crashes", "crash at point 1", "crash at point 2", "crash at point 3", "crash at point 4", "crash at point 5", "crash at point 6",
		"messages lost", "messages delayed", "messages doubled", "messages cut off", "network splits", "eclipses",
		"engines down", "engines that failed a call", "engines that lost blocks", "chains down everywhere",
		"L1 reorgs", "L1 reorgs that derivation misses", "slots abandoned", "driver resets", "driver resets within a call", "chains switched off", "changes of the chains",
		"heights replayed", "ledgers lost", "snapshots restored", "clocks stepped", "heights caught up", "later rounds", "taken for its polka", "double votes seen",
		"lie: silence", "lie: garbage", "lie: two proposals", "lie: wrong result", "lie: wrong seal", "lie: wrong attributes", "lie: other parent",
		"lie: invalid message", "lie: half bundle", "lie: unbundled", "lie: omission", "lie: missing steps", "lie: other slot", "lie: out of place", "lie: prevote", "lie: precommit",
		"refused: attributes", "refused: bundle", "refused: garbage", "refused: message", "refused: not ready", "refused: omission",
		"refused: out of place", "refused: result", "refused: too early",
		"keys: first", "keys: new epoch", "keys: shared anew", "envelopes ran", "envelopes failed", "envelopes rubbish", "subblocks made after shares were out",
		"lie: withheld shares", "lie: forged shares", "lie: front-running", "lie: envelope left out", "lie: wrong decryption", "lie: wrong verdict",
		"lie: reordered envelopes", "lie: listed again", "envelopes ran after a hold", "refused: encrypted",
		"near the limit of bytes", "near the limit of items", "near the limit of a slot", "floods included",
		"lasting: recover mode", "lasting: sequencer stopped", "lasting: dead engine", "lasting: batcher away", "lasting: other flags",
		"lasting: slow client", "lasting: slow after a failure", "blocks run in the background", "slow chains that had to go on",
		"blocks of slow clients", "lasting differences with liars", "lasting differences with envelopes",
		"rare batches", "runs with other timings", "runs with uneven powers", "runs with other block times", "moments up to 1 s beyond the grace",
		"chains with a healthy quorum", "chains without a healthy quorum",
		"statements", "statements with a time whose slot goes back", "statements derived again", "subblocks signed", "runs with auctions", "amendments followed", "built anew in a later turn",
		"told failed", "told cancelled", "told expired", "bundles executed when sent again", "lie: false endings",
		"owner: blocks ahead", "owner: deep replacements", "owner: clients that cannot go back", "owner: posts nothing",
		"runs with several dependency sets", "bundles executed over dependency sets", "messages between sets in mempools", "lie: message between sets",
		"forecasts", "lie: forecast of other transactions", "lie: forecast that seals too early", "lie: forecast without the rules of bundles",
		"lie: forecast without end", "lie: damaged forecast", "lie: forecast without a proposal",
		"budgets nearly spent", "told dropped: expired", "told dropped: undone", "dropped transactions executed when sent again", "bundles executed again after a reorg",
		"bundles executed", "messages executed", "slots", "blocks delivered",
	} {
		require.NotZero(t, total[what], "%s: not once", what)
	}
}

// enough seeds are so many that everything happens in them. `make test-more` runs these and `make sim` more; the default has each
// family at each version.
const enough = 400

type testWriter struct{ t *testing.T }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}

// Without rotation.Vouched these seeds stop for good: some operators are locked on a subblock that
// is not valid any more for the others. A few seeds in a thousand do.
func TestSeedsFindLockHalt(t *testing.T) {
	for _, seed := range []int64{985, 1048} {
		s := newSim(seed, nil)
		s.plan.amendment = never
		s.vouched = func(common.Hash, int, func(int) (common.Hash, bool)) bool { return false }
		var v *Violation
		require.ErrorAs(t, s.run(), &v, "seed %d", seed)
		require.Contains(t, v.Reason, "is late", "seed %d", seed)
		locked := 0
		for _, o := range s.ops {
			if o.c.rules.Locked != (common.Hash{}) {
				locked++
			}
		}
		require.Positive(t, locked, "seed %d: %s", seed, v.Reason)
		_, err := Run(seed, nil)
		require.NoError(t, err, "seed %d", seed)
	}
}

// The same seed gives the same run, event by event, also when it is traced.
func TestSameSeedSameRun(t *testing.T) {
	for _, seed := range []int64{1, 7, ownerSeed, 19, 22, 50, 57} {
		a, errA := Run(seed, nil)
		b, errB := Run(seed, io.Discard)
		require.Equal(t, a, b, "seed %d", seed)
		require.Equal(t, errA, errB, "seed %d", seed)
	}
	a, _ := Run(1, nil)
	b, _ := Run(2, nil)
	require.NotEqual(t, a.Hash, b.Hash)
}

// A violation names the seed and what was violated, and ends the batch with an error.
func TestViolationIsReported(t *testing.T) {
	s := newSim(3, nil)
	s.schedule(5*time.Second, nil, func() { s.fail("operator %d is not to be trusted", 2) })
	var v *Violation
	require.ErrorAs(t, s.run(), &v)
	require.Equal(t, &Violation{Seed: 3, At: 5 * time.Second, Reason: "operator 2 is not to be trusted"}, v)
}

// The checks find what they are for.
func TestChecks(t *testing.T) {
	violated := func(f func(s *sim)) (reason string) {
		s := newSim(0, nil)
		defer func() {
			if v, ok := recover().(*Violation); ok {
				reason = v.Reason
			}
		}()
		f(s)
		return ""
	}
	one, other := newValue(0, 1, []byte{1}), newValue(0, 1, []byte{2})
	require.Contains(t, violated(func(s *sim) {
		s.checkVote(s.ops[0], &vote{from: 0, height: 1, id: one.id})
		s.checkVote(s.ops[0], &vote{from: 0, height: 1, id: other.id})
	}), "two prevotes")
	require.Contains(t, violated(func(s *sim) {
		s.checkSigned(s.ops[0], one, [32]byte{})
		s.checkSigned(s.ops[0], other, [32]byte{})
	}), "signed two subblocks")
	require.Contains(t, violated(func(s *sim) {
		s.check.decided = []*decision{{height: 1, value: one}}
		s.checkDecision(s.ops[1], &decision{height: 1, value: other})
	}), "decides")
	require.Contains(t, violated(func(s *sim) { s.checkDecision(s.ops[1], &decision{height: 1, value: one}) }), "garbage")
}

// A batch reports what failed and how to see it.
func TestBatch(t *testing.T) {
	var out bytes.Buffer
	_, err := RunAll(context.Background(), Batch{From: 5, Seeds: 2, Workers: 2, Out: &out})
	require.NoError(t, err)
	require.Contains(t, out.String(), "2 seeds in")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, err = RunAll(ctx, Batch{Seeds: 2, Workers: 1, Out: &out})
	require.ErrorIs(t, err, context.Canceled)
}
