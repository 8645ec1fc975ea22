package engine

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/klauspost/compress/snappy"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// maxFilled bounds the decompressed size of the answer to a fill or a replay. A block of 60 Mgas that is full of data or
// of logs has a fraction of it.
const maxFilled = 64 << 20

// The parameters and results of the session methods, as op-geth's session API defines them
// (eth/catalyst/session_types.go in the patch queue).
type (
	wireID [16]byte

	wireTx struct {
		TxHash     common.Hash     `json:"txHash"`
		Status     *hexutil.Uint64 `json:"status"`
		GasUsed    hexutil.Uint64  `json:"gasUsed"`
		Logs       []wireLog       `json:"logs"`
		ReturnData hexutil.Bytes   `json:"returnData"`
		Error      string          `json:"error"`
		Halt       string          `json:"halt"`
		Trace      json.RawMessage `json:"trace"`

		DepositNonce          *hexutil.Uint64 `json:"depositNonce"`
		DepositReceiptVersion *hexutil.Uint64 `json:"depositReceiptVersion"`
		OpGasRefund           *hexutil.Uint64 `json:"opGasRefund"`
		RollupFee             *hexutil.Big    `json:"rollupFee"`

		From   common.Address `json:"from"`
		Sender *wireAccount   `json:"sender"`
	}

	// wireLog is a types.Log, whose own decoder takes several times as long.
	wireLog struct {
		Address *common.Address `json:"address"`
		Topics  []common.Hash   `json:"topics"`
		Data    hexutil.Bytes   `json:"data"`
		Number  hexutil.Uint64  `json:"blockNumber"`
		Time    hexutil.Uint64  `json:"blockTimestamp"`
		TxHash  common.Hash     `json:"transactionHash"`
		TxIndex hexutil.Uint    `json:"transactionIndex"`
		Index   hexutil.Uint    `json:"logIndex"`
	}

	wireStatus struct {
		Number    hexutil.Uint64 `json:"number"`
		Timestamp hexutil.Uint64 `json:"timestamp"`
		Parent    common.Hash    `json:"parentHash"`
		BaseFee   *hexutil.Big   `json:"baseFeePerGas"`
		GasLimit  hexutil.Uint64 `json:"gasLimit"`
		GasUsed   hexutil.Uint64 `json:"gasUsed"`
		TxCount   hexutil.Uint64 `json:"txCount"`
		Extra     hexutil.Bytes  `json:"extraData"`
	}

	wireOpened struct {
		ID     wireID     `json:"id"`
		Forced []wireTx   `json:"forced"`
		Status wireStatus `json:"status"`
	}

	wireFill struct {
		MaxGas     hexutil.Uint64 `json:"maxGas"`
		MaxBytes   hexutil.Uint64 `json:"maxBytes,omitempty"`
		MaxMs      hexutil.Uint64 `json:"maxMs"`
		MinRunMs   hexutil.Uint64 `json:"minRunMs,omitempty"`
		PatienceMs hexutil.Uint64 `json:"patienceMs,omitempty"`
		Skip       []common.Hash  `json:"skip"`
		Interop    bool           `json:"interop"`
		Reject     []common.Hash  `json:"reject"`
		Order      Order          `json:"order"`
		Target     *wireTarget    `json:"target,omitempty"`
	}

	wireTarget struct {
		Gas   hexutil.Uint64 `json:"gas"`
		MinMs hexutil.Uint64 `json:"minMs"`
		MaxMs hexutil.Uint64 `json:"maxMs"`
	}

	wireFilled struct {
		Transactions hexutil.Bytes   `json:"transactions"` // a Snappy block of the RLP of []filledTx
		Savepoint    *hexutil.Uint64 `json:"savepoint"`
	}

	filledTx struct {
		Raw               []byte
		Status, GasUsed   uint64
		TxIndex, FirstLog uint64
		Logs              []*types.Log
		ReturnData        []byte `rlp:"optional"`
		Halt              string `rlp:"optional"`
	}

	wireSealed struct {
		Envelope eth.ExecutionPayloadEnvelope `json:"envelope"`
		Known    bool                         `json:"known"` // the transactions are left out
	}

	wireCommitment struct {
		GasUsed      hexutil.Uint64 `json:"gasUsed"`
		ReceiptsRoot common.Hash    `json:"receiptsRoot"`
	}

	wireAccount struct {
		Nonce    hexutil.Uint64 `json:"nonce"`
		Balance  *hexutil.Big   `json:"balance"`
		CodeHash common.Hash    `json:"codeHash"`
	}
)

func (id wireID) MarshalText() ([]byte, error) { return hexutil.Bytes(id[:]).MarshalText() }

func (id *wireID) UnmarshalText(text []byte) error {
	return hexutil.UnmarshalFixedText("session ID", text, id[:])
}

func (s *wireStatus) check(parent eth.BlockID, attrs *eth.PayloadAttributes) error {
	onParent := s.Parent == parent.Hash && uint64(s.Number) == parent.Number+1
	if !onParent || uint64(s.Timestamp) != uint64(attrs.Timestamp) || s.BaseFee == nil {
		return fmt.Errorf("engine opened block %d on %s at %d with base fee %v, not one on %s at %d",
			s.Number, s.Parent, s.Timestamp, s.BaseFee, parent, attrs.Timestamp)
	}
	return nil
}

func (s *wireStatus) header() Header {
	return Header{
		Number:   uint64(s.Number),
		Time:     uint64(s.Timestamp),
		GasLimit: uint64(s.GasLimit),
		BaseFee:  s.BaseFee.ToInt(),
		Extra:    s.Extra,
	}
}

// toResults converts the results of the transactions raw.
func toResults(wire []wireTx, raw [][]byte) ([]TxResult, error) {
	if len(wire) > len(raw) {
		return nil, fmt.Errorf("engine gave %d results for %d transactions", len(wire), len(raw))
	}
	out := make([]TxResult, len(wire))
	for i, w := range wire {
		out[i] = TxResult{Hash: w.TxHash, Raw: raw[i], GasUsed: uint64(w.GasUsed), Logs: make([]*types.Log, len(w.Logs)), ReturnData: w.ReturnData, Halt: w.Halt, Trace: w.Trace}
		out[i].DepositNonce, out[i].DepositVersion = (*uint64)(w.DepositNonce), (*uint64)(w.DepositReceiptVersion)
		out[i].GasRefund = (*uint64)(w.OpGasRefund)
		out[i].RollupFee = w.RollupFee.ToInt()
		if w.Status != nil {
			out[i].Status = uint64(*w.Status)
		}
		if w.Error != "" {
			out[i].Err = errors.New(w.Error)
		} else if w.Status == nil {
			return nil, fmt.Errorf("engine gave result %d (%s) without status and without error", i, w.TxHash)
		}
		for j, l := range w.Logs {
			if l.Address == nil || l.Topics == nil || l.Data == nil {
				return nil, fmt.Errorf("engine gave result %d (%s) with log %d missing", i, w.TxHash, j)
			}
			out[i].Logs[j] = &types.Log{
				Address: *l.Address, Topics: l.Topics, Data: l.Data, BlockNumber: uint64(l.Number), BlockTimestamp: uint64(l.Time),
				TxHash: l.TxHash, TxIndex: uint(l.TxIndex), Index: uint(l.Index),
			}
		}
	}
	return out, nil
}

// results converts the transactions that a fill has put into the block with this header, or a replay of the given ones.
func (f *wireFilled) results(header Header, given ...[]byte) ([]TxResult, error) {
	if n, err := snappy.DecodedLen(f.Transactions); err == nil && n > maxFilled {
		return nil, fmt.Errorf("engine gave %d bytes of transactions, at most %d are taken", n, maxFilled)
	}
	const unreadable = "engine gave transactions that cannot be read: is it of another version now? %w"
	enc, err := snappy.Decode(nil, f.Transactions)
	if err != nil {
		return nil, fmt.Errorf(unreadable, err)
	}
	var txs []filledTx
	if err := rlp.DecodeBytes(enc, &txs); err != nil {
		return nil, fmt.Errorf(unreadable, err)
	}
	out := make([]TxResult, len(txs))
	for i, tx := range txs {
		if i < len(given) {
			tx.Raw = given[i]
		}
		if len(tx.Raw) == 0 || given != nil && i >= len(given) {
			return nil, fmt.Errorf("engine gave result %d without its transaction", i)
		}
		out[i] = TxResult{Hash: crypto.Keccak256Hash(tx.Raw), Raw: tx.Raw, Status: tx.Status, GasUsed: tx.GasUsed, Logs: tx.Logs, Halt: tx.Halt}
		if len(tx.ReturnData) > 0 {
			out[i].ReturnData = tx.ReturnData
		}
		for j, l := range tx.Logs {
			l.BlockNumber, l.BlockTimestamp, l.TxHash = header.Number, header.Time, out[i].Hash
			l.TxIndex, l.Index = uint(tx.TxIndex), uint(tx.FirstLog)+uint(j)
		}
	}
	return out, nil
}
