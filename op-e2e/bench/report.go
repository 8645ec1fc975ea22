package bench

import (
	"slices"
	"time"
)

// Report is what a run measured: build/reports/bench.json, of which docs/benchmarks.md is made.
// A part that was not run is left out.
type Report struct {
	When     time.Time `json:"when"`
	Command  string    `json:"command"`
	Quick    bool      `json:"quick"`
	Minutes  float64   `json:"minutes"` // the whole run
	Machine  Machine   `json:"machine"`
	Versions Versions  `json:"versions"`

	// Failed has the error of each measurement that did not end.
	Failed map[string]string `json:"failed,omitempty"`
	// Client is the unpatched execution client, by its name in those of systems.
	Client string `json:"client,omitempty"`
	// Figures and Ramps are by system, as SystemName names it.
	Figures map[string]map[Figure]Values `json:"figures,omitempty"`
	Ramps   map[string][]Step            `json:"ramps,omitempty"`
	Latency []Latency                    `json:"latency,omitempty"`
	// Gas is that of BenchmarkExchange, by the names of its cases.
	Gas       map[string]float64 `json:"gas,omitempty"`
	Scale     []Scale            `json:"scale,omitempty"`
	Operators []Operators        `json:"operators,omitempty"`
	Follower  []Follower         `json:"follower,omitempty"`
	CatchUp   *CatchUp           `json:"catchUp,omitempty"`

	// Only reports of earlier releases have these.
	Mixed      []Mixed      `json:"mixed,omitempty"`
	OnClient   *OnClient    `json:"onClient,omitempty"`
	Saturation []Saturation `json:"saturation,omitempty"`
	Overhead   *Overhead    `json:"overhead,omitempty"`
	CrossChain *CrossChain  `json:"crossChain,omitempty"`
	BigSlot    *BigSlot     `json:"bigSlot,omitempty"`
}

// Names of sequencers and of execution clients. An earlier release goes by its own name, and OurGeth is then its op-geth.
const (
	Stock = "stock"
	Ours  = "ours"

	OurGeth   = "our op-geth"
	StockGeth = "stock op-geth"
	Reth      = "op-reth"
)

// SystemName names a sequencer on an execution client.
func SystemName(sequencer, client string) string { return sequencer + " on " + client }

// Figure is something that is measured of a system. Rates are of all its chains, and CPU is of op-nodes and clients.
type Figure string

const (
	// The real workload, at the highest rate that was sustained.
	MixedRate      Figure = "mixedPerSecond"
	MixedGas       Figure = "mixedMgasPerSecond"
	MixedGasPerCPU Figure = "mixedMgasPerCPUSecond"
	MixedFull      Figure = "mixedFullPercent" // of the fullest step, sustained or not

	// Transactions a second through the gateway, of chains that have opted in to remote calls. Stock gets the plain loads at its clients.
	GatewayRate     Figure = "gatewayPerSecond"   // the real workload
	RemoteMixRate   Figure = "remoteMixPerSecond" // with a twentieth of remote swaps
	LocalWriteRate  Figure = "localWritesPerSecond"
	RemoteWriteRate Figure = "remoteWritesPerSecond"
	EstimatedRate   Figure = "estimatedPerSecond" // the real workload, each after eth_estimateGas
	GatewayCPU      Figure = "gatewayCPUMsPerTransaction"
	CallRate        Figure = "callsPerSecond" // of eth_call, on one chain
	// The same loads at our clients, past the gateway.
	DirectRate     Figure = "directPerSecond"
	DirectCPU      Figure = "directCPUMsPerTransaction"
	DirectCallRate Figure = "directCallsPerSecond"

	// One chain under a backlog of the real workload, on one core for each operator. BacklogName has the systems.
	BacklogGas    Figure = "backlogMgasPerSecond"
	BacklogRate   Figure = "backlogPerSecond"
	BacklogSpread Figure = "backlogSpread" // the ninth decile of the blocks' gas, over the first
	BacklogLost   Figure = "backlogLostRounds"
	BacklogRamp   Figure = "backlogSlotsUntilFull"
	BacklogFull   Figure = "backlogFullPercent"

	// More transfers than the chains take.
	TransferRate      Figure = "transfersPerSecond"
	TransferGasPerCPU Figure = "transfersMgasPerCPUSecond"
	TransferFull      Figure = "transfersFullPercent"
	TransferSeal      Figure = "transfersSealMsPerTransfer" // the time to seal a block, over its transfers

	// Ten transfers a block, and none.
	LightCPU    Figure = "lightCPUMsPerBlock"
	LightP50    Figure = "lightLatencyP50"
	LightP99    Figure = "lightLatencyP99"
	LightSeal   Figure = "lightSealMs"
	LightMemory Figure = "lightMemoryMB"
	EmptyCPU    Figure = "emptyCPUMsPerBlock"

	MessageP50   Figure = "messageLatencyP50"
	MessageSlots Figure = "messageSlotsP50" // from the block that sends it to the one that executes it

	BundleRate Figure = "bundlesPerSecond"
	BundleCPU  Figure = "bundleCPUMs"
)

// figures are the result of one measurement.
type figures map[Figure]float64

// add notes a round of a system.
func (r *Report) add(system string, got figures) {
	if r.Figures[system] == nil {
		r.Figures[system] = map[Figure]Values{}
	}
	for f, v := range got {
		got[f] = sig(v)
		r.Figures[system][f] = append(r.Figures[system][f], got[f])
	}
}

// Step is the real workload at one rate.
type Step struct {
	Offered   float64 `json:"offeredPerSecond"`
	Included  float64 `json:"includedPerSecond"`
	Missed    int     `json:"blocksMissed"`
	Full      float64 `json:"fullPercent"`
	Gas       float64 `json:"mgasPerSecond"`
	GasPerCPU float64 `json:"mgasPerCPUSecond"`
}

// Machine is what all of it ran on, load generator and L1 too.
type Machine struct {
	CPU      string  `json:"cpu"`
	CPUs     int     `json:"cpus"`
	MemoryGB float64 `json:"memoryGB"`
	Kernel   string  `json:"kernel"`
	Go       string  `json:"go"`
	// Load is the system's load average of the last minute when the run began: figures of a
	// machine that had other work are not those of the software.
	Load float64 `json:"load"`
}

// Versions are those of what was measured.
type Versions struct {
	Commit   string `json:"commit"` // ours; empty if it is not known
	Optimism string `json:"optimism"`
	OpGeth   string `json:"opGeth"`
	OpReth   string `json:"opReth,omitempty"` // empty: the unpatched client is stock's op-geth
	CometBFT string `json:"cometbft"`

	OpRethBuild string `json:"opRethBuild,omitempty"` // how it was compiled
	Previous    string `json:"previous,omitempty"`    // the earlier release
}

// Values are the results of several rounds, in their order.
type Values []float64

// Median is the middle one, or the mean of the two in the middle; 0 of none.
func (v Values) Median() float64 {
	if len(v) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(v))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// Latency is the milliseconds from sending to one of four operators until it tells of the agreement.
type Latency struct {
	Engines        string  `json:"engines"`
	Bundles        int     `json:"bundles"`
	BundleP50      float64 `json:"bundleP50"`
	BundleP99      float64 `json:"bundleP99"`
	CallP50        float64 `json:"callP50"`
	TransactionP50 float64 `json:"transactionP50"`
	TransactionP99 float64 `json:"transactionP99"`

	Distance  string  `json:"distance"`
	CallP99   float64 `json:"callP99"`       // of intents, as CallP50 is
	RemoteP50 float64 `json:"remoteCallP50"` // of ordinary transactions that call another chain
	RemoteP99 float64 `json:"remoteCallP99"`
}

// Scale is a devnet of so many chains, with its L1, batchers and load.
type Scale struct {
	Sequencer string     `json:"sequencer"`
	SafeAge   [2]float64 `json:"safeAge"` // of the oldest safe head before and after, in seconds

	Chains  int     `json:"chains"`
	Busy    int     `json:"busy"`         // chains with traffic
	Rate    int     `json:"ratePerChain"` // transfers a second on those
	Seconds int     `json:"seconds"`
	Slots   int     `json:"slots"`
	Missed  int     `json:"slotsMissed"` // blocks of all chains that were over a block time late
	Late    float64 `json:"behindP99"`   // ms from a slot's timestamp to its blocks being heads
	// CPU is milliseconds of processor time for a slot, CPUPerChain that for one chain's block, Memory
	// resident MB.
	CPU         float64            `json:"cpuMsPerSlot"`
	CPUPerChain float64            `json:"cpuMsPerChainSlot"`
	Memory      float64            `json:"memoryMB"`
	Stages      map[string]float64 `json:"stages"` // mean ms for a slot, by stage
}

// Operators is a set of so many operators that agree on subblocks of one size over links of one delay.
type Operators struct {
	Operators   int     `json:"operators"`
	Bytes       int     `json:"bytes"`
	OneWayDelay float64 `json:"oneWayDelay"` // ms
	Heights     int     `json:"heights"`
	P50         float64 `json:"commitP50"` // ms from Propose to the commit of more than two thirds
	P99         float64 `json:"commitP99"`
	// Sent is bytes that an operator sends for a subblock, by mean over all, SentMax of the one that sends most.
	Sent    float64 `json:"sentBytes"`
	SentMax float64 `json:"sentBytesMax"`
	CPU     float64 `json:"cpuMsPerOperator"` // for a subblock, of the whole test with its proxies
}

// Follower is what verifying a slot costs against building it.
type Follower struct {
	Workload     string  `json:"workload"`
	Transactions int     `json:"transactions"` // of the slot
	Known        bool    `json:"known"`        // the follower's pool has them already, by gossip
	Build        Values  `json:"buildMs"`      // open, fill, seal, insert
	Verify       Values  `json:"verifyMs"`     // decode, open, execute, seal, insert
	BuildCPU     Values  `json:"buildCPUMs"`
	VerifyCPU    Values  `json:"verifyCPUMs"`
	Stock        Values  `json:"stockMs"` // engine_newPayload of the same block, without RPC
	StockCPU     Values  `json:"stockCPUMs"`
	Ratio        float64 `json:"ratio"` // of the medians of time
	RatioCPU     float64 `json:"ratioCPU"`
}

// CatchUp is an operator that was away for so many slots.
type CatchUp struct {
	Slots          int     `json:"slots"`
	Chains         int     `json:"chains"`
	Rate           int     `json:"ratePerChain"`
	Seconds        float64 `json:"seconds"` // until it is where the others are
	SlotsPerSecond float64 `json:"slotsPerSecond"`
	// Hour is how long an hour of slots of 1 s takes at that speed, in seconds, while the others go on.
	Hour float64 `json:"hourSeconds"`
}
