package bench

// These types decode the reports of earlier releases.

// Pair is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Pair struct {
	Stock       Values   `json:"stock"`
	Ours        Values   `json:"ours"`
	Ratio       *float64 `json:"ratio,omitempty"`
	Split       Values   `json:"split,omitempty"`
	RatioSplit  *float64 `json:"ratioSplit,omitempty"`
	Client      Values   `json:"client,omitempty"`
	RatioClient *float64 `json:"ratioClient,omitempty"`
}

// OnClient is part of an earlier report.
//
// Deprecated: use Report.Figures.
type OnClient struct {
	Engines    string     `json:"engines"`
	Overhead   Overhead   `json:"overhead"`
	Saturation Saturation `json:"saturation"`
}

// Mixed is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Mixed struct {
	Engines      string  `json:"engines"`
	State        int     `json:"stateSlots"`
	Waiting      int     `json:"waiting"`
	Unsafe       int     `json:"unsafeBundles"`
	Seconds      int     `json:"seconds"`
	Transactions float64 `json:"transactionsPerSecond"`
	Gas          float64 `json:"gasPerSecond"`
	Bundles      int     `json:"bundles"`
	Calls        int     `json:"calls"`
	Failed       int     `json:"failed"`
	Missed       float64 `json:"slotsMissed"`
	Slot         float64 `json:"slotMs"`
	NodeCPU      float64 `json:"nodeCPUMs"`
	EngineCPU    float64 `json:"engineCPUMs"`
	NodeMemory   float64 `json:"nodeMemoryMB"`
	LatencyP50   float64 `json:"latencyP50"`
	LatencyP99   float64 `json:"latencyP99"`
}

// Saturation is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Saturation struct {
	Workload     string `json:"workload"`
	Chains       int    `json:"chains"`
	GasLimit     uint64 `json:"gasLimit"`
	Seconds      int    `json:"seconds"`
	GasPerSecond Pair   `json:"gasPerSecond"`
	GasPerCPU    Pair   `json:"gasPerCPUSecond"`
	CPUPerMgas   Pair   `json:"cpuSecondsPerMgas"`
	Missed       Pair   `json:"slotsMissed"`
	Fullness     Pair   `json:"fullness"`
	Footprint    Pair   `json:"footprint"`
	Transactions Pair   `json:"transactionsPerSecond"`
	Waiting      Pair   `json:"leastWaitingBlocks"`
}

// Overhead is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Overhead struct {
	Chains     int  `json:"chains"`
	Rate       int  `json:"ratePerChain"`
	Seconds    int  `json:"seconds"`
	LatencyP50 Pair `json:"latencyP50"`
	LatencyP99 Pair `json:"latencyP99"`
	JitterP50  Pair `json:"jitterP50"`
	JitterP99  Pair `json:"jitterP99"`
	BehindP50  Pair `json:"behindP50"`
	CPU        Pair `json:"cpuMsPerBlock"`
	CPUEmpty   Pair `json:"cpuMsPerEmptyBlock,omitzero"`
	Memory     Pair `json:"memoryMB"`
}

// CrossChain is part of an earlier report.
//
// Deprecated: use Report.Figures.
type CrossChain struct {
	Bundles  []Bundles `json:"bundles"`
	Conflict *Conflict `json:"conflict,omitempty"`
	Messages *Messages `json:"messages,omitempty"`
}

// Bundles is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Bundles struct {
	Chains    int    `json:"chains"`
	Seconds   int    `json:"seconds"`
	PerSecond Values `json:"perSecond"`
	Failed    Values `json:"failed"`
	Missed    Values `json:"slotsMissed"`
	CPU       Values `json:"cpuMsPerBundle"`
}

// Conflict is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Conflict struct {
	Group     int    `json:"group"`
	Sent      Values `json:"sent"`
	Executed  Values `json:"executed"`
	AbortRate Values `json:"abortRate"`
	Half      Values `json:"half"`
}

// Messages is part of an earlier report.
//
// Deprecated: use Report.Figures.
type Messages struct {
	Seconds    int  `json:"seconds"`
	PerSecond  Pair `json:"perSecond"`
	Slots      Pair `json:"slotsP50"`
	SlotsMax   Pair `json:"slotsMax"`
	LatencyP50 Pair `json:"latencyP50"`
}

// BigSlot is part of an earlier report.
//
// Deprecated: use Report.Operators.
type BigSlot struct {
	Bytes     int     `json:"bytes"`
	Operators int     `json:"operators"`
	Delay     float64 `json:"oneWayDelay"`
	Build     Values  `json:"buildMs"`
	Verify    Values  `json:"verifyMs"`
	Encode    Values  `json:"encodeMs"`
	CommitP50 float64 `json:"commitP50"`
	CommitP99 float64 `json:"commitP99"`
}

// These figures are those of a model of a set, in earlier reports.
//
// Deprecated: use BacklogRate, which is measured.
const (
	SetRate   Figure = "setPerSecond"
	SetTxs    Figure = "setTransactions"
	SetLead   Figure = "setLeadMs"
	SetVerify Figure = "setVerifyMs"
	SetCommit Figure = "setCommitMs"
	SetStore  Figure = "setStoreMs"
)
