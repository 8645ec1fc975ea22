package system

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// truth has what a challenger got from the nodes that derived the blocks themselves, by timestamp.
type truth map[uint64]eth.SuperRootAtTimestampResponse

// witness adds a node's answers from a timestamp up to the present, and waits until those blocks are finalized.
func (s *stack) witness(known truth, node string, from uint64) (to uint64) {
	s.t.Helper()
	to = max(from, s.present())
	s.safeRoot(node, to)
	for chain := range s.rollup {
		s.finalizes(chain, to)
	}
	for at := from; at <= to; at++ {
		answer, err := s.superRoot(node, at)
		require.NoError(s.t, err)
		known[at] = answer
	}
	return to
}

// tells requires all answers of a node to be the true ones, once it has one for the present.
func (s *stack) tells(known truth, node string) {
	s.t.Helper()
	s.safeRoot(node, s.present())
	for at, want := range known {
		s.safeRoot(node, at) // an import may be under way
		got, err := s.superRoot(node, at)
		require.NoError(s.t, err)
		require.Equal(s.t, want.Data, got.Data, "the super root of %d", at)
		require.Equal(s.t, want.OptimisticAtTimestamp, got.OptimisticAtTimestamp, "the steps to %d", at)
	}
}

// TestStepsLeftOut skips each step of docs/adopting.md that moves the history of safe heads, and takes it late.
//
// Stage: all
func TestStepsLeftOut(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(*genesis.Config) {}, "op-geth")
	first, known := s.first, truth{}
	first.chains = []uint64{chainA}
	vars, ours, old := first.vars(chainA), first.chainURL(chainA), s.oldURL(chainA)
	fromDisk := vars.with("HISTORY", vars["OLD_SAFEDB"])
	first.startClients(chainA)
	s.startOld(chainA)
	s.witness(known, old, s.setAnchor(chainA))

	s.say("a migration without the history")
	require.Regexp(t, `^error +chain 901: .* lacks the safe heads`, s.refused(stepCheckConfig, vars))
	require.NotContains(t, s.follow(stepCheckConfig, vars.with("FLAGS", vars["FLAGS"]+" --shared-sequencer.fault-proofs.no-challenger")), "safe heads")
	s.stop(oldNode(chainA))
	first.startNode(stepStart, vars.with("FLAGS", vars["FLAGS"]+" --shared-sequencer.fault-proofs.strict=false")) // which excuses nothing
	first.feedBatchers()
	require.Error(t, first.reports("read-safe-heads"))
	require.Contains(t, must.Get(s.get(localURL(s.port(first.name, "metrics"))+"/metrics")), `op_shared_sequencer_fault_proofs_at_risk{chain_id="901",kind="history"} 1`)
	var public json.RawMessage
	require.NoError(t, s.call(first.sharedURL(), &public, "sharedseq_status"))
	require.NotRegexp(t, "false root|safe heads", string(public))
	s.until("readiness", func() (bool, error) {
		_, err := s.get(first.sharedURL() + "/readyz/901")
		return true, err
	})
	s.follow(stepReadHistory, fromDisk)
	first.healthy()
	s.tells(known, ours)
	s.witness(known, ours, s.present())

	s.say("a rollback from an unresponsive op-node, without the history")
	require.NoError(t, s.services[first.name].Signal(syscall.SIGSTOP))
	require.Contains(t, s.refused(stepHandBack, vars), "stop the op-node")
	s.kill(first.name)
	s.startOld(chainA)
	s.safeRoot(old, s.present())
	require.Regexp(t, `^error +chain 901: the old op-node names too late an L1 block`, s.refused(stepCompare, vars))
	s.stop(oldNode(chainA))
	s.follow(stepHandBack, vars)
	s.startOld(chainA)
	s.tells(known, old)
	s.follow(stepCompare, vars)
	missed := s.witness(known, old, s.present())

	s.say("a second migration on the old directory")
	unread := s.follow(stepCheckConfig, vars)
	require.Contains(t, unread, "a challenger cannot rely on this node yet")
	require.NotContains(t, unread, "a challenger can rely")
	s.stop(oldNode(chainA))
	first.startNode(stepStart, vars)
	first.feedBatchers()
	require.Error(t, first.reports("read-safe-heads"))
	s.safeRoot(ours, s.present())
	for _, node := range []string{ours, first.nodeURL()} {
		_, err := s.superRoot(node, missed)
		require.ErrorContains(t, err, "has a gap")
	}
	require.ErrorContains(t, s.call(ours, nil, "optimism_safeHeadAtL1Block", hexutil.Uint64(known[missed].Data.VerifiedRequiredL1.Number)), "has a gap")
	s.follow(stepReadHistory, fromDisk)
	first.healthy()
	s.tells(known, ours)
	require.Contains(t, s.follow(stepCheckConfig, vars.with("OLD", ours)), "a challenger can rely on this node")

	if s.reth == "" {
		for _, program := range []string{"op-geth", "stock-op-geth"} {
			s.say(program + " on the other's data directory")
			s.stop(first.name)
			first.startGeth(program, chainA)
			first.startNode(stepStart, vars)
			s.tells(known, ours)
		}
	}
	s.say("upstream's sequencer in our op-node")
	first.startNode(stepFallBack, vars)
	s.tells(known, ours)
}

// TestMigrationAfterLagoon takes two chains from upstream's op-supernode, which has replaced a block.
//
// Stage: all
func TestMigrationAfterLagoon(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(c *genesis.Config) { c.Lagoon, c.OwnContracts = 0, false }, "stock-op-supernode")
	first, known := s.first, truth{}
	first.chains, first.more = []uint64{chainA, chainB}, " --dependency-set=chains/depset.json"
	old, ours := localURL(s.port("supernode")), first.nodeURL()
	startSupernode := func() {
		s.start("supernode", "op-supernode --vn.all.sequencer.enabled --vn.all.interop.dependency-set=chains/depset.json "+first.hostFlags("supernode")+first.more)
		for _, id := range first.chains {
			first.startBatcher(id, fmt.Sprint(old, "/", id))
		}
	}
	fromEach := func(step guideStep, source string) {
		for _, id := range first.chains {
			at := fmt.Sprint(source, "/", id)
			s.follow(step, first.vars(id).with("OLD", at).with("HISTORY", at))
		}
	}
	// The old sequencer's filter is faulty, and lets an invented message in.
	filter := httptest.NewServer(enginetest.Answers{"interop_checkAccessList": "null", "admin_getFailsafeEnabled": "false"})
	t.Cleanup(filter.Close)
	first.filter = filter.URL
	first.startClients(first.chains...)
	startSupernode()
	began := s.present()
	s.safeRoot(old, began)
	invalid := s.executeInventedMessage()
	s.witness(known, old, began)
	require.Equal(t, invalid.Hash(), known[invalid.Time].OptimisticAtTimestamp[eth.ChainIDFromUInt64(chainA)].Output.BlockHash)
	require.NotEqual(t, invalid.Hash(), must.Get(s.dial(first.clientURL(chainA)).HeaderByNumber(s.ctx, invalid.Number)).Hash(), "it was replaced")

	s.say("the migration")
	s.follow(stepReadMessages, first.vars(chainA))
	fromEach(stepReadHistory, old)
	s.follow(stepCheckConfig, first.vars(chainA).with("OLD", old+"/901 --replaces "+old+"/902"))
	s.kill(batcherOf(chainA), batcherOf(chainB))
	fromEach(stepStopOld, old)
	s.stop("supernode")
	first.startNode(stepStart, first.vars(chainA))
	first.feedBatchers()
	s.tells(known, ours)

	restartAfter := func(script string) {
		s.stop(first.name)
		s.run(script, nil)
		first.startNode(stepStart, first.vars(chainA))
		s.safeRoot(ours, s.present())
	}
	s.say("an old copy of the directory")
	restartAfter("cp -a first backup")
	missed := s.witness(known, ours, s.present())
	restartAfter("mv first newer && mv backup first")
	require.Error(t, first.reports("read-safe-heads"))
	_, err := s.superRoot(ours, missed)
	require.ErrorContains(t, err, "has a gap")
	fromEach(stepReadHistory, "newer")
	first.healthy()
	s.tells(known, ours)

	s.say("a lost disk")
	restartAfter("mv first neighbour")
	_, err = s.superRoot(ours, missed)
	require.ErrorContains(t, err, "has a gap")
	fromEach(stepReadHistory, "neighbour")
	s.tells(known, ours)

	s.say("the fallback, and the rollback")
	first.startNode(stepFallBack, first.vars(chainA))
	s.tells(known, ours)
	verifiedHere := truth{}
	s.witness(verifiedHere, ours, s.present())
	s.stop(first.name)
	s.run("rm -r supernode && cp -a first supernode", nil)
	startSupernode()
	s.tells(verifiedHere, old)
}

// executeInventedMessage returns the block of chain A that has it.
func (s *stack) executeInventedMessage() *types.Header {
	client, user := s.dial(s.first.clientURL(chainA)), devnet.MustUser(3)
	invented := devnet.MessageOf(&types.Log{Address: user.Address, BlockNumber: 1}, chainB, s.genesis.Rollup[chainB].TimestampForBlock(1))
	tx := must.Get(devnet.ValidateMessage(chainA, 0, invented, true))
	s.kill(batcherOf(chainA))
	call := &types.DynamicFeeTx{To: &predeploys.CrossL2InboxAddr, Data: tx.Data, AccessList: tx.AccessList, Gas: 200_000, GasTipCap: w3.I("1 gwei"), GasFeeCap: w3.I("10 gwei")}
	block := must.Get(client.HeaderByHash(s.ctx, s.mine(client, user.Key, call).BlockHash))
	// A deposit takes the nonce, or the mempool would bring the transaction back after each replacement.
	s.transact(s.onL1, user.Key, s.genesis.Addresses[chainA].OptimismPortalProxy, ether(1), nil)
	s.first.startBatcher(chainA, s.rollup[chainA])
	return block
}

// TestNodeKeepsProofs asks the gateway of a node of init for the proof of an old block, with and without --keep-proofs.
//
// Stage: all
func TestNodeKeepsProofs(t *testing.T) {
	const age, old = 200, hexutil.Uint64(20)
	s := newStack(t, unpatched(t, new(devnet.Config)), func(c *genesis.Config) {
		c.Chains, c.OwnContracts = c.Chains[:1], false
		c.Timestamp -= age * c.Chains[0].BlockTime
	}, "op-geth")
	require.NoError(t, crypto.SaveECDSA(s.path("chains", "p2p-901.key"), must.Get(s.keys.SequencerP2P(chainA))))
	s.run("cp relayer.key chains", nil)
	for name, keeps := range map[string]bool{"keeping": true, "pruning": false} {
		listen := strings.Join(must.Get(network.Loopback(1)), ",")
		_, rpc, _ := strings.Cut(","+listen, ",rpc=")
		gateway := "http://" + strings.Split(rpc, ",")[0] + "/eth/901"
		s.run(fmt.Sprintf("op-shared-sequencer init --dir %s --from chains --l1 %s --l1-beacon %s --gateway --listen %s --op-reth=%s --keep-proofs=%t", name, s.l1.HTTP(), s.l1.Beacon(), listen, s.reth, keeps), nil)
		s.start(name, "env GETH_CACHE=32 GETH_DATADIR_MINFREEDISK=0 op-shared-sequencer run --dir "+name)
		t.Cleanup(func() { s.stop(name) })
		s.until("the chain to catch up", func() (bool, error) {
			var head hexutil.Uint64
			err := s.call(gateway, &head, "eth_blockNumber")
			return head >= age, err
		})
		var proof eth.AccountResult
		prove := func() (bool, error) {
			return true, s.call(gateway, &proof, "eth_getProof", predeploys.L2ToL1MessagePasserAddr, []common.Hash{{}}, old)
		}
		check := "op-shared-sequencer check-config --online --timeout 1m --dir " + name
		nameGateway := func() {
			s.run(fmt.Sprintf("echo OP_NODE_SHARED_SEQUENCER_FAULT_PROOFS_WITHDRAWALS_RPC=901=%s >>%s/op-node.env", gateway, name), nil)
		}
		if keeps {
			s.until("the proof", prove) // op-geth indexes in the background
			require.NoError(t, proof.Verify(must.Get(s.dial(gateway).HeaderByNumber(s.ctx, bigInt(uint64(old)))).Root))
			require.Regexp(t, `(?m)^not checked.*can prove withdrawals.*own client can, back to block`, s.run(check, nil))
			nameGateway()
			if s.reth != "" {
				s.run(fmt.Sprintf(". %s/op-node.env; echo OP_NODE_SHARED_SEQUENCER_FAULT_PROOFS_KONA_RPC=$OP_NODE_SHARED_SEQUENCER_GATEWAY >>%[1]s/op-node.env", name), nil)
			}
			checked := s.run(check, nil)
			require.Regexp(t, `(?m)^ok.*has what it needs to prove withdrawals`, checked)
			require.Equal(t, s.reth != "", strings.Contains(checked, "has what it needs to serve kona-host"), checked)
			// The running node has the databases of its peers, which must not keep the command from its work.
			require.Contains(t, s.run("set -a; . "+name+"/op-node.env; op-node read-safe-heads --from 901=http://127.0.0.1:$OP_SUPERNODE_RPC_PORT/901", nil), "Safe heads are read")
		} else {
			_, err := prove()
			require.ErrorContains(t, err, "init --keep-proofs")
			require.Regexp(t, `(?m)^not checked.*can prove withdrawals.*own client cannot: it has no proof`, s.run(check, nil))
			nameGateway()
			refusal, err := s.try(check, nil)
			require.ErrorContains(t, err, "exit status 1")
			require.Regexp(t, `^error .*cannot prove withdrawals`, refusal)
		}
		s.stop(name)
	}
}
