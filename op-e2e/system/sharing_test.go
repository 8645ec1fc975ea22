package system

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	gametypes "github.com/ethereum-optimism/optimism/op-challenger/game/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
)

// TestChecksAroundSharedContracts reads status and check-config before and after opcm.migrate, and with other types of games.
//
// Stage: all
func TestChecksAroundSharedContracts(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(*genesis.Config) {})
	first := s.first
	first.chains, first.more = []uint64{chainA, chainB}, " --dependency-set=chains/depset.json"
	prestate, proposer := common.Hash{3, 0xab}, devnet.MustUser(4).Address
	vars := first.vars(chainA).with("PRESTATE", prestate.Hex()).with("PROPOSER", proposer.Hex())
	status := func() string {
		out, _ := s.try(s.steps[stepStatus], vars)
		return out
	}
	first.startClients(first.chains...)
	first.startNode(stepStart, vars)
	first.feedBatchers()

	s.say("only a command that has just read L1 advises the call")
	require.Error(t, first.reports("do not share one dispute game factory"))
	require.NotContains(t, status(), "opcm.migrate")
	require.Contains(t, s.refused(stepCheckContracts, vars), "meet the requirements of opcm.migrate")
	for _, id := range first.chains {
		s.finalizes(id, s.genesis.Rollup[id].Genesis.L2Time+10)
	}
	s.until("the call", func() (bool, error) {
		out, err := s.try(s.steps[stepPrintMigration], vars)
		require.NotContains(t, out, "warning")
		return true, err
	})
	s.sendMigration()
	require.NotContains(t, status(), "opcm.migrate")
	first.healthy()

	s.say("what the signers read is what L1 has")
	var call struct {
		Prestate          common.Hash
		Proposer          common.Address
		BondWei           string
		RespectedGameType uint64
	}
	require.NoError(t, json.Unmarshal([]byte(s.read("migration.json")), &call))
	factory := s.ofPortal(chainA, "disputeGameFactory()")
	require.Equal(t, prestate, call.Prestate)
	require.Equal(t, proposer, call.Proposer)
	require.Contains(t, fmt.Sprintf("%x", s.words(factory, "gameArgs(uint32)", permissionless)), fmt.Sprintf("%x", prestate))
	require.Contains(t, strings.ReplaceAll(fmt.Sprintf("%x", s.words(factory, "gameArgs(uint32)", permissioned)), " ", ""), fmt.Sprintf("%x", proposer))
	require.Equal(t, s.words(factory, "initBonds(uint32)", permissionless)[0].Big().String(), call.BondWei)
	require.Equal(t, s.number(s.ofPortal(chainA, "anchorStateRegistry()"), "respectedGameType()"), call.RespectedGameType)

	s.say("without the names of clients")
	checked := s.follow(stepCheckContracts, vars)
	require.Regexp(t, `(?m)^not checked.*whether any client can serve kona-host.* own client `, checked)
	require.Equal(t, s.reth == "", strings.Contains(checked, "own client cannot: it lacks debug_executePayload"), checked)
	require.NotContains(t, checked, "engine_getClientVersionV1", "each client has told its version")
	require.Regexp(t, `(?m)^not checked.*whether any client can prove withdrawals`, checked)
	require.NotRegexp(t, `(?m)^ok.*(kona-host|withdrawals|not checked)`, checked)
	require.NotContains(t, checked, "has not been tested", "games.Untested has the versions of the pinned contracts")
	s.until("status to name the client for kona-host", func() (bool, error) {
		return strings.Contains(status(), "not checked: chains 901, 902: whether any client can serve kona-host"), nil
	})

	s.say("with a client that cannot serve kona-host")
	const fault = "chain 901: the client of --shared-sequencer.fault-proofs.kona-rpc cannot serve kona-host"
	named := vars.with("FLAGS", vars["FLAGS"]+" --shared-sequencer.fault-proofs.kona-rpc=901="+first.clientURL(chainA))
	if s.reth == "" {
		require.Regexp(t, "^error +"+fault, s.refused(stepCheckContracts, named))
		first.startNode(stepStart, named)
		first.feedBatchers()
		require.Error(t, first.reports(fault))
	}

	s.say("ZK games")
	const printFlags = "op-shared-sequencer fault-proofs flags --l1 $L1_RPC --node-rpc $NODE op-proposer $CHAIN"
	s.respect(chainA, uint32(gametypes.ZKDisputeGameType))
	out, err := s.try(printFlags, vars)
	require.ErrorContains(t, err, "exit status 1")
	require.Contains(t, out, fmt.Sprintf("the factory %s and the URL %s ", factory, first.nodeURL()))
	require.NotContains(t, out, "--game-type")
	s.servesZKGames(first.nodeURL(), chainA, chainB)
	s.servesZKGames(first.nodeURL()+"/sets/901", chainA, chainB)
	s.servesZKGames(first.chainURL(chainA), chainA)

	s.say("games of an unknown type")
	s.respect(chainA, 77)
	require.Contains(t, s.run(printFlags+" 2>warnings", vars), "--game-type=77 --rollup-rpc=")
	require.Contains(t, s.read("warnings"), "type 77, which this release does not know")
	require.Contains(t, s.read("warnings"), "op-proposer refuses games of type 77")
}
