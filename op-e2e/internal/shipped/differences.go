package shipped

import "strings"

// The places.
const (
	DevnetGeth   Place = "a devnet's op-geth"
	EmbeddedGeth Place = "a devnet's embedded op-geth"
	LoneGeth     Place = "the op-geth of tests that crash it"
	DevnetNode   Place = "a devnet's op-node"
	SystemTests  Place = "the system tests, beyond a devnet"
	Chaos        Place = "chaos and soak"
	Benchmarks   Place = "the benchmarks"
	Compose      Place = "compose"
	Units        Place = "the systemd units"
	Examples     Place = "the package's examples"
	Chart        Place = "the Helm chart"
	ByHand       Place = "op-node/README.md"
)

// fixed are the settings that no reason excuses.
var fixed = []string{"Eth.TxPool.NoLocals", "Eth.TxPool.*ournal*", "Eth.Log*History"}

// locations are paths, addresses and ports. They may be others than init's, but must be there where init's are.
var locations = strings.Fields(`
	Node.DataDir Node.JWTSecret Node.*Port Node.*Host Node.AuthAddr Node.P2P.ListenAddr Eth.InteropMessageRPC
	--data-dir --dependency-set --l1 --l1.beacon --*.addr --*.port --*-file --*.jwt-secret --vn.l2 --vn.rollup.*config
	--shared-sequencer.operators --shared-sequencer.gateway --shared-sequencer.consensus.listen
	Config.*Dir Config.*Addr Config.*Port Config.*.Listen Config.*.Gateway`)

// difference excuses settings, as patterns of path.Match between spaces, in some places.
type difference struct {
	settings string
	in       []Place
	reason   string
}

func in(places ...Place) []Place { return places }

var differences = []difference{
	// op-geth
	{"Eth.*Cache", in(DevnetGeth, EmbeddedGeth, LoneGeth, Chaos, Compose), "many clients share one machine's memory"},
	{"Eth.TxPool.GlobalSlots Eth.TxPool.*Queue", in(DevnetGeth, EmbeddedGeth, Benchmarks), "few senders make the whole load, and none of it may be dropped"},
	{"Eth.TxPool.AccountSlots", in(DevnetGeth, EmbeddedGeth), "the whole load may come from one sender"},
	{"Eth.StateScheme", in(DevnetGeth, EmbeddedGeth, ByHand), "it names the scheme that a new directory gets anyway"},
	{"Node.HTTPModules Node.WSModules", in(DevnetGeth, EmbeddedGeth, Compose, Chart), "developers, and the gateway, get traces; WebSocket serves the same as HTTP"},
	{"Node.HTTPModules", in(LoneGeth), "tests rewind it, and look into its database"},
	{"Node.HTTPModules", in(Chaos), "callers who ask for too much try the tracers too"},
	{"Node.HTTPCors Node.WSOrigins", in(DevnetGeth, EmbeddedGeth), "web pages may ask a devnet"},
	{"Node.*VirtualHosts", in(DevnetGeth, EmbeddedGeth, Compose), "the host names under which the client is reached"},
	{"Node.P2P.MaxPeers", in(DevnetGeth, EmbeddedGeth, Compose), "operators join without a restart of the others"},
	{"Node.P2P.StaticNodes Node.P2P.TrustedNodes", in(DevnetGeth, EmbeddedGeth), "init has its peers in a file, which the comparison does not read"},
	{"Node.*Port", in(DevnetGeth, EmbeddedGeth), "it takes free ones"},
	{"Node.JWTSecret Node.Name", in(EmbeddedGeth), "they are given in other ways"},
	{"Node.P2P.NoDial Node.P2P.Bootstrap* Node.P2P.DiscoveryV5 Node.P2P.PrivateKey.* Eth.RollupDisableTxPoolGossip", in(EmbeddedGeth), "other words for no discovery, and for no peers when it is alone"},
	{"Eth.ApplySuperchainUpgrades", in(EmbeddedGeth), "it is for chains of the Superchain Registry"},
	{"Eth.RollupSequencerTxConditionalCostRateLimit", in(EmbeddedGeth), "conditional transactions are off"},
	{"Node.WS*", in(Examples), "an operator's own file may have a WebSocket listener, which --http.ws in the unit would contradict"},

	// op-node
	{"--shared-sequencer.gateway*", in(ByHand, Examples), "a gateway is optional"},
	{"--disable-p2p --shared-sequencer.gossip-key-file --vn.p2p.no-discovery", in(ByHand, Examples), "they have the chains' gossip keys, with which init gossips too"},
	{"--*l1.*poll-interval", in(Examples), "they cannot ask L1 for its block time, and keep upstream's defaults"},
	{"--log.format", in(Chart), "a cluster's collectors parse the logs"},
	{"--shared-sequencer.rpc.stop-delay", in(Chart), "the readiness probe needs up to ten seconds to fail twice"},
	{"--shared-sequencer.status.addr --shared-sequencer.subblocks.addr", in(Chart), "a network policy decides who reaches them"},
	{"--shared-sequencer.consensus.timeout-*", in(Chaos, Compose), "a machine that needs longer blocks also needs longer to propose them"},
	{"--shared-sequencer.chain-grace", in(Chaos), "it grows with the block times on a slow machine"},
	{"--vn.sequencer.l1-confs", in(Chaos), "reorgs of L1 must reach the chains"},
	{"--shared-sequencer.subblocks-per-slot", in(Chaos), "the seed draws it"},
	{"--shared-sequencer.wallets", in(Chaos), "callers who hang up try the wallet RPC too"},
	{"--shared-sequencer.relay.policy", in(Chaos, Benchmarks), "plain transactions send messages, which must be relayed"},
	{"--shared-sequencer.relay.*-gas", in(Benchmarks), "the rate of relays is measured, not their budget"},
	{"--shared-sequencer.relay.budget", in(Benchmarks, Compose), "no load or script has to follow the tips that a spent subsidy asks for"},
	{"--shared-sequencer.refunds", in(Compose), "developers can try every feature"},

	// op-node in a devnet's process, where no flag is read
	{"Config.Host.RawCtx.* Config.Host.DependencySetPath Config.Host.LogConfig.*", in(DevnetNode), "it is given what these would be read for"},
	{"Config.Nodes.L1ChainConfig.* Config.Nodes.Rollup.Genesis.* Config.*.Operators.Set Config.*.Operators.Operators", in(DevnetNode), "it has its own chains and operators"},
	{"Config.*.Password Config.*.EncryptionKey.* Config.*.Peers*", in(DevnetNode), "its keys are public, and it knows its peers"},
	{"Config.Nodes.L2.* Config.SharedSequencer.Engines.*", in(DevnetNode), "embedded engines have no URL"},
	{"Config.Host.RPCConfig.ListenPort Config.Host.MetricsConfig.* Config.*Pprof* Config.Nodes.Metrics.* Config.Nodes.RPC.*", in(DevnetNode), "it takes free ports, and only those that are asked for"},
	{
		"Config.Nodes.AltDA.* Config.Nodes.ConductorRpc* Config.Nodes.L2FollowSource.* Config.Nodes.P2P.DisableP2P Config.Nodes.Driver.SequencerSealingDuration",
		in(DevnetNode), "defaults of parts that are off in both",
	},
	{"Config.*PollInterval Config.Nodes.Driver.SequencerConfDepth", in(DevnetNode), "its L1 has blocks of 2 s, and developers wait for deposits"},
	{"Config.Access.JWT", in(DevnetNode), "developers and tests call admin_* without a token"},
	{"Config.Access.StopDelay", in(DevnetNode), "no load balancer has to notice a stop"},
	{"Config.FaultProofs.NoChallenger", in(DevnetNode), "it has no challenger"},
	{"Config.SharedSequencer.RelayBudget", in(DevnetNode), "its ether is free"},
	{"Config.*.Refunds Config.*.SyncChains Config.SharedSequencer.Followers Config.SharedSequencer.Wallets", in(DevnetNode), "developers can try every feature"},
	{"Config.Devnet.Dir Config.Devnet.LeanGenesis Config.Devnet.NoProposer Config.Devnet.L1Poll", in(SystemTests), "they save the processor work that few tests look at"},
	{"Config.*.TimeoutPropose", in(SystemTests), "several devnets share two cores, and a leader may have to wait for one"},
	{"Config.Devnet.L?BlockTime Config.*.TimeoutVote Config.*.ChainGrace Config.*Lead", in(SystemTests), "they grow with TEST_PACE"},
}
