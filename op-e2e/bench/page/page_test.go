package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
)

// example has made-up figures.
func example() *results {
	ours := map[bench.Figure]bench.Values{
		bench.MixedRate: {1790, 1812, 1840}, bench.RemoteWriteRate: {100, 154, 190}, bench.BundleRate: {400, 600}, bench.TransferGasPerCPU: {58},
	}
	return &results{bench.Report{
		Client: bench.Reth, Versions: bench.Versions{Previous: "v9", OpRethBuild: "no LTO"}, Failed: map[string]string{"29 chains": "no memory"},
		Figures: map[string]map[bench.Figure]bench.Values{
			"stock on op-reth": {bench.MixedRate: {2000, 2000, 2000}, bench.MixedFull: {95}}, "ours on op-reth": ours, "ours on our op-geth": ours,
			bench.BacklogName("stock on op-reth", 1, 1):       {bench.BacklogGas: {100}, bench.BacklogRate: {900, 1000, 1100}},
			bench.BacklogName("ours on op-reth", 1, 1):        {bench.BacklogGas: {80}},
			bench.BacklogName("ours on op-reth", 2, 1):        {bench.BacklogGas: {60}, bench.BacklogRate: {500, 1400, 1500}},
			bench.BacklogName("v9 on op-reth", 2, 1):          {bench.BacklogGas: {50}, bench.BacklogLost: {2}},
			bench.BacklogName("ours and v9 on op-reth", 2, 1): {bench.BacklogGas: {55}, bench.BacklogLost: {1}},
			"v9 on op-reth": {bench.BundleRate: {1000}},
		},
		Latency:   []bench.Latency{{Engines: bench.Reth, BundleP50: 200, BundleP99: 300}},
		Operators: []bench.Operators{{Operators: 4, OneWayDelay: 25, P50: 95, CPU: 10}, {Operators: 4, Bytes: 1e7, CPU: 310}},
	}}
}

func copyPages(t *testing.T) string {
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "docs"), 0o755))
	for _, page := range pages {
		data, err := os.ReadFile(filepath.Join("../../..", page))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(root, page), data, 0o644))
	}
	return root
}

func readPages(t *testing.T, root string) (all string) {
	for _, page := range pages {
		data, err := os.ReadFile(filepath.Join(root, page))
		require.NoError(t, err)
		all += string(data)
	}
	return all
}

func TestWrite(t *testing.T) {
	root := copyPages(t)
	before := readPages(t, root)
	require.NoError(t, write(example(), root))
	after := readPages(t, root)
	require.Equal(t, marked.ReplaceAllString(before, "$1"), marked.ReplaceAllString(after, "$1"), "the prose stays")
	for _, want := range []string{
		"| Transactions a second | 2,000 | 1,800 | 1,800 |\n| … to stock | – | 0.91 | 0.91 |",
		"| Bundles a second | – | 500 (400 to 600) | – | 1,000 | 0.50 |",
		"a set of two, 1 s | 60 | 0.60 | 0.75 |",
		"| Throughput of the real workload | 0.91× | 0.91× |", "as a set of two | 1.4× | – |", "cannot do | 150 | 150 |", "medians of 3 rounds",
		"| ours and v9 on op-reth, a set of two, 1 s | 55 | 50 | 1.1 | 1 | 2 |", "| ours on op-reth, a set of two, 1 s | 60 | 50 | 1.2 |",
		"| 200 / 300 | 1.5 |",
		"op-reth was built with no LTO.", "stock on op-reth used 95 % of the gas or DA limit", "in part: 29 chains.", "Not measured in this run.",
	} {
		require.Contains(t, after, want)
	}
}

func TestHeadlineAdmitsASingleRound(t *testing.T) {
	r := example()
	r.Figures["stock on op-reth"][bench.MixedRate] = bench.Values{2000}
	require.Contains(t, r.headline(), "Some figures are of a single round")
}

func TestWriteRefuses(t *testing.T) {
	root, quick := copyPages(t), example()
	quick.Quick = true
	require.ErrorContains(t, write(quick, root), "without QUICK")
	for text, want := range map[string]string{"": "marker for [headline]", "<!-- bench:gas --><!-- /bench -->": "comes twice"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "README.md"), []byte(text), 0o644))
		before := readPages(t, root)
		require.ErrorContains(t, write(example(), root), want)
		require.Equal(t, before, readPages(t, root))
	}
}
