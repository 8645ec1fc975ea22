// Package flags names the command-line flags of op-node: upstream's op-supernode
// flags, its per-chain vn.* flags, and the shared sequencer's own.
package flags

import (
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	opservice "github.com/ethereum-optimism/optimism/op-service"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"
	_ "github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop" // registers interop.*, also for check-config and init

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input/numberflag"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequencer"
)

// EnvVarPrefix starts the environment variables of the shared sequencer's flags.
// Upstream's flags keep upstream's prefix, OP_SUPERNODE.
const EnvVarPrefix = "OP_NODE"

// Category groups the shared sequencer's flags in the help text.
const Category = "SHARED SEQUENCER"

func env(name string) []string {
	return opservice.PrefixEnvVar(EnvVarPrefix, "SHARED_SEQUENCER_"+name)
}

var (
	Enabled = &cli.BoolFlag{
		Name:     "shared-sequencer.enabled",
		Usage:    "Sequence the chains together. Without it op-node is upstream's op-supernode.",
		EnvVars:  env("ENABLED"),
		Category: Category,
	}
	Chains = &cli.StringSliceFlag{
		Name:        "shared-sequencer.chains",
		Usage:       "IDs of the chains that are sequenced together. Their vn.<chainID>.sequencer.enabled is on by default. Others of --chains run as their vn.<chainID>.* flags say.",
		EnvVars:     env("CHAINS"),
		DefaultText: "all of --chains",
		Category:    Category,
	}
	DataDir = &cli.PathFlag{
		Name:        "shared-sequencer.data-dir",
		Usage:       "Directory of the operator's keys, ledger, votes, bundles and message history.",
		EnvVars:     env("DATA_DIR"),
		DefaultText: "shared-sequencer in --data-dir",
		Category:    Category,
	}
	RPCAddr = &cli.StringFlag{
		Name:     "shared-sequencer.rpc.addr",
		Usage:    "Address of the sharedseq RPC, for users and this operator's op-geths.",
		EnvVars:  env("RPC_ADDR"),
		Value:    "127.0.0.1",
		Category: Category,
	}
	RPCPort = &cli.IntFlag{
		Name:     "shared-sequencer.rpc.port",
		Usage:    "Port of the sharedseq RPC.",
		EnvVars:  env("RPC_PORT"),
		Value:    8570,
		Category: Category,
	}
	AdminAddr = &cli.StringFlag{
		Name:     "shared-sequencer.admin.addr",
		Usage:    "Address of the admin RPC, which sets the failsafe. Off without one.",
		EnvVars:  env("ADMIN_ADDR"),
		Category: Category,
	}
	AdminPort = &cli.IntFlag{
		Name:     "shared-sequencer.admin.port",
		Usage:    "Port of the admin RPC.",
		EnvVars:  env("ADMIN_PORT"),
		Value:    8571,
		Category: Category,
	}
	AdminJWT = &cli.PathFlag{
		Name:      "shared-sequencer.admin.jwt-secret",
		Usage:     "File with the JWT secret (32 bytes in hex) of the admin RPC. Needed with an address.",
		EnvVars:   env("ADMIN_JWT_SECRET"),
		TakesFile: true,
		Category:  Category,
	}
	StatusAddr = &cli.StringFlag{
		Name:     "shared-sequencer.status.addr",
		Usage:    "Address of the status page, which only reads. Off without one.",
		EnvVars:  env("STATUS_ADDR"),
		Category: Category,
	}
	StatusPort = &cli.IntFlag{
		Name:     "shared-sequencer.status.port",
		Usage:    "Port of the status page.",
		EnvVars:  env("STATUS_PORT"),
		Value:    8572,
		Category: Category,
	}
	SubblocksAddr = &cli.StringFlag{
		Name:     "shared-sequencer.subblocks.addr",
		Usage:    "Address of the Subblocks (formerly Flashblocks) streams: WebSocket, path /<chain ID>. Off without one.",
		EnvVars:  env("SUBBLOCKS_ADDR"),
		Category: Category,
	}
	SubblocksPort = &cli.IntFlag{
		Name:     "shared-sequencer.subblocks.port",
		Usage:    "Port of the Subblocks streams.",
		EnvVars:  env("SUBBLOCKS_PORT"),
		Value:    8573,
		Category: Category,
	}
	RPCRate = &cli.Float64Flag{
		Name:     "shared-sequencer.rpc.rate-limit",
		Usage:    "Requests a second of one IP address to the sharedseq RPC. Sending a bundle and subscribing count 5, simulating 20. Loopback has no limit. 0 is no limit: use it behind a proxy, whose address all users share, and limit them there.",
		EnvVars:  env("RPC_RATE_LIMIT"),
		Value:    100,
		Category: Category,
	}
	Gateway = &cli.StringSliceFlag{
		Name:     "shared-sequencer.gateway",
		Usage:    "Public RPC of a chain's execution client, as <chainID>=<URL>, with HTTP and for subscriptions WebSocket at one address. The sharedseq RPC then serves the chain's gateway at /eth/<chainID>, where ordinary transactions can call other chains. Off without one.",
		EnvVars:  env("GATEWAY"),
		Category: Category,
	}
	Wallets = &cli.StringSliceFlag{
		Name:     "shared-sequencer.wallets",
		Usage:    "Public RPC of a chain, as <chainID>=<http URL>, with eth_simulateV1. Browser wallets can then make bundles: the sharedseq RPC has an address for them, which reads from there. Off without one.",
		EnvVars:  env("WALLETS"),
		Category: Category,
	}
	Engines = &cli.StringSliceFlag{
		Name:        "shared-sequencer.engines",
		Usage:       "A chain's op-geth for sessions, as <chainID>=<URL> of its authenticated RPC.",
		EnvVars:     env("ENGINES"),
		DefaultText: "each chain's vn.<chainID>.l2",
		Category:    Category,
	}
	EngineJWTs = &cli.StringSliceFlag{
		Name:        "shared-sequencer.engines.jwt-secret",
		Usage:       "File with the JWT secret of a chain's op-geth, as <chainID>=<path>.",
		EnvVars:     env("ENGINES_JWT_SECRET"),
		DefaultText: "each chain's vn.<chainID>.l2.jwt-secret",
		Category:    Category,
	}
	EnginesPublic = &cli.StringSliceFlag{
		Name:     "shared-sequencer.engines.public",
		Usage:    "Public RPC of a chain's execution client, as <chainID>=<URL>, if that is not this project's op-geth. op-node then builds the blocks itself, over the client's state. WebSocket costs less than HTTP.",
		EnvVars:  env("ENGINES_PUBLIC"),
		Category: Category,
	}
	SecondEngines = &cli.StringSliceFlag{
		Name:     "shared-sequencer.engines.second",
		Usage:    "Another execution client that judges each block of a chain before this operator votes for it, as <chainID>=<URL> of its authenticated RPC. Any client of the chain will do, best of another implementation.",
		EnvVars:  env("ENGINES_SECOND"),
		Category: Category,
	}
	SecondEngineJWTs = &cli.StringSliceFlag{
		Name:        "shared-sequencer.engines.second-jwt-secret",
		Usage:       "File with the JWT secret of a chain's second client, as <chainID>=<path>.",
		EnvVars:     env("ENGINES_SECOND_JWT_SECRET"),
		DefaultText: "that of the chain's op-geth",
		Category:    Category,
	}
	SecondClient = &cli.StringFlag{
		Name:     "shared-sequencer.second-client",
		Usage:    "What second clients may hold back: warn (nothing; a difference is logged and counted) or require (this operator's vote for a block that its second client calls invalid, or has not judged).",
		EnvVars:  env("SECOND_CLIENT"),
		Value:    string(second.Warn),
		Category: Category,
	}
	Registry = &cli.PathFlag{
		Name:        "shared-sequencer.registry",
		Usage:       "Checkout of ethereum-optimism/superchain-registry, read at the start. It gives the rollup configs of vn.<chainID>.network, and dependency sets. The same at every operator. Also used if the shared sequencer is not enabled.",
		EnvVars:     env("REGISTRY"),
		DefaultText: "the registry of this release",
		Category:    Category,
	}
	LagoonBundle = &cli.PathFlag{
		Name:        "shared-sequencer.lagoon-bundle",
		Usage:       "File with the transactions of Lagoon's first block: op-core/nuts/bundles/lagoon_nut_bundle.json of the op-node version that the chain's other nodes run. The same at every operator. Also used if the shared sequencer is not enabled.",
		EnvVars:     env("LAGOON_BUNDLE"),
		DefaultText: "the file of op-node v1.19.6",
		Category:    Category,
	}
	GossipKeyFile = &cli.StringSliceFlag{
		Name:     "shared-sequencer.gossip-key-file",
		Usage:    "File with the key that signs a chain's gossiped blocks, as <chainID>=<path>: the unsafeBlockSigner of its SystemConfig on L1. In hex, or protected by the operator's password. Replaces vn.<chainID>.p2p.sequencer.key, which all users of the machine can read. The file may name a remote signer instead.",
		EnvVars:  env("GOSSIP_KEY_FILE"),
		Category: Category,
	}
	RelayerKey = &cli.StringFlag{
		Name:     "shared-sequencer.relayer-key",
		Usage:    "Private key in hex of the account that pays relays. Prefer a file. Without a key, bundles with relay steps are refused.",
		EnvVars:  env("RELAYER_KEY"),
		Category: Category,
	}
	RelayerKeyFile = &cli.PathFlag{
		Name:      "shared-sequencer.relayer-key-file",
		Usage:     "File with the relayer's private key in hex. The file may name a remote signer instead.",
		EnvVars:   env("RELAYER_KEY_FILE"),
		TakesFile: true,
		Category:  Category,
	}
	RelayPolicy = &cli.StringFlag{
		Name:     "shared-sequencer.relay.policy",
		Usage:    "Which L2ToL2CrossDomainMessenger messages this operator relays when it leads, and at its cost: off; bundles (relay steps of bundles); allow-list (also messages of plain transactions, from or to the accounts of relay.allow); all. The last two relay a message in the slot that sends it if they can, and else later, until it expires.",
		EnvVars:  env("RELAY_POLICY"),
		Value:    string(relay.DefaultPolicy().Mode),
		Category: Category,
	}
	SameSlotMessages = &cli.BoolFlag{
		Name:     "shared-sequencer.same-slot-messages",
		Usage:    "Execute messages in the slot that sends them, when this operator leads. Set it to false at every operator if any node of the dependency set uses upstream's op-interop-filter, which enters failsafe on such a message. Bundles that relay their own messages then fail, and so do encrypted bundles that execute any.",
		EnvVars:  env("SAME_SLOT_MESSAGES"),
		Value:    true,
		Category: Category,
	}
	MaxBatchDelay = &cli.Float64Flag{
		Name:     "shared-sequencer.max-batch-delay",
		Usage:    "Share of the sequencing window after which a chain's batches are overdue. This operator then leads with no cross-chain bundle on that chain, and executes none of its messages that are not on L1. It must exceed the longest interval between any chain's batches. 0: no limit.",
		EnvVars:  env("MAX_BATCH_DELAY"),
		Value:    0.25,
		Category: Category,
	}
	ExternalMessages = &cli.StringFlag{
		Name:     "shared-sequencer.external-messages",
		Usage:    "Safety level from which to execute messages of the dependency set's chains that others sequence: unsafe, safe (cross-safe), finalized, or off. A reorg that removes an executed message also replaces the block that executed it. Set the same level at every operator. Needs protocol version 2.",
		EnvVars:  env("EXTERNAL_MESSAGES"),
		Value:    "off",
		Category: Category,
	}
	RelayAllow = &cli.StringSliceFlag{
		Name:     "shared-sequencer.relay.allow",
		Usage:    "Senders and targets of the policy allow-list.",
		EnvVars:  env("RELAY_ALLOW"),
		Category: Category,
	}
	RelayGas = &cli.Uint64Flag{
		Name:     "shared-sequencer.relay.message-gas",
		Usage:    "Gas limit of one relayed message.",
		EnvVars:  env("RELAY_MESSAGE_GAS"),
		Value:    relay.DefaultConfig().Gas,
		Category: Category,
	}
	RelaySlotGas = &cli.Uint64Flag{
		Name:     "shared-sequencer.relay.slot-gas",
		Usage:    "Gas limit of relays in a slot, on all chains together. What a bundle's priority fees pay for does not count.",
		EnvVars:  env("RELAY_SLOT_GAS"),
		Value:    relay.DefaultPolicy().SlotGas,
		Category: Category,
	}
	RelaySenderGas = &cli.Uint64Flag{
		Name:     "shared-sequencer.relay.sender-gas",
		Usage:    "Gas limit of the relays of one sender's messages in a slot.",
		EnvVars:  env("RELAY_SENDER_GAS"),
		Value:    relay.DefaultPolicy().SenderGas,
		Category: Category,
	}
	ChainGrace = &cli.DurationFlag{
		Name:     "shared-sequencer.chain-grace",
		Usage:    "How long the other chains wait for one that is not ready, before they go on without it.",
		EnvVars:  env("CHAIN_GRACE"),
		Value:    sequencer.DefaultConfig().Grace,
		Category: Category,
	}
	FillLead = &cli.DurationFlag{
		Name:     "shared-sequencer.fill-lead",
		Usage:    "How long before a slot's timestamp its blocks are filled from the transaction pools. If fills take longer, they begin earlier: at most half the time between two subblocks before the seal.",
		EnvVars:  env("FILL_LEAD"),
		Value:    sequencer.DefaultConfig().FillLead,
		Category: Category,
	}
	SealLead = &cli.DurationFlag{
		Name:     "shared-sequencer.seal-lead",
		Usage:    "How long before a slot's timestamp its blocks are sealed.",
		EnvVars:  env("SEAL_LEAD"),
		Value:    sequencer.DefaultConfig().SealLead,
		Category: Category,
	}
	Order = &cli.StringFlag{
		Name:     "shared-sequencer.order",
		Usage:    "In which order this operator takes plain transactions when it leads: priority (highest effective tip first, as upstream) or fcfs (by arrival at its op-geth, ties by hash). In a set, the set's parameter applies from protocol version 3 on.",
		EnvVars:  env("ORDER"),
		Value:    string(sequencer.DefaultConfig().Order),
		Category: Category,
	}
	BundleOrder = &cli.StringFlag{
		Name:     "shared-sequencer.bundles.order",
		Usage:    "Which of several bundles that cannot all run wins when this operator leads: the first that came (arrival), or the one that pays the sequencer most, by priority fees and by what it sends to the blocks' fee recipients (auction). In an auction, bundles run shortly before the fills and not as they come, and each is run twice. In a set, the set's parameter applies from protocol version 3 on.",
		EnvVars:  env("BUNDLES_ORDER"),
		Value:    string(builder.Arrival),
		Category: Category,
	}
	BundleShare = &cli.Uint64Flag{
		Name:     "shared-sequencer.bundles.share",
		Usage:    "Percentage of a block, 1 to 100, in which bundles, envelopes, intents and relays go before plain transactions when this operator leads. In a set, the set's parameter applies from protocol version 3 on.",
		EnvVars:  env("BUNDLES_SHARE"),
		Value:    protocol.DefaultBundleShare,
		Category: Category,
	}
	BundleFollowers = &cli.BoolFlag{
		Name:     "shared-sequencer.bundles.followers",
		Usage:    "Take bundles that follow a transaction by its hash. An operator alone always does. A set at protocol version 1 needs it at more than two thirds of the power, and no operator on a release without it. From version 2 on, the set's parameter applies.",
		EnvVars:  env("BUNDLES_FOLLOWERS"),
		Category: Category,
	}
	BundleEncrypted = &cli.BoolFlag{
		Name:     "shared-sequencer.bundles.encrypted",
		Usage:    "Take encrypted bundles, which get their place before any operator can read them. A set at protocol version 1 starts them when all its operators have this flag; releases without it can then neither follow the set nor read its ledger. From version 2 on, the set's parameter applies.",
		EnvVars:  env("BUNDLES_ENCRYPTED"),
		Category: Category,
	}
	SyncChains = &cli.StringFlag{
		Name:     "shared-sequencer.sync-chains",
		Usage:    "Chains whose contracts may call each other synchronously, as 901,902. If one of them loses blocks, so do those that it has called or that have called it. It needs protocol version 2 and a relayer key. In a set, the set's parameter applies.",
		EnvVars:  env("SYNC_CHAINS"),
		Category: Category,
	}
	Refunds = &cli.StringFlag{
		Name:     "shared-sequencer.refunds",
		Usage:    "Which transactions get gas back, from Lagoon on: none (off), or the public transaction that a bundle follows, out of the bundle's priority fees (backrun-rebate). In a set at protocol version 1, all operators need the same value. From version 2 on, the set's parameter applies.",
		EnvVars:  env("REFUNDS"),
		Value:    refund.NameOff,
		Category: Category,
	}
	Arrivals = &cli.PathFlag{
		Name:     "shared-sequencer.arrivals",
		Usage:    "File that records when each bundle arrived, for op-shared-sequencer audit. At 64 MiB it is renamed to <file>.1.",
		EnvVars:  env("ARRIVALS"),
		Category: Category,
	}
	LeaveSet = &cli.BoolFlag{
		Name:     "shared-sequencer.leave-set",
		Usage:    "Allow the rotation solo to start on the data of a set. Needed once, after all other operators have stopped for good: otherwise this operator forks the chains.",
		EnvVars:  env("LEAVE_SET"),
		Category: Category,
	}
	SoloVersion = &cli.Uint64Flag{
		Name:     "shared-sequencer.protocol-version",
		Usage:    "Protocol version of an operator that sequences alone. Needed once: without it the operator stays at the version of its ledger, and a new one starts at the newest. Earlier releases cannot read the slots of a later version.",
		EnvVars:  env("PROTOCOL_VERSION"),
		Category: Category,
	}
	Rotation = &cli.StringFlag{
		Name:     "shared-sequencer.rotation",
		Usage:    "solo (this operator alone) or cometbft (operators take turns and agree on every subblock).",
		EnvVars:  env("ROTATION"),
		Value:    "solo",
		Category: Category,
	}
	Operators = &cli.PathFlag{
		Name:      "shared-sequencer.operators",
		Usage:     "Genesis file of the set of operators, made by op-shared-sequencer genesis. The same at every operator. Needed with rotation cometbft.",
		EnvVars:   env("OPERATORS"),
		TakesFile: true,
		Category:  Category,
	}
	OperatorKey = &cli.StringFlag{
		Name:     "shared-sequencer.operator-key",
		Usage:    "Private key in hex that signs subblocks. Prefer a file. Without a key this node checks subblocks and never leads.",
		EnvVars:  env("OPERATOR_KEY"),
		Category: Category,
	}
	OperatorKeyFile = &cli.PathFlag{
		Name:      "shared-sequencer.operator-key-file",
		Usage:     "File with the operator's private key: hex, or protected by a password. The file may name a remote signer instead.",
		EnvVars:   env("OPERATOR_KEY_FILE"),
		TakesFile: true,
		Category:  Category,
	}
	ProverKeyFile = &cli.PathFlag{
		Name:      "shared-sequencer.prover-key-file",
		Usage:     "File with the key of an L1 account with some ETH: hex, or protected by the operator's password. With it, this node submits evidence against other operators to the set's registry, and the account gets the reward. The file may name a remote signer instead.",
		EnvVars:   env("PROVER_KEY_FILE"),
		TakesFile: true,
		Category:  Category,
	}
	EncryptionKeyFile = &cli.PathFlag{
		Name:      "shared-sequencer.encryption-key-file",
		Usage:     "File with a private key that protects this operator's parts of the key for encrypted bundles: hex, or protected by the operator's password. Without it the operator key does.",
		EnvVars:   env("ENCRYPTION_KEY_FILE"),
		TakesFile: true,
		Category:  Category,
	}
	OperatorPasswordFile = &cli.PathFlag{
		Name:      "shared-sequencer.operator-password-file",
		Usage:     "File whose first line is the password of operator key and consensus key.",
		EnvVars:   env("OPERATOR_PASSWORD_FILE"),
		TakesFile: true,
		Category:  Category,
	}
	Follower = &cli.BoolFlag{
		Name:     "shared-sequencer.follower",
		Usage:    "Be a chain owner's follower, and no operator: sign the set's agreed blocks with the chain's gossip key, serve its op-batcher, and pass that one's throttling on to the operators.",
		EnvVars:  env("FOLLOWER"),
		Category: Category,
	}
	ConsensusListen = &cli.StringFlag{
		Name:     "shared-sequencer.consensus.listen",
		Usage:    "Address of the agreement between operators.",
		EnvVars:  env("CONSENSUS_LISTEN"),
		Value:    "127.0.0.1:26656",
		Category: Category,
	}
	ConsensusPeers = &cli.StringSliceFlag{
		Name:     "shared-sequencer.consensus.peers",
		Usage:    "The other operators, as <node ID>@<host>:<port>, and the followers of chains' owners, as follower:<node ID>. An operator puts sentry: before its sentries, which list it as private:<node ID>. Only they can connect. op-shared-sequencer keys show prints a node ID.",
		EnvVars:  env("CONSENSUS_PEERS"),
		Category: Category,
	}
	ConsensusPeersFile = &cli.PathFlag{
		Name:     "shared-sequencer.consensus.peers-file",
		Usage:    "File with peers in addition to consensus.peers, one on each line. Changes apply within seconds, without a restart.",
		EnvVars:  env("CONSENSUS_PEERS_FILE"),
		Category: Category,
	}
	TimeoutPropose = &cli.DurationFlag{
		Name:     "shared-sequencer.consensus.timeout-propose",
		Usage:    "How long operators wait for a leader's subblock that is due, before the next leader's turn. The same at every operator.",
		EnvVars:  env("CONSENSUS_TIMEOUT_PROPOSE"),
		Value:    250 * time.Millisecond,
		Category: Category,
	}
	TimeoutVote = &cli.DurationFlag{
		Name:     "shared-sequencer.consensus.timeout-vote",
		Usage:    "How long operators wait for missing votes when two thirds have voted and do not agree. The same at every operator.",
		EnvVars:  env("CONSENSUS_TIMEOUT_VOTE"),
		Value:    50 * time.Millisecond,
		Category: Category,
	}
	Subblocks = &cli.IntFlag{
		Name:     "shared-sequencer.subblocks-per-slot",
		Usage:    "In how many parts operators agree on a slot. With more parts, transactions are confirmed sooner, and a dead leader delays less. Each part costs a round of votes: about three times the one-way delay between operators, plus 30 ms. Use 1 if operators are on different continents, up to 5 if they are near each other. In a set at protocol version 1, all operators need the same value. From version 2 on, the set's parameter applies.",
		EnvVars:  env("SUBBLOCKS_PER_SLOT"),
		Value:    1,
		Category: Category,
	}
	TracingEndpoint = &cli.StringFlag{
		Name:     "shared-sequencer.tracing.endpoint",
		Usage:    "URL of an OpenTelemetry collector (OTLP over HTTP) that receives a trace of each slot. Off without one. Put a URL with credentials into the environment variable.",
		EnvVars:  env("TRACING_ENDPOINT"),
		Category: Category,
	}
	TracingSampleRatio = &cli.Float64Flag{
		Name:     "shared-sequencer.tracing.sample-ratio",
		Usage:    "Share of the slots that are traced, 0 to 1. Operators with the same ratio trace the same slots.",
		EnvVars:  env("TRACING_SAMPLE_RATIO"),
		Value:    1,
		Category: Category,
	}
	BundleMaxItems = &cli.IntFlag{
		Name:     "shared-sequencer.bundles.max-items",
		Usage:    "Transactions and relay steps of a bundle.",
		EnvVars:  env("BUNDLES_MAX_ITEMS"),
		Value:    bundlepool.DefaultConfig().MaxItems,
		Category: Category,
	}
	BundleMaxBytes = &cli.IntFlag{
		Name:     "shared-sequencer.bundles.max-bytes",
		Usage:    "Bytes of an encoded bundle.",
		EnvVars:  env("BUNDLES_MAX_BYTES"),
		Value:    bundlepool.DefaultConfig().MaxBundleBytes,
		Category: Category,
	}
	BundleMaxPending = &cli.IntFlag{
		Name:     "shared-sequencer.bundles.max-pending",
		Usage:    "Bundles that may wait for a slot.",
		EnvVars:  env("BUNDLES_MAX_PENDING"),
		Value:    bundlepool.DefaultConfig().MaxBundles,
		Category: Category,
	}
	BundleMaxPerSender = &cli.IntFlag{
		Name:     "shared-sequencer.bundles.max-per-sender",
		Usage:    "Waiting bundles of one account. A bundle counts for the accounts that signed something new for it: a transaction that was neither public nor in another bundle, or the replacement ID.",
		EnvVars:  env("BUNDLES_MAX_PER_SENDER"),
		Value:    bundlepool.DefaultConfig().MaxPerSender,
		Category: Category,
	}
)

// SharedSequencer are the flags of the shared sequencer.
var SharedSequencer = []cli.Flag{
	Enabled, Chains, DataDir, RPCAddr, RPCPort, RPCRate, AdminAddr, AdminPort, AdminJWT, StatusAddr, StatusPort, SubblocksAddr, SubblocksPort, Gateway, Wallets, Engines, EngineJWTs, EnginesPublic, SecondEngines, SecondEngineJWTs, SecondClient, Registry, LagoonBundle, GossipKeyFile, RelayerKey, RelayerKeyFile,
	SameSlotMessages, MaxBatchDelay, ExternalMessages, RelayPolicy, RelayAllow, RelayGas, RelaySlotGas, RelaySenderGas,
	ChainGrace, FillLead, SealLead, Subblocks, Order, Refunds, SyncChains, Arrivals,
	Rotation, LeaveSet, SoloVersion, Operators, OperatorKey, OperatorKeyFile, OperatorPasswordFile, ProverKeyFile, EncryptionKeyFile, Follower, ConsensusListen, ConsensusPeers, ConsensusPeersFile, TimeoutPropose, TimeoutVote,
	BundleOrder, BundleShare, BundleFollowers, BundleEncrypted, BundleMaxItems, BundleMaxBytes, BundleMaxPending, BundleMaxPerSender,
	TracingEndpoint, TracingSampleRatio,
	RollupJWT, BatcherAddr, BatcherPort, TLSCert, TLSKey,
}

// listens are upstream's addresses of what administers and tells. Upstream opens them to all machines;
// here nothing of that kind is open without being asked for.
var listens = regexp.MustCompile(`^(rpc|metrics|(vn\.\w+\.)?pprof)\.addr$`)

const loopback = "127.0.0.1"

// All are op-node's flags for the given chains: upstream's, then the shared sequencer's.
func All(chains []uint64) []cli.Flag {
	all := append(snflags.FullDynamicFlags(chains), SharedSequencer...)
	for i, f := range all {
		// A copy: parsing keeps in a flag whether it was set, and these are globals.
		c := reflect.New(reflect.TypeOf(f).Elem())
		c.Elem().Set(reflect.ValueOf(f).Elem())
		// The CLI library answers a missing required flag with the whole help text,
		// a thousand lines here. snflags.CheckRequired says it in one.
		if r := c.Elem().FieldByName("Required"); r.IsValid() {
			r.SetBool(false)
		}
		all[i] = c.Interface().(cli.Flag)
		if s, ok := all[i].(*cli.StringFlag); ok && listens.MatchString(s.Name) {
			s.Value = loopback
		} else if f == snflags.L1NodeAddr || f == snflags.L1BeaconAddr {
			s.Usage += ". Takes several URLs, separated by commas, and fails over in their order"
		}
	}
	return numberflag.Wrap(all)
}

// UnknownEnv names the variables of an environment that look like the shared
// sequencer's and are not. Their values may be secret.
func UnknownEnv(environ []string) []string {
	known := map[string]bool{}
	for _, f := range SharedSequencer {
		for _, name := range f.(interface{ GetEnvVars() []string }).GetEnvVars() {
			known[name] = true
		}
	}
	var out []string
	for _, e := range environ {
		if name, _, _ := strings.Cut(e, "="); strings.HasPrefix(name, env("")[0]) && !known[name] {
			out = append(out, name)
		}
	}
	return out
}
