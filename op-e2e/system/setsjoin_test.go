package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/nuts"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
)

// oneSetNode is the op-node of the last release that knew only one dependency set.
const oneSetNode = "v0.1.4-op-node"

// twoSets has chains A and B in one dependency set. Chain C crosses Lagoon alone, at the same time.
func twoSets(c *genesis.Config) {
	blockTime := c.Chains[0].BlockTime
	c.Chains = append(c.Chains, genesis.ChainConfig{ID: chainC, BlockTime: blockTime})
	c.Sets = []genesis.Set{{Chains: []uint64{chainA, chainB}, Lagoon: blockTime}, {Chains: []uint64{chainC}, Lagoon: blockTime}}
	c.Lagoon, c.OwnContracts = 0, false
}

// hosts gives the machine's op-node some chains, each with its own file of its dependency set.
func (m *machine) hosts(chains ...uint64) {
	m.chains, m.more = chains, ""
	for _, id := range chains {
		m.more += fmt.Sprintf(" --vn.%d.interop.dependency-set=chains/%s", id, m.genesis.SetFile(id))
	}
}

// runs starts or replaces the machine's op-node.
func (m *machine) runs(program, flags string) {
	m.t.Helper()
	m.start(m.name, program+" "+m.vars(chainA)["FLAGS"]+" "+flags)
	m.awaitAnswer(m.sharedURL(), "sharedseq_status")
}

// finalBundle is the flag with which oneSetNode crosses Lagoon as stock nodes do. The bundle that it has built in is a draft.
func (s *stack) finalBundle() string {
	s.write("bundle.json", string(nuts.LagoonNUTBundleJSON))
	return "--shared-sequencer.lagoon-bundle=bundle.json"
}

// stockVerifier starts an op-supernode for one set, on clients of its own.
func (s *stack) stockVerifier(flags string, chains ...uint64) *machine {
	m := &machine{stack: s, name: fmt.Sprint("stock-", chains[0])}
	m.hosts(chains...)
	m.startClients(chains...)
	s.start(m.name, "op-supernode "+m.hostFlags(m.name)+m.more+" "+flags)
	return m
}

func (s *stack) sameRoots(ours string, stock *machine) {
	s.t.Helper()
	require.NoError(s.t, devnet.SameSuperRoots(s.ctx, ours, stock.nodeURL(), s.genesis.L1.Timestamp+1, s.present()))
}

// A node of the release is upgraded, and takes a chain of another set over from its own sequencer. The first set's proposer and challenger
// run throughout.
//
// Stage: all
func TestAnotherSetJoins(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), twoSets, oneSetNode, "stock-op-supernode", "stock-op-challenger", "stock-cannon", "stock-op-proposer")
	first, alice := s.first, account(1)
	first.startClients(chainA, chainB, chainC)
	first.hosts(chainA, chainB)
	first.runs(oneSetNode, s.finalBundle())
	first.feedBatchers()
	s.startOld(chainC)
	s.deposit(chainC, alice, ether(10))
	s.setAnchorFrom(first.nodeURL(), chainA)
	s.setAnchor(chainC)
	joint, alone := newDisputes(s), disputesOf(s, chainC)
	require.NotEqual(t, s.ofPortal(chainA, "proxyAdminOwner()"), s.ofPortal(chainC, "proxyAdminOwner()"))
	programs := joint.connected(first, chainA, chainB)
	joint.holds("with one set", first.nodeURL(), programs)
	s.start("joint-proposer", programs["op-proposer"])

	first.hosts(chainA, chainB, chainC)
	first.migrate(chainC)
	require.Equal(t, programs, joint.connected(first, chainA, chainB), "the first set keeps its URL")
	joined, factory := s.present(), s.ofPortal(chainA, "disputeGameFactory()")
	var proposal common.Address
	s.until("a proposal after the join", func() (bool, error) {
		proposal = s.gameAt(chainA, s.number(factory, "gameCount()")-1)
		return s.number(proposal, "l2SequenceNumber()") > joined, nil
	})
	s.kill("joint-proposer")
	joint.judges("after the join", first.nodeURL()+"/sets/902", proposal)

	out := s.withdraw(chainC, alice, ether(1))
	alone.holds("on the factory of the chain that has joined", first.nodeURL()+"/sets/903", alone.connected(first, chainC))
	s.respect(chainC, permissioned) // whose games end at once
	out.prove(alone.propose(alone.connected(first, chainC)))
	out.isPaid()
	s.kill(joint.challenger(), alone.challenger())

	s.say("the sets stay what they are")
	s.kill(batcherOf(chainA), batcherOf(chainB), batcherOf(chainC))
	s.stop(first.name)
	s.follow(stepReadMessages, first.vars(chainA))
	s.write("merged.json", `{"dependencies": {"901": {}, "902": {}, "903": {}}}`)
	for _, program := range []string{"op-node", "op-shared-sequencer check-config --"} {
		_, err := s.try(program+" $FLAGS --dependency-set=merged.json", first.vars(chainA))
		require.ErrorContains(t, err, "cannot merge or split after Lagoon")
	}

	s.say("back on the release, without that chain")
	first.hosts(chainA, chainB)
	first.runs(oneSetNode, s.finalBundle())
	first.feedBatchers()
	s.sameRoots(first.nodeURL(), s.stockVerifier("", chainA, chainB))
}

// The release verified a chain that it only followed as one with its own. So it made a block safe that all others replace.
//
// Stage: all
func TestFollowedSetIsMended(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), twoSets, oneSetNode, "stock-op-supernode")
	first := s.first
	first.startClients(chainA, chainB, chainC)
	first.hosts(chainA, chainB, chainC)
	first.followed = chainC
	first.more += " --shared-sequencer.chains=901,902"
	feed := func() {
		first.startBatcher(chainA, first.chainURL(chainA))
		first.startBatcher(chainB, first.chainURL(chainB))
	}
	first.runs(oneSetNode, s.finalBundle())
	feed()
	foreign, stock := s.stockVerifier("--vn.all.sequencer.enabled", chainC), s.stockVerifier("", chainA, chainB)
	foreign.startBatcher(chainC, foreign.chainURL(chainC))
	s.safeRoot(first.nodeURL(), s.present())
	ours := first.nodeURL() + "/sets/901"

	s.say("a directory with the right blocks")
	first.runs("op-node", "")
	require.Error(t, first.reports("{901, 902} was verified as one with {903}"))
	_, err := s.superRoot(first.nodeURL(), s.present())
	require.ErrorContains(t, err, "several dependency sets")
	s.stop(first.name)
	_, err = s.try("op-shared-sequencer check-config -- $FLAGS", first.vars(chainA))
	require.ErrorContains(t, err, "was verified as one with {903}")
	mend := func() {
		s.stop(first.name)
		s.run(s.example("dependency-sets.md", "rm -r"), shellVars{"DATA_DIR": first.name})
	}
	mend()
	first.runs("op-node", "")
	s.sameRoots(ours, stock)
	s.sameRoots(first.nodeURL()+"/sets/903", foreign)
	first.healthy()

	s.say("a directory with a wrong block")
	s.stop(first.name)
	s.run("rm -r first/sets first/dependency-sets.json first/root-set.json", nil) // as if it had never been upgraded
	first.runs(oneSetNode, s.finalBundle())
	require.True(t, first.acceptsMessageOf(foreign, stock))
	mend()
	s.kill(batcherOf(chainB), first.client(chainA), first.client(chainB))
	s.run(fmt.Sprintf("rm -r %s %s", first.client(chainA), first.client(chainB)), nil)
	s.run(s.example("dependency-sets.md", "mv "), shellVars{"DATA_DIR": first.name})
	first.startClients(chainA, chainB)
	first.runs("op-node", "--vn.all.sequencer.stopped")
	l1Head := s.l1.Head().Number.Uint64()
	for _, id := range []uint64{chainA, chainB} {
		s.awaitStatus("the end of L1", first.chainURL(id), func(st *eth.SyncStatus) bool { return st.CurrentL1.Number >= l1Head })
		s.follow(stepReadHistory, first.vars(id).with("HISTORY", stock.chainURL(id)))
	}
	// The ledger still has the blocks on top of the wrong one, which the next start must not put back.
	var atStock eth.SyncStatus
	require.NoError(t, s.call(stock.chainURL(chainA), &atStock, "optimism_syncStatus"))
	s.awaitStatus("the replacement to be final", first.chainURL(chainA), func(st *eth.SyncStatus) bool { return st.FinalizedL2.Hash == atStock.SafeL2.Hash })
	first.runs("op-node", "")
	feed()

	s.say("it does not happen again")
	require.False(t, first.acceptsMessageOf(foreign, stock))
	feed()
	s.kill(batcherOf(chainC))
	s.sameRoots(ours, stock)
}

// acceptsMessageOf has chain A's owner post a block that executes a log of chain C, and says whether that block becomes safe here.
// It leaves chain A without a batcher.
func (m *machine) acceptsMessageOf(foreign, stock *machine) bool {
	user := devnet.MustUser(3)
	l := m.transact(m.dial(foreign.clientURL(chainC)), user.Key, predeploys.L2ToL1MessagePasserAddr, common.Big1, nil).Logs[0]
	message := devnet.MessageOf(l, chainC, m.genesis.Rollup[chainC].TimestampForBlock(l.BlockNumber))
	m.safeRoot(stock.nodeURL(), message.Identifier.Timestamp)
	m.kill(batcherOf(chainA))
	var parent eth.L2BlockRef
	lastBatch := m.l1.Head().Number.Uint64() + 2
	m.awaitStatus("the last batch", m.chainURL(chainA), func(st *eth.SyncStatus) bool {
		parent = st.LocalSafeL2
		return st.CurrentL1.Number > lastBatch
	})
	tx := must.Get(user.Sign(must.Get(devnet.ValidateMessage(chainA, 0, message, true))))
	require.NoError(m.t, strangers.Owner{L1: m.l1.HTTP(), Rollup: m.genesis.Rollup[chainA]}.PostBlock(m.ctx, parent, tx))
	accepts := func(node *machine) bool {
		m.awaitStatus("its verification", node.chainURL(chainA), func(st *eth.SyncStatus) bool { return st.SafeL2.Number > parent.Number })
		return must.Get(m.dial(node.clientURL(chainA)).BlockByNumber(m.ctx, bigInt(parent.Number+1))).Transaction(tx.Hash()) != nil
	}
	require.False(m.t, accepts(stock))
	return accepts(m)
}

// Stage: all
func TestAnotherSetWaitsForAllUpgrades(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), twoSets, oneSetNode)
	first, second, follower := s.first, &machine{stack: s, name: "second"}, &machine{stack: s, name: "follower"}
	nodes := []*machine{first, second, follower}
	for _, m := range nodes {
		m.hosts(chainA, chainB)
		m.startClients(chainA, chainB, chainC)
	}
	flags := s.exchangeKeys(nodes)
	for _, m := range nodes {
		flags[m] += " --shared-sequencer.rotation=cometbft"
		m.runs(oneSetNode, flags[m])
	}
	upgrade := func(m *machine) {
		m.hosts(chainA, chainB, chainC)
		m.runs("op-node", flags[m])
	}
	advances := func(chain uint64) {
		present := s.present()
		s.awaitStatus("a new block", follower.chainURL(chain), func(st *eth.SyncStatus) bool { return st.UnsafeL2.Time > present })
	}
	signs := func(m *machine, command, args string) (string, error) {
		return s.try(fmt.Sprintf("op-shared-sequencer operators %s --key-file %s/shared-sequencer/operator.key %s", command, m.name, args), m.vars(chainA))
	}

	upgrade(first)
	advances(chainA)
	_, err := signs(first, "propose", "join 903")
	require.ErrorContains(t, err, "Not upgraded, or not connected: second")
	upgrade(second)
	advances(chainA)
	s.until("the follower to be connected", func() (bool, error) {
		var status struct{ Agreement struct{ Connected []string } }
		err := s.call(follower.sharedURL(), &status, "sharedseq_status")
		return len(status.Agreement.Connected) == len(nodes)-1, err
	})
	advances(chainA)
	_, err = signs(first, "propose", "join 903")
	require.ErrorContains(t, err, "Not upgraded, or not connected: peer")
	upgrade(follower)
	advances(chainA)
	id, err := signs(first, "propose", "join 903")
	require.NoError(t, err)
	s.until("the second approval", func() (bool, error) {
		_, err := signs(second, "approve", strings.Fields(id)[0])
		return true, err
	})
	advances(chainC)

	s.say("the follower starts from a snapshot with both sets")
	s.stop(follower.name, second.name)
	s.run(`op-shared-sequencer snapshot create --data-dir second/shared-sequencer --out sets.snapshot
		mv follower/shared-sequencer lost && mkdir follower/shared-sequencer
		(cd lost && cp -r --parents consensus/config consensus/data/priv_validator_state.json ../follower/shared-sequencer)
		op-shared-sequencer snapshot restore --data-dir follower/shared-sequencer --in sets.snapshot`, nil)
	upgrade(second)
	upgrade(follower)
	advances(chainA)
	advances(chainC)
}
