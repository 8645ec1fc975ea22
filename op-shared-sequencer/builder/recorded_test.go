package builder_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/big"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The digest is of what the builder of commit ecad01e1, which had no queue for wallets, made of the same bundles: their order, their
// outcomes, who was to blame, and the time. To find a difference, run this file there with -v, and compare the output.
func TestBundlesAreBuiltAsBeforeTheWalletsQueue(t *testing.T) {
	digest := sha256.New()
	for seed := range int64(150) {
		buildDrawn(t, seed, io.MultiWriter(digest, t.Output()))
	}
	require.Equal(t, "4ba11d10d34b7076", fmt.Sprintf("%x", digest.Sum(nil)[:8]))
}

// unevenSession takes a time for each transaction that depends on its hash.
type unevenSession struct {
	engine.Session
	clock   *leaping
	longest time.Duration
}

func (s unevenSession) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	s.clock.now = s.clock.now.Add(s.longest * time.Duration(enginefake.Hash(tx)[0]) / 255)
	return s.Session.Include(ctx, tx)
}

// buildDrawn builds three subblocks, which are long, short or late, and describes them.
func buildDrawn(t *testing.T, seed int64, out io.Writer) {
	rng, w, clk := rand.New(rand.NewSource(seed)), newWorld(t, chainA, chainB), newLeaping()
	for _, b := range w.blocks {
		b.Session = unevenSession{b.Session, clk, time.Millisecond << rng.Intn(10)}
	}
	waiting := drawBundles(rng)
	leader := w.builder(waiting, clk)
	leader.BundleOrder = []builder.BundleOrder{builder.Arrival, builder.Auction}[rng.Intn(2)]
	leader.Credit = credit.NewBook(clk.Now)
	for range 3 {
		late := []time.Duration{0, 620, 1000}[rng.Intn(3)] * time.Millisecond
		order, err := leader.Build(context.Background(), w.task(slotTimes(clk.Now().Add(-late))))
		require.NoError(t, err)
		fmt.Fprintln(out, "seed", seed, "steps", len(order.Steps), "at", clk.Now().UnixMicro(), w.counted.of)
		for _, tried := range slices.Concat(order.Bundles, order.Waiting) {
			fmt.Fprintln(out, tried.Hash.TerminalString(), tried.Outcome.Kind)
			if f := tried.Outcome.Result.Failed; f != nil {
				fmt.Fprintln(out, " item", f.Item, "timeout", f.Timeout, "blameless", f.Blameless)
			}
			if kind := tried.Outcome.Kind; kind == bundlepool.Execute || kind == bundlepool.Fail {
				waiting.entries = slices.DeleteFunc(waiting.entries, func(e *bundlepool.Entry) bool { return e.Hash == tried.Hash })
			}
		}
	}
}

func drawBundles(rng *rand.Rand) *list {
	waiting, nonces := new(list), map[[2]int]uint64{}
	for range 1 + rng.Intn(8) {
		var items []sequence.BundleItem
		user := rng.Intn(len(users))
		for range 1 + rng.Intn(4) {
			chain := chainA + chainID(rng.Intn(2))
			account := [2]int{user, int(chain)}
			raw := enginefake.Sign(users[user], chain, &types.DynamicFeeTx{Nonce: nonces[account], GasTipCap: big.NewInt(rng.Int63n(100))})
			if rng.Intn(12) == 0 {
				raw = enginefake.Tx(users[user], chain, nonces[account], enginefake.Revert("no"))
			}
			nonces[account]++
			items = append(items, item(chain, raw))
		}
		waiting.add(bundle(items...))
	}
	return waiting
}
