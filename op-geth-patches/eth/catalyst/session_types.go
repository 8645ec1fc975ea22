// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package catalyst

import (
	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/golang/snappy"
)

// SessionID names an open session. It is random, so that an ID from before a restart of
// the engine never names another session.
type SessionID [16]byte

func (id SessionID) String() string               { return hexutil.Encode(id[:]) }
func (id SessionID) MarshalText() ([]byte, error) { return hexutil.Bytes(id[:]).MarshalText() }

func (id *SessionID) UnmarshalText(text []byte) error {
	return hexutil.UnmarshalFixedText("SessionID", text, id[:])
}

// SessionTx is the result of one transaction (miner.SessionResult). It has status, gas
// and logs if the transaction is included. The blockHash of logs is zero, because the
// block has no hash yet; their other fields are final.
type SessionTx struct {
	TxHash            common.Hash     `json:"txHash"`
	Status            *hexutil.Uint64 `json:"status,omitempty"`
	GasUsed           hexutil.Uint64  `json:"gasUsed"`
	CumulativeGasUsed hexutil.Uint64  `json:"cumulativeGasUsed"`
	ContractAddress   *common.Address `json:"contractAddress,omitempty"`
	Logs              []*types.Log    `json:"logs"`
	ReturnData        hexutil.Bytes   `json:"returnData,omitempty"` // sessionExecute only
	Error             string          `json:"error,omitempty"`      // why the transaction is not in the block
	// Of deposits, as in their receipts.
	DepositNonce          *hexutil.Uint64    `json:"depositNonce,omitempty"`
	DepositReceiptVersion *hexutil.Uint64    `json:"depositReceiptVersion,omitempty"`
	OpGasRefund           *hexutil.Uint64    `json:"opGasRefund,omitempty"` // sessionRefund only
	RollupFee             *hexutil.Big       `json:"rollupFee,omitempty"`   // sessionInclude and sessionTrace only
	Halt                  string             `json:"halt,omitempty"`
	Trace                 *miner.SessionCall `json:"trace,omitempty"` // sessionTrace and sessionProbe only
	// From and Sender, its account afterwards, spare the caller a sessionAccount. sessionInclude only.
	From   *common.Address `json:"from,omitempty"`
	Sender *SessionAccount `json:"sender,omitempty"`
}

// SessionStatus describes the block under construction (miner.SessionStatus).
type SessionStatus struct {
	Number    hexutil.Uint64 `json:"number"`
	Timestamp hexutil.Uint64 `json:"timestamp"`
	Parent    common.Hash    `json:"parentHash"`
	BaseFee   *hexutil.Big   `json:"baseFeePerGas"`
	GasLimit  hexutil.Uint64 `json:"gasLimit"`
	GasUsed   hexutil.Uint64 `json:"gasUsed"`
	TxCount   hexutil.Uint64 `json:"txCount"`
	Extra     hexutil.Bytes  `json:"extraData"`
}

// SessionOpened answers sessionOpen.
type SessionOpened struct {
	ID     SessionID     `json:"id"`
	Forced []SessionTx   `json:"forced"` // results of the attributes' transactions
	Status SessionStatus `json:"status"`
}

// SessionSealed answers sessionSeal. The envelope is the one of engine_getPayload. With Known its
// transactions are left out, because the caller has them.
type SessionSealed struct {
	Envelope *engine.ExecutionPayloadEnvelope `json:"envelope"`
	Known    bool                             `json:"known"`
}

// SessionFilled answers sessionFill. If any of the transactions may execute messages, it has a
// savepoint from before all of them.
type SessionFilled struct {
	Transactions hexutil.Bytes   `json:"transactions"` // RLP of []SessionFilledTx, compressed as a Snappy block
	Savepoint    *hexutil.Uint64 `json:"savepoint,omitempty"`
}

// SessionFilledTx is a transaction that sessionFill has put into the block. The encoding of its logs has
// address, topics and data. Their indices in the block begin with FirstLog.
type SessionFilledTx struct {
	Raw      []byte
	Status   uint64
	GasUsed  uint64
	TxIndex  uint64
	FirstLog uint64
	Logs     []*types.Log
	// sessionReplay only.
	ReturnData []byte `rlp:"optional"`
	Halt       string `rlp:"optional"`
}

// SessionFillArgs bounds sessionFill. Zero or absent: no bound.
type SessionFillArgs struct {
	MaxGas hexutil.Uint64 `json:"maxGas"`
	MaxMs  hexutil.Uint64 `json:"maxMs"` // milliseconds, including the wait for the pool
	Skip   []common.Hash  `json:"skip"`  // transactions that are left out, with later ones of their senders
	// Interop also takes interop transactions. The caller then checks the messages that they execute.
	Interop bool          `json:"interop"`
	Reject  []common.Hash `json:"reject"` // like skip, and the pool drops them
	Order   string        `json:"order"`  // priority or fcfs; empty: priority
	// MaxBytes bounds the encoded transactions together.
	MaxBytes hexutil.Uint64 `json:"maxBytes"`
	// Target takes the place of MaxMs, which a caller still sets for engines that do not know it.
	Target *SessionFillTarget `json:"target"`
	// MinRunMs is how long the fill goes on after its first transaction in any case, but not beyond PatienceMs in all.
	MinRunMs   hexutil.Uint64 `json:"minRunMs"`
	PatienceMs hexutil.Uint64 `json:"patienceMs"`
}

// SessionFillTarget ends a fill once it has used some gas, but not before MinMs, and at MaxMs in any case.
type SessionFillTarget struct {
	Gas   hexutil.Uint64 `json:"gas"`
	MinMs hexutil.Uint64 `json:"minMs"`
	MaxMs hexutil.Uint64 `json:"maxMs"`
}

// SessionCommitment answers sessionCommitment.
type SessionCommitment struct {
	GasUsed      hexutil.Uint64 `json:"gasUsed"`
	ReceiptsRoot common.Hash    `json:"receiptsRoot"`
}

// SessionAccount answers sessionAccount.
type SessionAccount struct {
	Nonce    hexutil.Uint64 `json:"nonce"`
	Balance  *hexutil.Big   `json:"balance"` // wei
	CodeHash common.Hash    `json:"codeHash"`
}

func encodeFilled(results []miner.SessionResult, withRaw bool) (_ []byte, err error) {
	txs := make([]SessionFilledTx, len(results))
	for i, r := range results {
		txs[i] = SessionFilledTx{
			Status: r.Receipt.Status, GasUsed: r.Receipt.GasUsed, TxIndex: uint64(r.Receipt.TransactionIndex), Logs: r.Receipt.Logs,
			ReturnData: r.ReturnData, Halt: r.Halt,
		}
		if withRaw {
			if txs[i].Raw, err = r.Tx.MarshalBinary(); err != nil {
				return nil, err
			}
		}
		if len(r.Receipt.Logs) > 0 {
			txs[i].FirstLog = uint64(r.Receipt.Logs[0].Index)
		}
	}
	enc, err := rlp.EncodeToBytes(txs)
	if err != nil {
		return nil, err
	}
	return snappy.Encode(nil, enc), nil
}

func toSessionStatus(s miner.SessionStatus) SessionStatus {
	return SessionStatus{
		Number:    hexutil.Uint64(s.Number),
		Timestamp: hexutil.Uint64(s.Timestamp),
		Parent:    s.Parent,
		BaseFee:   (*hexutil.Big)(s.BaseFee),
		GasLimit:  hexutil.Uint64(s.GasLimit),
		GasUsed:   hexutil.Uint64(s.GasUsed),
		TxCount:   hexutil.Uint64(s.TxCount),
		Extra:     s.Extra,
	}
}

func toSessionTxs(results []miner.SessionResult) []SessionTx {
	out := make([]SessionTx, len(results))
	for i, r := range results {
		out[i] = SessionTx{TxHash: r.Tx.Hash(), Logs: []*types.Log{}, ReturnData: r.ReturnData, Halt: r.Halt, Trace: r.Trace}
		if r.Err != nil {
			out[i].Error = r.Err.Error()
		}
		if r.Receipt == nil {
			continue
		}
		status := hexutil.Uint64(r.Receipt.Status)
		out[i].Status = &status
		out[i].GasUsed = hexutil.Uint64(r.Receipt.GasUsed)
		out[i].CumulativeGasUsed = hexutil.Uint64(r.Receipt.CumulativeGasUsed)
		out[i].DepositNonce, out[i].DepositReceiptVersion = (*hexutil.Uint64)(r.Receipt.DepositNonce), (*hexutil.Uint64)(r.Receipt.DepositReceiptVersion)
		out[i].OpGasRefund = (*hexutil.Uint64)(r.Receipt.OpGasRefund)
		out[i].RollupFee = (*hexutil.Big)(r.RollupFee)
		if len(r.Receipt.Logs) > 0 {
			out[i].Logs = r.Receipt.Logs
		}
		if r.Tx.To() == nil {
			addr := r.Receipt.ContractAddress
			out[i].ContractAddress = &addr
		}
	}
	return out
}
