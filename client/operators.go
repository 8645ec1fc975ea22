package client

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// MaxTurns is how many turns sharedseq_leaderSchedule lists at most.
const MaxTurns = 256

// Turn is a leader's turn to propose one subblock.
type Turn struct {
	Height hexutil.Uint64 `json:"height"` // of the subblock, from 1; 0 if the operator sequences alone
	Leader common.Address `json:"leader"` // signs the subblock; zero if the operator sequences alone
	// Expected is when the subblock is proposed if all goes well, in Unix milliseconds. Absent while
	// the set is late.
	Expected *hexutil.Uint64 `json:"expected,omitempty"`
}

// Operators is the result of sharedseq_operators.
type Operators struct {
	Set        common.Hash      `json:"set"`       // ID of the set: part of all that is signed
	Height     hexutil.Uint64   `json:"height"`    // of the newest subblock that was agreed on
	Counted    hexutil.Uint64   `json:"counted"`   // heights that this process has counted for led, passed and voted
	Operators  []OperatorInfo   `json:"operators"` // ascending by address
	TotalPower hexutil.Uint64   `json:"totalPower"`
	Chains     []hexutil.Uint64 `json:"chains"`  // of the set, ascending
	Pending    []PendingChange  `json:"pending"` // in the order of their proposals
	// Quorum is nil if the operator has an earlier version.
	Quorum *Quorum `json:"quorum,omitempty"`
}

// OperatorInfo describes an operator, and how it takes part.
type OperatorInfo struct {
	Name         string         `json:"name"`
	Address      common.Address `json:"address"`
	ConsensusKey hexutil.Bytes  `json:"consensusKey"`
	Power        hexutil.Uint64 `json:"power"`
	Missed       hexutil.Uint64 `json:"missed"`    // turns in a row
	Shortened    bool           `json:"shortened"` // its turns are shortened until it has voted for a while
	Led          hexutil.Uint64 `json:"led"`       // heights with its subblock
	Passed       hexutil.Uint64 `json:"passed"`    // turns in which it did not deliver
	Voted        hexutil.Uint64 `json:"voted"`     // heights agreed on with its vote
	LastVoted    hexutil.Uint64 `json:"lastVoted"` // the last height with its vote, 0 if there is none
	Votes        bool           `json:"votes"`     // it takes part now: see Quorum
}

// PendingChange is a change of the set that waits for approval.
type PendingChange struct {
	ID     common.Hash `json:"id"`
	Change Change      `json:"change"`
	// Approvals lists the operators that approve the change, ascending. It comes in force at the end of a
	// slot when their power is at least Needed.
	Proposer  common.Address   `json:"proposer"`
	Approvals []common.Address `json:"approvals"`
	Power     hexutil.Uint64   `json:"power"`
	Needed    hexutil.Uint64   `json:"needed"`
}

// Change is a change of the set. It has only the fields that its kind needs.
type Change struct {
	Kind         string          `json:"kind"` // addOperator, removeOperator, readmit, setPower, joinChain or leaveChain
	Name         string          `json:"name,omitempty"`
	Address      *common.Address `json:"address,omitempty"`
	ConsensusKey hexutil.Bytes   `json:"consensusKey,omitempty"`
	Power        *hexutil.Uint64 `json:"power,omitempty"`
	ChainID      *hexutil.Uint64 `json:"chainId,omitempty"`
	Nonce        hexutil.Uint64  `json:"nonce"`
	ExpirySlot   hexutil.Uint64  `json:"expirySlot"` // the last slot at whose end it can come in force
}

// Evidence is the result of sharedseq_evidence.
type Evidence struct {
	// Subblocks is about leaders that signed two subblocks for one height. Anybody can check it, with
	// operators.Evidence or the contract SubblockEvidence.sol.
	Subblocks []SubblockEvidence `json:"subblocks"`
	// Votes is about operators that voted twice, as the agreement's protocol has proven.
	Votes []VoteEvidence `json:"votes"`
}

// SubblockEvidence is two signatures of a leader under different subblocks.
type SubblockEvidence struct {
	Leader     common.Address   `json:"leader"`
	Height     hexutil.Uint64   `json:"height"`
	View       common.Hash      `json:"view"`
	Hashes     [2]common.Hash   `json:"hashes"`
	Signatures [2]hexutil.Bytes `json:"signatures"`
}

// VoteEvidence is an operator that voted twice.
type VoteEvidence struct {
	Kind     string         `json:"kind"`
	Operator common.Address `json:"operator"` // zero if it had left the set
	Address  common.Address `json:"address"`  // of its consensus key, in the protocol
	Height   hexutil.Uint64 `json:"height"`
	Time     hexutil.Uint64 `json:"time"` // Unix seconds
	Power    hexutil.Uint64 `json:"power"`
}
