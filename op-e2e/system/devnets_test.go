package system

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// TestShared has what users do with an operator that is alone.
func TestShared(t *testing.T) {
	part := share(t, func(c *devnet.Config) {
		c.P2P, c.MessageExpiry, c.Ports.Metrics = true, messageExpiry(), freePort(t)
		c.StatusPage, c.Streams, c.NoProposer = true, true, false
	}).part
	part("GossipReplica", gossipReplica)
	part("Lockstep", func(s *scenario) { lockstep(s, *lockstepSlots, 100) })
	part("DefaultBatcher", defaultBatcher)
	part("SuperRoot", superRoot)
	part("Arbitrage", arbitrage)
	part("SynchronousCalls", func(s *scenario) {
		synchronousCalls(s)
		countsIntents(s)
	})
	part("Backrun", behindTransaction)
	part("ForgedMessages", forgedMessages)
	part("Confirmations", confirmations)
	part("IndependentVerifier", independentVerifier)
	part("RoomAlone", roomAndFees)
}

// TestFaults has an operator whose engines are processes, while they, L1 and its own blocks fail it.
func TestFaults(t *testing.T) {
	l1 := new(l1Link)
	part := share(t, processes(t), l1.proxy(t)).part
	part("L1Reorg", l1Reorg)
	part("InvalidatedBlock", invalidatedBlock)
	part("EngineRestart", engineRestart)
	part("EngineHangs", engineHangs)
	part("L1Hangs", l1.hangs)
}

// TestRealChains has an operator whose chains are as real ones: their block times differ.
func TestRealChains(t *testing.T) {
	admin := config.Admin{ListenAddr: "127.0.0.1", ListenPort: freePort(t), JWT: eth.Bytes32{5}}
	part := share(t, func(c *devnet.Config) {
		c.BlockTimes, c.P2P = map[uint64]uint64{chainB: pace.Seconds(2)}, true
		withAdmin(c, admin)
	}).part
	part("GossipKeyRotation", gossipKeyRotation)
	part("Interop", func(s *scenario) { interop(s, admin) })
	part("Auction", func(s *scenario) {
		s.reconfigure(func(c *config.Config) { c.SharedSequencer.BundleOrder = builder.Auction })
		auction(s)
	})
	part("TokenBridge", tokenBridge)
	part("SecondClients", secondClients)
	part("Restart", func(s *scenario) { restart(s, admin) })
}

// TestOperators has four operators that agree, while one of them lies, goes, is cut off, and at last overrides the others.
func TestOperators(t *testing.T) {
	var net *faultnet.Network
	var told *lies
	part := share(t, func(c *devnet.Config) {
		net, told = proxies(t), &lies{said: map[string]int{}, told: map[common.Hash]string{}}
		c.Operators, c.ConsensusDial, c.OperatorOptions, c.P2P = 4, net.Link, told.options, true
	}).part
	part("Brackets", func(s *scenario) { bracketsToAny(s, s.Operators()[:2]) })
	part("Intents", func(s *scenario) { intentsToAny(s, s.Operators()[:liar]) }) // Audit reads them
	part("Agree", agree)
	part("EndTogether", endTogether)
	part("CommandLine", commandLine)
	part("RoomOfSet", scarceRoom)
	part("LyingLeader", func(s *scenario) { lyingLeader(s, told) })
	part("GoesAndComes", goesAndComes)
	part("CutOff", func(s *scenario) { cutOff(s, net) })
	part("ChainLeavesAndJoins", leavesAndJoins)
	part("Audit", audited)
	part("Certificates", certified)
	part("Override", func(s *scenario) {
		told.retired.Store(true)
		override(s)
	})
}

// TestMembers has four operators with encrypted bundles, which take in two more and follow a registry.
func TestMembers(t *testing.T) {
	var p *plot
	var j *joining
	part := share(t, func(c *devnet.Config) {
		p, j = new(plot), newJoining()
		c.Operators, c.Joiners, c.Encrypted = members, len(j.joined), true
		c.L1Finality, c.Provers, c.NoBatcher = 2, map[int]int{0: prover}, true
		c.OperatorOptions = func(i int, o *service.Options) {
			p.options(i, o)
			j.options(i, o)
		}
	}).part
	part("Encrypted", func(s *scenario) { encrypted(s, p) })
	part("Join", func(s *scenario) { join(s, j) })
}

// TestOldSet has two operators that begin before Karst and Lagoon, at protocol version 2.
func TestOldSet(t *testing.T) {
	var net *faultnet.Network
	old := share(t, func(c *devnet.Config) {
		net = proxies(t)
		net.Set(1, true) // so the upgrades are still ahead, however long the start takes
		c.Operators, c.ConsensusDial, c.NoBatcher = 2, net.Link, true
		c.KarstIn, c.LagoonIn = pace.Of(20*time.Second), pace.Of(35*time.Second)
		c.Protocol, c.Order, c.BundleShare = protocol.V2, engine.FCFS, 30
	})
	old.held = true
	part, begin := old.part, func() { net.Set(1, false) }
	part("Upgrades", func(s *scenario) { upgrades(s, begin) })
	part("OrderingIsAgreed", func(s *scenario) {
		begin()
		s.catchUp()
		orderingIsAgreed(s)
	})
}
