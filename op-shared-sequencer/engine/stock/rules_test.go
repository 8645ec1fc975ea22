package stock

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// otherRules is what Examine says of the rules that a client does not follow, "" if there are none.
func otherRules(t *testing.T, cfg Config) (*Report, string) {
	r, err := Examine(t.Context(), cfg)
	require.NoError(t, err)
	require.NoError(t, r.Err())
	if i := slices.IndexFunc(r.Lacks, func(l Lack) bool { return l.Capability == Rules }); i >= 0 {
		return r, r.Lacks[i].Text
	}
	return r, ""
}

func TestProbeRules(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	b := newBench(t, chain, cfg)
	for _, r := range rules {
		follows, err := r.probe(t.Context(), b.public, b.head().Hash)
		require.NoError(t, err, r.name)
		t.Logf("%s: %v", r.name, follows)
		// op-reth of September 2026 still has Karst's limits for BLS12-381. It follows all other rules.
		mayDiffer := os.Getenv("RETH") != "" && strings.HasPrefix(r.name, "Lagoon's input limit of BLS12-381")
		require.True(t, follows || mayDiffer, r.name)
	}

	// Without the namespace debug, deposits are not probed.
	cfg.Public = answering(t, cfg.Public, func(method string, request []byte) string {
		switch {
		case method == "debug_traceBlock":
			return `"error":{"code":-32601,"message":"Method not found"}`
		case method == "eth_call" && !bytes.Contains(request, []byte("60085afa")): // PUSH1 8, GAS, STATICCALL
			return `"result":"0x01"`
		}
		return ""
	})
	r, others := otherRules(t, cfg)
	require.Contains(t, r.Works, "1 of the 6 rules in which clients' versions differ (any other is not in force yet, or has a line of its own)")
	require.Len(t, r.Unchecked, 2)
	require.Contains(t, r.Unchecked[0], "(deposits with more than 49,152 bytes of init code run): debug_traceBlock: Method not found: expected debug in")
	require.Contains(t, others, "these rules: Lagoon's input limit of BLS12-381 G1MSM; ")
}

// Before Karst op-geth fails the deposit, as a client would that lacks the rule.
func TestProbeFindsOtherRule(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	chain.Genesis.Config.KarstTime, chain.Genesis.Config.LagoonTime = nil, nil
	n := startGeth(t, chain)
	cfg := testConfig(n.AuthHTTPEndpoint(), n.HTTPEndpoint())
	cfg.JWT = testJWT
	cfg.Rollup.LagoonTime = nil
	_, others := otherRules(t, cfg)
	require.Contains(t, others, "these rules: deposits with more than 49,152 bytes of init code run; Karst's input limit of bn256Pairing: expected")
}
