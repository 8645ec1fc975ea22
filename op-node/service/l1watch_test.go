package service

import (
	"context"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

func fixedURL(url string) func(context.Context) string {
	return func(context.Context) string { return url }
}

// watchedL1 is a healthy chain whose origin is four blocks below L1's head. Block n of L1 has the time 12n.
type watchedL1 struct {
	*l1Watch
	seen  l1Seen
	chain *chains.Status
	now   time.Time
}

func l1Header(number uint64) *types.Header {
	return &types.Header{Number: new(big.Int).SetUint64(number), Time: 12 * number}
}

func watchL1(t *testing.T) *watchedL1 {
	cfg := hostConfig(t)
	cfg.Nodes[eth.ChainIDFromUInt64(901)].Rollup.FjordTime = new(uint64)
	w := &watchedL1{l1Watch: newL1Watch(cfg, 12*time.Second, trouble.NewBook(time.Now), testflags.Log(t)), now: time.Unix(1, 0)}
	w.seen = l1Seen{
		rpc: []endpoints.State{{Name: "a"}}, beacon: []endpoints.State{{Name: "b"}}, head: l1Header(300), newest: l1Header(300),
		known: func(common.Hash) *types.Header { return l1Header(w.chain.Head.L1Origin.Number) },
		chains: []chains.Status{{
			Chain: 901, Member: true, BlockTime: 2, DerivedFrom: eth.BlockID{Number: 300},
			Head: eth.L2BlockRef{Hash: common.Hash{1}, Time: 3600, L1Origin: eth.BlockID{Number: 296}},
		}},
	}
	w.chain = &w.seen.chains[0]
	return w
}

// after looks once a second, and returns the troubles.
func (w *watchedL1) after(d time.Duration) (troubles []string) {
	for end := w.now.Add(d); !w.now.After(end); w.now = w.now.Add(time.Second) {
		w.look(w.now, &w.seen)
	}
	for _, t := range w.troubles.Now() {
		troubles = append(troubles, string(t.Kind)+": "+t.Text())
	}
	return troubles
}

func TestDerivationTroubleNamesTheDAServer(t *testing.T) {
	for server, want := range map[string]string{"": "set --vn.901.altda.da-server", "http://da": "check the DA server"} {
		w := watchL1(t)
		node := w.cfg.Nodes[eth.ChainIDFromUInt64(901)]
		node.Rollup.AltDAConfig, node.AltDA.DAServerURL = new(rollup.AltDAConfig), server
		w.chain.DerivedFrom.Number = 100
		troubles := w.after(time.Minute)
		require.Len(t, troubles, 1)
		require.Contains(t, troubles[0], want)
	}
}

func TestL1TroubleIsNamed(t *testing.T) {
	for name, tt := range map[string]struct {
		change    func(w *watchedL1)
		want      string
		underived bool
	}{
		"missed slots": {change: func(w *watchedL1) { w.chain.Head.Time += 72 }},
		"head stands still": {
			change: func(w *watchedL1) { w.chain.Head.Time += 73 }, underived: true,
			want: "l1: L1's head has stalled at block 300 of 1970-01-01 01:00:00 UTC: the sequencer drift will halt the chains at 1970-01-01 01:29:12 UTC",
		},
		"last block within the drift": {change: func(w *watchedL1) { w.chain.Head.Time = 296*12 + 1798 }, want: "will halt", underived: true},
		"drift is used up":            {change: func(w *watchedL1) { w.chain.Head.Time = 296*12 + 1800 }, want: "has halted", underived: true},
		"node at the origin":          {change: func(w *watchedL1) { w.seen.head = l1Header(296) }},
		"node below the origin":       {change: func(w *watchedL1) { w.seen.head = l1Header(295) }, want: "l1: the L1 node is behind the chains' L1 origins", underived: true},
		"old origin":                  {change: func(w *watchedL1) { w.chain.Head.L1Origin.Number = 224 }, want: "l1: the chains keep an old L1 origin"},
		"another chain":               {change: func(w *watchedL1) { w.seen.rpc[0].Fault = endpoints.Foreign }, want: "l1: the endpoint a of --l1 serves another chain"},
		"one of two endpoints": {
			change: func(w *watchedL1) { w.seen.rpc = []endpoints.State{{Name: "a", Fault: endpoints.Lags}, {Name: "c"}} },
			want:   "endpoint: the endpoint a of --l1 is behind another endpoint",
		},
		"no blobs":                {change: func(w *watchedL1) { w.seen.beacon[0].Fault = endpoints.NoBlobs }, want: "beacon: L1's beacon API at b does not serve the blobs"},
		"derivation at its limit": {change: func(w *watchedL1) { w.seen.newest = l1Header(310) }},
		"derivation past it":      {change: func(w *watchedL1) { w.seen.newest = l1Header(311) }, want: "derivation: derivation of chain 901", underived: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := watchL1(t)
			require.Empty(t, w.after(time.Minute))
			tt.change(w)
			require.Empty(t, w.after(l1Patience-time.Second))
			troubles := w.after(derivationStall + time.Second)
			require.Equal(t, tt.underived, !keepsBatcher(w.underived(901, w.now)))
			if tt.want == "" {
				require.Empty(t, troubles)
				return
			}
			require.Len(t, troubles, 1)
			require.Contains(t, troubles[0], tt.want)

			healthy := watchL1(t)
			w.seen = healthy.seen
			require.Empty(t, w.after(0))
			require.True(t, keepsBatcher(w.underived(901, w.now)))
		})
	}
}

// Derivation that is far behind is well while it advances, but not for ever. Resets that go over the same blocks do not advance.
func TestDerivationProgress(t *testing.T) {
	w := watchL1(t)
	for n := range uint64(250) {
		w.chain.DerivedFrom.Number = n
		require.Empty(t, w.after(0))
	}
	for n := range uint64(20) {
		w.chain.DerivedFrom.Number = 200 + n
		w.after(0)
	}
	require.Len(t, w.after(0), 1)

	w = watchL1(t)
	for n := range uint64(160) {
		w.chain.DerivedFrom.Number = n
		w.after(time.Second)
	}
	require.Len(t, w.after(0), 1)
}

// If none of a batcher's nodes can derive, each still lets it post for most of the time, and sends it on once a minute.
func TestNoNodeDerives(t *testing.T) {
	require.False(t, keepsBatcher(handOver-time.Second))
	for minute := range time.Duration(90) {
		active := 0
		for second := range time.Duration(60) {
			if keepsBatcher(handOver + minute*time.Minute + second*time.Second) {
				active++
			}
		}
		require.Equal(t, drainCycle-drainPause, active)
	}
}
