package client

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// SimulateOptions is the optional second parameter of sharedseq_simulateBundle.
type SimulateOptions struct {
	// Trace gives each item its calls.
	Trace bool `json:"trace,omitempty"`
}

// Frame is a call with the calls that it made, in the layout of geth's callTracer.
type Frame struct {
	// ChainID is set in a trace over several chains, where a call arrives on a chain.
	ChainID *hexutil.Uint64 `json:"chainId,omitempty"`
	Type    string          `json:"type"` // the opcode, such as CALL or CREATE
	From    common.Address  `json:"from"`
	To      common.Address  `json:"to"`
	Value   *hexutil.Big    `json:"value,omitempty"`
	Gas     hexutil.Uint64  `json:"gas"` // without the transaction's intrinsic gas, as is GasUsed
	GasUsed hexutil.Uint64  `json:"gasUsed"`
	Input   hexutil.Bytes   `json:"input"`
	Output  hexutil.Bytes   `json:"output,omitempty"`
	// Token is set in a hop of the first router whose Value is of a token.
	Token *common.Address `json:"token,omitempty"`
	// Error is the EVM's, such as "out of gas" or "execution reverted". RevertReason is the Output of a revert, readable.
	Error        string  `json:"error,omitempty"`
	RevertReason string  `json:"revertReason,omitempty"`
	Calls        []Frame `json:"calls,omitempty"`
	// Truncated says that Input or Output is cut short. Omitted counts the calls that are missing below this one.
	Truncated bool           `json:"truncated,omitempty"`
	Omitted   hexutil.Uint64 `json:"omitted,omitempty"`
	// Logs are the call's own, in the trace of a transaction in a block.
	Logs []FrameLog `json:"logs,omitempty"`
	// Function and Result are Input and Output in words, where a tool has decoded them with an ABI.
	Function string `json:"function,omitempty"`
	Result   string `json:"result,omitempty"`
}

// FrameLog is a log of a Frame.
type FrameLog struct {
	Address  common.Address `json:"address"`
	Topics   []common.Hash  `json:"topics"`
	Data     hexutil.Bytes  `json:"data"`
	Position hexutil.Uint64 `json:"position"`        // how many of the frame's calls come before it
	Event    string         `json:"event,omitempty"` // as Frame.Function
}

// TraceBundle is SimulateBundle with each item's Trace.
func (c *Client) TraceBundle(ctx context.Context, args BundleArgs) (*Simulation, error) {
	return Call[Simulation](ctx, c, "simulateBundle", args, SimulateOptions{Trace: true})
}
