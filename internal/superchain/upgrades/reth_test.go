package upgrades

import (
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

func TestRethReleases(t *testing.T) {
	const (
		unknown   = "unknown"
		stateRoot = "which can accept a wrong state root: upgrade it to v2.8.1 or later"
		lagoon    = "which cannot follow Lagoon: upgrade it to v2.10.0 or later"
	)
	reth := func(version string) string {
		return fmt.Sprintf(`[{"code":"RH","name":"OP-Reth","version":%q}]`, version)
	}
	for _, c := range []struct {
		answer string
		lagoon bool
		want   string
	}{
		{reth("1.11.3"), false, "which lets a batcher mint ether with a forged deposit, and can accept a wrong state root: upgrade it to v2.8.1"},
		{reth("2.4.2"), true, "forged deposit, and can accept a wrong state root, and cannot follow Lagoon: upgrade it to v2.10.0"},
		{reth("2.4.3"), false, stateRoot},
		{reth("2.8.0"), false, stateRoot},
		{reth("op-reth/v2.8.0"), false, stateRoot},
		{reth("2.8.1"), false, ""},
		{reth("2.9.0"), true, lagoon},
		{reth("2.10.0-rc.1"), true, lagoon},
		{reth("2.10.0"), true, ""},
		{reth("2.12.0+ours"), true, ""},
		{reth("0.0.0-dev"), true, unknown},
		{reth("0.0.0"), false, unknown},
		{reth("untagged"), false, unknown},
		{reth("12345678"), false, unknown},
		{reth(""), false, unknown},
		{`[]`, false, unknown},
		{`"no list"`, false, unknown},
		{`[{"code":"GE","name":"go-ethereum","version":"1.101702.3-stable"}]`, true, ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"id":1,"result":%s}`, c.answer) }))
		client := Client{Chain: &rollup.Config{L2ChainID: big.NewInt(10)}, Engine: Endpoint{URL: server.URL}}
		if c.lagoon {
			client.Chain.LagoonTime = new(uint64(9_000_000_000))
		}
		risks, err := client.OfRelease(t.Context())
		server.Close()
		require.Equal(t, c.want == unknown, err != nil, "%s: %v", c.answer, err)
		if c.want == unknown || c.want == "" {
			require.Empty(t, risks, c.answer)
			continue
		}
		require.Len(t, risks, 1, c.answer)
		require.Equal(t, Certain, risks[0].Level)
		require.Contains(t, risks[0].Text, c.want)
	}
}

func TestRethThatLeaksItsMempool(t *testing.T) {
	alone := Client{Chain: &rollup.Config{L2ChainID: big.NewInt(10)}}
	inSet := Client{Chain: alone.Chain, Gossips: true}
	require.Empty(t, alone.ofReth("v2.8.2"))
	require.Empty(t, inSet.ofReth("v2.9.0"))
	risks := inSet.ofReth("v2.8.2")
	require.Len(t, risks, 1)
	require.Contains(t, risks[0].Text, "gives its mempool to any peer that connects: upgrade it to v2.9.0")
}

func TestManualNamesRethMinimums(t *testing.T) {
	page, err := os.ReadFile("../../../docs/engines.md")
	require.NoError(t, err)
	for _, minimum := range rethMinimums {
		require.Regexp(t, `\| `+minimum.release+` \|.*`+minimum.lack, string(page))
	}
}
