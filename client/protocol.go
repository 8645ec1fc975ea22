package client

import (
	"context"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Protocol is the result of sharedseq_protocol.
type Protocol struct {
	Version  hexutil.Uint64 `json:"version"`
	Revision hexutil.Uint64 `json:"revision"` // how many amendments have come into force
	// Parameters are those that this operator follows, by name. At version 1, and if it is alone, they are its flags.
	Parameters map[string]string `json:"parameters"`
	// Settings are what it announces to its peers: its flags, and hashes of its configuration files.
	Settings map[string]string `json:"settings"`
	// Operators are those that are connected, and this one. Ascending by address.
	Operators  []OperatorProgram `json:"operators"`
	Amendments []Amendment       `json:"amendments"` // that wait, oldest first
	// Engines are this node's op-geths, ascending by chain. Unpatched clients are not listed: they serve every version.
	Engines []EngineProgram `json:"engines,omitempty"`
	// Program is the release of this node's op-node, such as v0.2.0. Absent from older nodes.
	Program string `json:"program,omitempty"`
}

// EngineProgram says what a node's execution client runs. Program is empty and Newest is 0 until the client has answered.
type EngineProgram struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	Program string         `json:"program"`
	Newest  hexutil.Uint64 `json:"newest"` // the highest protocol version that it serves
}

// TooOldFor says that the client is known not to serve a protocol version.
func (e EngineProgram) TooOldFor(version uint64) bool {
	return e.Newest > 0 && uint64(e.Newest) < version
}

// Release is that of the client, as an op-node of the same commit names its own. It is empty if the client has not told.
func (e EngineProgram) Release() string {
	_, release, _ := strings.Cut(e.Program, " ")
	return release
}

// OperatorProgram says what an operator runs.
type OperatorProgram struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Program string         `json:"program"` // its release, and an op-geth that holds it back; empty before protocol version 2
	Newest  hexutil.Uint64 `json:"newest"`  // the highest protocol version that it and its op-geths speak
	// Differences are its settings that have to be equal at all operators, and are not.
	Differences []Difference `json:"differences"`
}

// Difference is a setting that has another value than the answering operator expects.
type Difference struct {
	Setting  string `json:"setting"`
	Value    string `json:"value"`
	Expected string `json:"expected"`
}

// Amendment is a change of the parameters that waits.
type Amendment struct {
	ID         common.Hash       `json:"id"`
	Revision   hexutil.Uint64    `json:"revision"`
	Parameters map[string]string `json:"parameters"`
	Force      bool              `json:"force"` // a quorum may raise the version
	Nonce      hexutil.Uint64    `json:"nonce"`
	ExpirySlot hexutil.Uint64    `json:"expirySlot"`
	Approvals  []common.Address  `json:"approvals"` // ascending
	Power      hexutil.Uint64    `json:"power"`     // of the approvals
	Needed     hexutil.Uint64    `json:"needed"`
	// Unapproved and Unready name the operators that a new version waits for: for their approval, and for their program.
	Unapproved []string `json:"unapproved"`
	Unready    []string `json:"unready"`
}

// Protocol returns the protocol's version and parameters, and what the operators run. See also TooOld.
func (c *Client) Protocol(ctx context.Context) (*Protocol, error) {
	return Call[Protocol](ctx, c, "protocol")
}

// TooOld says whether a call has failed because the operator runs a release without that method.
func TooOld(err error) bool {
	const methodNotFound = -32601 // of JSON-RPC
	return ErrorCode(err) == methodNotFound
}
