package system

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
)

// awaitVerdict waits until status, the banner of the status page and the metric behind the alert agree, and returns the
// output of status.
func (s *scenario) awaitVerdict(healthy bool) (out string) {
	s.t.Helper()
	s.until(fmt.Sprint("all three to say healthy=", healthy), func(context.Context) (bool, error) {
		var code int
		out, code = s.cli("", "status", "--rpc", s.SharedSequencerURL(), "--node-rpc", s.NodeURL())
		var page struct{ Status struct{ Problems []string } }
		require.NoError(s.t, json.Unmarshal([]byte(s.fetchPage(s.Operator(0).StatusPageURL()+"/api/snapshot")), &page))
		verdicts := [3]bool{code == commands.ExitOK, len(page.Status.Problems) == 0, strings.Contains(s.scraped(), "op_shared_sequencer_healthy 1\n")}
		if verdicts != [3]bool{healthy, healthy, healthy} {
			return false, fmt.Errorf("status, page and metric say %v: %s", verdicts, out)
		}
		return true, nil
	})
	return out
}

// The relayer has only dust left on one chain, so no remote call can reach it. Nobody has tried one yet.
//
// Stage: all
func TestDryRelayerIsNotHealthy(t *testing.T) {
	watched := func(c *devnet.Config) { c.StatusPage, c.Ports.Metrics = true, freePort(t) }
	t.Run("alone, on unpatched clients", func(t *testing.T) {
		dryRelayer(start(t, watched, func(c *devnet.Config) { c.Engines = unpatched(t, c) }))
	})
	t.Run("four operators", func(t *testing.T) {
		dryRelayer(start(t, func(c *devnet.Config) { c.Operators = 4 }, watched))
	})
}

func dryRelayer(s *scenario) {
	relayer, keeper := devnet.NewAccount(must.Get(s.Keys().Relayer())), s.user(1)
	move := func(from, to devnet.Account, wei *big.Int) {
		tx := s.signNext(from, devnet.Tx{Chain: chainB, To: to.Address, Value: wei, Tip: big.NewInt(2 * params.GWei), FeeCap: big.NewInt(2 * params.GWei)})
		require.NoError(s.t, s.engine(chainB).SendTransaction(s.ctx, tx))
		must.Get(devnet.AwaitSuccess(s.ctx, s.engine(chainB), tx))
	}
	s.awaitVerdict(true)

	const feesAndDust = 60_000 * params.GWei
	move(relayer, keeper, new(big.Int).Sub(s.wei(chainB, relayer.Address), big.NewInt(feesAndDust)))
	s.statusSays(s.Operator(0), "the relayer has too little ether on chain 902")
	require.Contains(s.t, s.awaitVerdict(false), relayer.Address.Hex())

	move(keeper, relayer, ether(1))
	s.awaitVerdict(true)
}
