package service

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	snconfig "github.com/ethereum-optimism/optimism/op-supernode/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

func watchOf(cfg *config.Config, l1 func(context.Context) string, book *trouble.Book) *upgradeWatch {
	return newUpgradeWatch(cfg, l1, newStops(cfg), book, log.NewLogger(log.DiscardHandler()))
}

// An unknown upgrade is a trouble from when a client tells of it until that client takes it back.
func TestUpgradesAreAnnounced(t *testing.T) {
	t.Parallel()
	var next atomic.Value
	clients := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":1,"result":{"current":{"activationTime":0},"next":%s}}`, next.Load())
	}))
	defer clients.Close()
	book := trouble.NewBook(func() time.Time { return time.Unix(1, 0) })
	w := watchOf(&config.Config{
		Host:            &snconfig.CLIConfig{L1NodeAddr: clients.URL, Chains: []uint64{901}},
		Nodes:           map[eth.ChainID]*opnodeconfig.Config{eth.ChainIDFromUInt64(901): {Rollup: rollup.Config{L2ChainID: big.NewInt(901)}, L1ChainConfig: params.MainnetChainConfig}},
		SharedSequencer: config.SharedSequencer{Chains: []sequence.ChainID{901}, Engines: map[sequence.ChainID]config.Engine{901: {URL: clients.URL}}},
		Risks:           []upgrades.Risk{{Level: upgrades.Possible, Text: "meant"}, {Level: upgrades.Ahead, Text: "in a file"}},
	}, fixedURL(clients.URL), book)
	after := func(answer string) (texts []string) {
		next.Store(answer)
		w.compare(t.Context(), time.Unix(1, 0))
		for _, found := range book.Now() {
			texts = append(texts, found.Text())
		}
		return texts
	}
	require.Equal(t, []string{"in a file"}, after("null"))
	got := after(`{"activationTime":1900000000}`)
	require.Len(t, got, 3)
	require.Contains(t, got[0], "chain 901: its execution client has an upgrade at 1900000000 (2030-03-17 17:46:40 UTC)")
	require.Contains(t, got[1], "chain 901: L1 has an upgrade at 1900000000")
	require.NotContains(t, fmt.Sprint(w.unchecked()), "the forks of")
	require.Equal(t, got, after("broken"))
	require.Contains(t, w.unchecked()[0], "the forks of L1, the forks of chain 901's client, the release of chain 901's client, the fee vaults of chain 901, which op-node could not read")
	require.Equal(t, []string{"in a file"}, after("null"))
}

// An old op-reth is a trouble in each role, until it is replaced. One that does not answer may still be the old one.
func TestOldRethIsAnnounced(t *testing.T) {
	t.Parallel()
	var answer atomic.Value
	clients := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		enginetest.Answers{"engine_getClientVersionV1": answer.Load().(string)}.ServeHTTP(w, r)
	}))
	defer clients.Close()
	book := trouble.NewBook(func() time.Time { return time.Unix(1, 0) })
	engines := map[sequence.ChainID]config.Engine{901: {URL: clients.URL}}
	w := watchOf(&config.Config{
		Host: &snconfig.CLIConfig{Chains: []uint64{901, 902}},
		Nodes: map[eth.ChainID]*opnodeconfig.Config{
			eth.ChainIDFromUInt64(901): {Rollup: rollup.Config{L2ChainID: big.NewInt(901)}},
			eth.ChainIDFromUInt64(902): {Rollup: rollup.Config{L2ChainID: big.NewInt(902)}, L2: &opnodeconfig.L2EndpointConfig{L2EngineAddr: clients.URL}},
		},
		SharedSequencer: config.SharedSequencer{Chains: []sequence.ChainID{901}, Engines: engines, SecondEngines: engines},
	}, fixedURL(clients.URL), book)
	after := func(text string) (texts []string) {
		answer.Store(text)
		w.compare(t.Context(), time.Unix(1, 0))
		for _, found := range book.Now() {
			texts = append(texts, found.Text())
		}
		return texts
	}
	reth := func(version string) string { return fmt.Sprintf(`[{"name":"OP-Reth","version":%q}]`, version) }
	const fault = " is op-reth v2.8.0, which can accept a wrong state root: upgrade it to v2.8.1 or later"
	old := []string{"chain 901: its client" + fault, "chain 901: its second client" + fault, "chain 902: its client" + fault}
	require.ElementsMatch(t, old, after(reth("2.8.0")))
	require.ElementsMatch(t, old, after(`{"code":-32005,"message":"slow down"}`))
	require.Empty(t, after(reth("0.0.0-dev")))
	require.Contains(t, w.unchecked()[0], "the release of chain 901's client, the release of chain 902's client, the release of chain 901's second client")
	require.Empty(t, after(reth("2.12.0")))
	require.NotContains(t, w.unchecked()[0], "the release")
}

// Every contract answers zero, so the vaults pay an address on L1 that a distributor with sources calls its share.
func TestOldFeeShareIsAnnounced(t *testing.T) {
	t.Parallel()
	var answer atomic.Value
	clients := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"id":1,%s}`, answer.Load()) }))
	defer clients.Close()
	book := trouble.NewBook(time.Now)
	w := watchOf(&config.Config{
		Host:            &snconfig.CLIConfig{},
		SharedSequencer: config.SharedSequencer{Chains: []sequence.ChainID{901}, Engines: map[sequence.ChainID]config.Engine{901: {URL: clients.URL}}},
	}, fixedURL(clients.URL), book)
	after := func(text string) []trouble.Trouble {
		answer.Store(text)
		w.compare(t.Context(), time.Now())
		return book.Now()
	}
	require.Regexp(t, "chain 901: its fee vaults 0x42.*11, .* run registry share again", after(fmt.Sprintf(`"result":"0x%064d"`, 0))[0].Text())
	require.Len(t, after(`"error":{"code":-32005,"message":"slow down"}`), 1)
	require.Empty(t, after(`"error":{"code":3,"message":"execution reverted"}`))
}

func TestGasTokenIsUnknownUntilAClientTellsIt(t *testing.T) {
	t.Parallel()
	var answer atomic.Value
	clients := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"id":1,%s}`, answer.Load()) }))
	defer clients.Close()
	w := watchOf(&config.Config{
		Host:            &snconfig.CLIConfig{},
		SharedSequencer: config.SharedSequencer{Chains: []sequence.ChainID{901}, Engines: map[sequence.ChainID]config.Engine{901: {URL: clients.URL}}},
	}, fixedURL(clients.URL), trouble.NewBook(time.Now))
	after := func(text string) *bool {
		answer.Store(text)
		w.compare(t.Context(), time.Now())
		return w.customGasToken(901)
	}
	const busy = `"error":{"code":-32005,"message":"slow down"}`
	require.Nil(t, after(busy))
	require.Equal(t, new(false), after(`"error":{"code":3,"message":"execution reverted"}`), "its L1Block is older than custom gas tokens")
	require.Equal(t, new(true), after(fmt.Sprintf(`"result":"0x%064d"`, 1)))
	require.Equal(t, new(true), after(busy))
}
