package upgrades

import (
	"fmt"
	"math/big"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func TestFirstStoppedBlock(t *testing.T) {
	const genesis, lagoon, unknown = 100, 400, 1_900_000_000
	chain, now := &rollup.Config{L2ChainID: big.NewInt(901), LagoonTime: new(uint64(lagoon))}, time.Unix(300, 0)
	chain.Genesis.L2Time = genesis
	crossing := func(finalized uint64, inbox, setSize int) []Risk {
		server := httptest.NewServer(enginetest.Answers{
			"eth_getBlockByNumber": fmt.Sprintf(`{"timestamp":"%#x"}`, finalized), "eth_call": fmt.Sprintf(`"0x%064d"`, inbox),
		})
		defer server.Close()
		risks, err := Client{Chain: chain, Engine: Endpoint{URL: server.URL}}.OfCrossing(t.Context(), setSize)
		require.NoError(t, err)
		return risks
	}
	for name, tt := range map[string]struct {
		risks              []Risk
		building, deriving uint64
	}{
		"an upgrade in a file":      {Unknown(901, "a file", map[string]uint64{"mesa": unknown}, now), unknown, unknown},
		"an upgrade of the client":  {(&Schedule{at(0), at(lagoon), at(unknown)}).OfClient(chain, now), unknown, unknown},
		"an upgrade of L1":          {(&Schedule{at(0), at(unknown), nil}).OfL1(901, params.MainnetChainConfig, now), unknown, unknown},
		"a client without Lagoon":   {(&Schedule{Current: at(0)}).OfClient(chain, now), lagoon, lagoon},
		"an op-reth without Lagoon": {Client{Chain: chain}.ofReth("v2.9.0"), lagoon, lagoon},
		"a faulty op-reth":          {Client{Chain: chain}.ofReth("v2.8.0"), 0, 0},
		"a faulty second client":    {Client{Chain: chain, Second: true}.ofReth("v2.8.0"), 0, Never},
		"it crossed alone":          {crossing(lagoon, 0, 2), 0, 0},
		"it crossed with others":    {crossing(lagoon, 1, 1), 0, 0},
		"L1 may replace that block": {crossing(lagoon-1, 0, 2), Never, Never},
		"it crossed with its set":   {crossing(lagoon, 1, 2), Never, Never},
		"what an operator may mean": {[]Risk{Riskf(Possible, 901, "meant")}, Never, Never},
	} {
		var stop Stop
		stop.Set("source", tt.risks)
		for _, timestamp := range []uint64{0, lagoon - 1, lagoon, unknown - 1, unknown} {
			require.Equal(t, timestamp >= tt.building, stop.Building(timestamp) != "", "%s, building %d", name, timestamp)
			require.Equal(t, timestamp >= tt.deriving, stop.Deriving(timestamp) != "", "%s, deriving %d", name, timestamp)
		}
		stop.Set("source", nil)
		require.Empty(t, stop.Building(unknown), name)
	}
}
