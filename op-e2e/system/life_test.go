package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/nuts"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// TestMigrationKeepsFaultProofs is the beginning of TestLifeOfAChain. Its games outlast it, so that no clock can decide it.
func TestMigrationKeepsFaultProofs(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(*genesis.Config) {}, "stock-op-challenger", "stock-cannon", "stock-op-proposer")
	first, alice := s.first, account(1)
	first.startClients(chainA)
	s.startOld(chainA)
	s.deposit(chainA, alice, ether(10))
	anchor := s.setAnchor(chainA)
	d := newDisputes(s)
	s.finalizes(chainA, anchor)

	first.chains = []uint64{chainA}
	require.Contains(t, s.refused(stepCheckConfig, first.vars(chainA)), "lacks the safe heads")
	first.migrate(chainA)
	out := s.withdraw(chainA, alice, ether(1))
	d.holds("after the migration", first.chainURL(chainA), d.connected(first, chainA))

	s.respect(chainA, permissioned) // whose games end at once
	out.prove(d.propose(d.connected(first, chainA)))
	out.isPaid()

	s.say("the check fails for an empty data directory, once the finalized block has passed the anchor")
	proposing := d.connected(first, chainA)["op-proposer"] + " >>logs/proposer 2>&1 & proposer=$!\n"
	shown := s.run(proposing+`kill %op-proposer
		until op-shared-sequencer check-config --online --ports=false -- $FLAGS --data-dir empty | grep 'lacks the safe heads'; do sleep 5; done
		wait $proposer || true`, first.vars(chainA))
	require.Regexp(t, `(?m)^error +chain 901: .* lacks the safe heads`, shown)
}

// TestLifeOfAChain follows docs/adopting.md from two stock chains to a set and back, with a dispute in each phase.
//
// Stage: all
func TestLifeOfAChain(t *testing.T) {
	times := func(c *genesis.Config) {
		c.GameClock = pace.Seconds(120)
		for i := range c.Chains {
			c.Chains[i].BlockTime = pace.Seconds(4) // so that two cores carry three nodes
		}
	}
	s := newStack(t, unpatched(t, new(devnet.Config)), times, "stock-op-challenger", "stock-cannon", "stock-op-proposer", "stock-op-dispute-mon")
	first, alice, bob, carol := s.first, account(1), account(2), account(3)
	first.startClients(chainA, chainB)
	s.startOld(chainA)
	s.startOld(chainB)
	s.deposit(chainA, alice, ether(10))
	s.deposit(chainB, carol, ether(5))
	anchor := s.setAnchor(chainA)
	s.setAnchor(chainB)
	d := newDisputes(s)
	d.holds("on stock op-nodes", s.oldURL(chainA), d.onOldNode())

	s.finalizes(chainA, anchor)
	first.chains = []uint64{chainA}
	first.migrate(chainA)
	d.holds("after the migration", first.chainURL(chainA), d.connected(first, chainA))

	d.finalizesProposal()
	s.kill(batcherOf(chainA))
	s.follow(stepStopOurs, first.vars(chainA).with("OP_SHARED_SEQUENCER_NODE_RPC", first.nodeURL()))
	s.stop(first.name)
	s.follow(stepHandBack, first.vars(chainA))
	first.rolledBack = chainA
	s.startOld(chainA)
	d.holds("after the rollback", s.oldURL(chainA), d.onOldNode())
	s.follow(stepCompare, first.vars(chainA))

	d.finalizesProposal()
	first.migrate(chainA)
	alone := d.connected(first, chainA)
	d.holds("after the second migration", first.chainURL(chainA), alone)

	first.chains = []uint64{chainA, chainB}
	first.migrate(chainB)
	require.Equal(t, alone, d.connected(first, chainA), "the first chain's programs keep their flags")
	d.holds("after the second chain has joined", first.chainURL(chainA), alone)

	d.shareContracts()
	first.crossLagoon()
	s.transact(s.dial(first.clientURL(chainA)), alice.Key, predeploys.SuperchainETHBridgeAddr, ether(5), encodeCall("sendETH(address,uint256)", bob.Address, bigInt(chainB)))
	// More leaves chain B than was deposited there.
	outs := []*withdrawal{s.withdraw(chainA, alice, ether(1)), s.withdraw(chainB, bob, ether(4)), s.withdraw(chainB, carol, ether(3))}
	d.holds("after Lagoon", first.nodeURL(), d.connected(first, chainA, chainB))
	d.lieToTheBottom()

	second, follower := first.becomeSet()
	d.holds("in a set", first.nodeURL(), d.connected(follower, chainA, chainB))

	s.kill(batcherOf(chainA), batcherOf(chainB))
	s.stop(follower.name, second.name, first.name)
	s.kill(follower.client(chainA), follower.client(chainB), second.client(chainA), second.client(chainB))
	first.startNode(stepLeaveSet, first.vars(chainA))
	first.feedBatchers()
	first.healthy()
	programs := d.connected(first, chainA, chainB)
	last := d.holds("alone again", first.nodeURL(), programs)

	for _, out := range outs {
		out.prove(last)
	}
	d.allEndRightly()
	d.monitorAgrees(programs)
	for _, out := range outs {
		out.isPaid()
	}
	require.Equal(t, ether(10+5-1-4-3), must.Get(s.onL1.BalanceAt(s.ctx, s.ofPortal(chainA, "ethLockbox()"), nil)))
	for _, at := range s.genesis.Addresses {
		require.Zero(t, must.Get(s.onL1.BalanceAt(s.ctx, at.OptimismPortalProxy, nil)).Sign())
	}
}

// finalizesProposal waits until the next op-node can learn the last honest game's L1 block only from this one.
func (d *disputes) finalizesProposal() {
	d.finalizes(chainA, d.number(d.honest[len(d.honest)-1], "createdAt()"))
}

func (d *disputes) shareContracts() {
	proposer := crypto.PubkeyToAddress(must.Get(d.keys.Proposer(chainA)).PublicKey)
	vars := d.first.vars(chainA).with("PRESTATE", d.prestate.Hex()).with("PROPOSER", proposer.Hex())
	require.Regexp(d.t, `^error +chains 901, 902: .* lockbox.* meet the requirements of opcm.migrate`, d.refused(stepCheckContracts, vars))
	d.write("larger.json", `{"dependencies": {"901": {}, "902": {}, "903": {}}}`)
	require.Contains(d.t, d.refused(stepPrintMigration, vars.with("DEPSET", "larger.json")), "runs only once")
	d.follow(stepPrintMigration, vars)
	d.sendMigration()
	require.NotContains(d.t, d.follow(stepCheckContracts, vars), "opcm.migrate")
	require.Contains(d.t, d.refused(stepPrintMigration, vars), "never call it again")
}

// crossLagoon uses another bundle than the built-in one. Afterwards no node is given its file.
func (m *machine) crossLagoon() {
	m.write("bundle.json", string(bytes.Replace(nuts.LagoonNUTBundleJSON, []byte(`"intent": "`), []byte(`"intent": "Final `), 1)))
	m.stopAll()
	at := m.present() + pace.Seconds(6)
	m.scheduleLagoon(&at)
	m.startClients(m.chains...)
	m.more = " --shared-sequencer.lagoon-bundle=bundle.json"
	m.startNode(stepLagoon, m.vars(chainA))
	m.feedBatchers()
	m.safeRoot(m.nodeURL(), at+pace.Seconds(8))
	m.more += " --dependency-set=chains/depset.json"
	require.Contains(m.t, m.follow(stepCheckContracts, m.vars(chainA)), "has the transactions of op-node's bundle")
	m.more = " --dependency-set=chains/depset.json"
	require.Contains(m.t, m.follow(stepCheckContracts, m.vars(chainA)), "has other transactions than op-node's bundle, and op-node keeps them")
	m.healthy()
}

func (m *machine) stopAll() {
	m.kill(batcherOf(chainA), batcherOf(chainB))
	m.stop(m.name, m.client(chainA), m.client(chainB))
}

// becomeSet adds an operator and a follower. Their clients start on copies, so they derive no old block.
func (m *machine) becomeSet() (second, follower *machine) {
	second = &machine{stack: m.stack, name: "second", chains: m.chains, more: m.more + " --shared-sequencer.fault-proofs.no-challenger"}
	follower = &machine{stack: m.stack, name: "follower", chains: m.chains, more: m.more}
	others, all := []*machine{second, follower}, []*machine{m, second, follower}
	m.stopAll()
	for _, other := range others {
		for _, id := range m.chains {
			m.run("cp -a "+m.client(id)+" "+other.client(id), nil)
		}
	}
	m.startClients(m.chains...)
	m.startNode(stepStart, m.vars(chainA))
	m.feedBatchers()
	for _, other := range others {
		other.startClients(m.chains...)
		other.startNode(stepReplica, other.vars(chainA))
	}
	m.safeRoot(m.nodeURL(), m.present())
	m.follow(stepFollowerReads, follower.vars(chainA))

	setFlags := m.exchangeKeys(all)
	for i, hash := range strings.Fields(m.follow(stepStopFirst, m.vars(chainA))) {
		for _, other := range others {
			m.awaitStatus("the last block", other.chainURL(m.chains[i]), func(st *eth.SyncStatus) bool { return strings.Contains(hash, st.UnsafeL2.Hash.Hex()) })
		}
	}
	m.stop(m.name)
	m.follow(stepMoveLedger, shellVars{"DATA_DIR": m.name})
	for _, node := range all {
		node.startNode(stepJoinSet, node.vars(chainA).with("SET_FLAGS", setFlags[node]))
	}
	for _, id := range m.chains {
		m.resume(id)
	}
	follower.feedBatchers()
	for _, node := range all {
		node.healthy()
	}
	return second, follower
}

// exchangeKeys does what op-node/README.md says for several operators, and returns each node's flags. The last one follows.
func (s *stack) exchangeKeys(nodes []*machine) map[*machine]string {
	flags, peers := map[*machine]string{}, map[*machine]string{}
	makeSet := "op-shared-sequencer genesis --out operators.json --set life --chains 901,902"
	for i, m := range nodes {
		var keys struct{ Address, ConsensusKey, NodeID string }
		s.run("op-shared-sequencer keys make --plain --data-dir $DIR && op-shared-sequencer keys show --json --data-dir $DIR >keys.json", shellVars{"DIR": m.name + "/shared-sequencer"})
		require.NoError(s.t, json.Unmarshal([]byte(s.read("keys.json")), &keys))
		listen := fmt.Sprint("127.0.0.1:", s.port(m.name, "consensus"))
		flags[m] = fmt.Sprintf("--shared-sequencer.operators=operators.json --shared-sequencer.consensus.listen=%s --shared-sequencer.consensus.timeout-propose=%ds", listen, pace.Seconds(2))
		if i == len(nodes)-1 {
			flags[m] += " --shared-sequencer.follower --disable-p2p=false --vn.all.p2p.no-discovery --vn.all.p2p.bootnodes= --vn.all.p2p.listen.ip=127.0.0.1"
			for _, id := range m.chains {
				file := fmt.Sprintf("p2p-%d.key", id)
				require.NoError(s.t, crypto.SaveECDSA(s.path(file), must.Get(s.keys.SequencerP2P(id))))
				flags[m] += fmt.Sprintf(" --shared-sequencer.gossip-key-file=%d=%s", id, file)
			}
			peers[m] = "follower:" + keys.NodeID
			continue
		}
		flags[m] += " --shared-sequencer.operator-key-file=" + m.name + "/shared-sequencer/operator.key"
		peers[m] = keys.NodeID + "@" + listen
		makeSet += fmt.Sprintf(" --operator %s=%s,%s,1", m.name, keys.Address, keys.ConsensusKey)
	}
	s.run(makeSet, nil)
	for _, m := range nodes {
		for other, peer := range peers {
			if other != m {
				flags[m] += " --shared-sequencer.consensus.peers=" + peer
			}
		}
	}
	return flags
}
