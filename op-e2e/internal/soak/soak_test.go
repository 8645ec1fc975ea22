package soak

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The RPC servers serve every exported method of some types. A new one needs a line in calls.go.
func TestVisitorsUseEveryMethod(t *testing.T) {
	used := []string{"getfilterchanges", "getfilterlogs", "uninstallfilter"} // with each filter
	for _, at := range new(subjects).endpoints("", "") {
		for _, c := range slices.Concat(at.calls, at.filters) {
			_, name, _ := strings.Cut(c.method, "_")
			used = append(used, strings.ToLower(name))
		}
		for _, c := range at.subscriptions {
			used = append(used, strings.ToLower(c.params[0].(string)))
		}
	}
	for dir, types := range map[string]string{
		"internal/remote/gateway": "eth|debug|sharedseq", "internal/remote/ethrpc": "Eth|Net|Web3",
		"op-shared-sequencer/wallet": "ethMethods|sessionMethods", "op-shared-sequencer/rpc": "methods|subscriptions",
	} {
		files, err := filepath.Glob(filepath.Join("../../..", dir, "*.go"))
		require.NoError(t, err)
		method, found := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?(?:`+types+`)\) ([A-Z]\w*)`), 0
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, m := range method.FindAllStringSubmatch(string(source), -1) {
				found++
				require.True(t, slices.Contains(used, strings.ToLower(m[1])), "no visitor calls %s of %s", m[1], file)
			}
		}
		require.Greater(t, found, 10, dir)
	}
}

func TestVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		visited, control Usage
		filters          int
		want             string
	}{
		"caches fill at both":      {visited: Usage{Heap: 30e6}, control: Usage{Heap: 28e6}},
		"filters have not expired": {visited: Usage{Goroutines: 500}, filters: 500},
		"10 kB a visitor":          {visited: Usage{Heap: 38e6}, control: Usage{Heap: 28e6}, want: "visited client has 38000000 more bytes"},
		"filters never expire":     {visited: Usage{Goroutines: 1000}, filters: 500, want: "more goroutines"},
		"connections stay open":    {visited: Usage{Descriptors: 300}, want: "more descriptors"},
		"gossip spreads a leak":    {visited: Usage{Heap: 100e6}, control: Usage{Heap: 100e6}, want: "control client"},
	} {
		p := process{name: "client", hasFilters: true}
		r := compare(&measurement{pairs: []pair{{process: p}}}, &measurement{visitors: 1000, blocks: 500, filters: c.filters, pairs: []pair{{p, c.visited, c.control}}})
		if c.want == "" {
			require.Empty(t, r.Violations, name)
			continue
		}
		require.Len(t, r.Violations, 1, name)
		require.Contains(t, r.Violations[0], c.want, name)
	}
}

func TestCallThatNeverWorksFails(t *testing.T) {
	calls, refused := newTally(), errors.New("refused")
	for _, err := range []error{refused, nil, refused} {
		calls.note("one", err)
		calls.note("another", refused)
	}
	require.Equal(t, []string{"another has never worked: refused"}, calls.neverServed())
}
