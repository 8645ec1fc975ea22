package client

import "github.com/ethereum/go-ethereum/common/hexutil"

// Budget is how much a transaction or an intent has used of the limits on remote calls. After an abort it has what was used
// until then, and the exceeded figure includes the step that went too far.
type Budget struct {
	// Calls counts the calls and reads between chains. Equal reads count once, unless a remote write lies between them.
	Calls Usage `json:"calls"`
	// Chains includes the home chain.
	Chains Usage `json:"chains"`
	// Bytes is the data that passes between chains, with each call's header.
	Bytes Usage `json:"bytes"`
	// HomeBytes is the part of it that arrives at a transaction's home chain. Intents have no such limit.
	HomeBytes *Usage `json:"homeBytes,omitempty"`
	// Gas begins with the home chain. A transaction has its own gas limit there. All other figures come from traces, so a chain
	// that has not run, or was not traced, is left out.
	Gas []ChainGas `json:"gas"`
	// Search is the gas that finding the calls had taken when its last run was to begin. Blocks do not record it.
	Search *Usage `json:"search,omitempty"`
	// Exceeded names the limit that aborts it, if one does.
	Exceeded Limit `json:"exceeded,omitempty"`
}

// Usage is a figure with its limit.
type Usage struct {
	Used  hexutil.Uint64 `json:"used"`
	Limit hexutil.Uint64 `json:"limit"`
}

// ChainGas is the Usage of gas on one chain.
type ChainGas struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	Usage
}

// Limit is the JSON name of one of Budget's figures.
type Limit string

// The limits on remote calls.
const (
	LimitCalls     Limit = "calls"
	LimitChains    Limit = "chains"
	LimitBytes     Limit = "bytes"
	LimitHomeBytes Limit = "homeBytes"
	LimitGas       Limit = "gas"
	LimitSearch    Limit = "search"
)

// ItemBudget is the Budget of a bundle's item.
type ItemBudget struct {
	Item hexutil.Uint64 `json:"item"` // index in the bundle
	Budget
}
