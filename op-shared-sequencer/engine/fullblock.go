package engine

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// fullBlock is an answer of eth_getBlockByHash with transactions. It stands in for sources.RPCBlock: see standardAPI.
type fullBlock struct {
	// Most fields have the same name and form as in a payload.
	eth.ExecutionPayload

	Hash       common.Hash          `json:"hash"`
	Number     hexutil.Uint64       `json:"number"`
	Miner      common.Address       `json:"miner"`
	MixHash    eth.Bytes32          `json:"mixHash"`
	BaseFee    *eth.Uint256Quantity `json:"baseFeePerGas"`
	Txs        []encodedTx          `json:"transactions"`
	BeaconRoot *common.Hash         `json:"parentBeaconBlockRoot"`

	// A payload cannot express these.
	Difficulty hexutil.Big      `json:"difficulty"`
	Nonce      types.BlockNonce `json:"nonce"`
	Uncles     common.Hash      `json:"sha3Uncles"`
}

func (b *fullBlock) payload() (*eth.ExecutionPayloadEnvelope, error) {
	switch {
	case b.Number > 0 && b.Difficulty.ToInt().Sign() != 0, b.Nonce != types.BlockNonce{}:
		return nil, errors.New("not a post-merge block: it has a difficulty or a nonce")
	case b.Uncles != types.EmptyUncleHash:
		return nil, errors.New("not a post-merge block: it has uncles")
	case b.BaseFee == nil:
		return nil, errors.New("not a post-merge block: it has no base fee")
	}
	p := b.ExecutionPayload
	p.BlockHash = b.Hash
	p.BlockNumber = b.Number
	p.FeeRecipient = b.Miner
	p.PrevRandao = b.MixHash
	p.BaseFeePerGas = *b.BaseFee
	p.Transactions = make([]eth.Data, len(b.Txs))
	for i, tx := range b.Txs {
		p.Transactions[i] = eth.Data(tx)
	}
	if p.WithdrawalsRoot != nil && *p.WithdrawalsRoot == types.EmptyWithdrawalsHash {
		p.WithdrawalsRoot = nil // payloads have it from Isthmus on, when it is a storage root
	}
	return &eth.ExecutionPayloadEnvelope{ExecutionPayload: &p, ParentBeaconBlockRoot: b.BeaconRoot}, nil
}

// encodedTx is the binary form of a transaction that arrives as a JSON object.
type encodedTx []byte

func (e *encodedTx) UnmarshalJSON(object []byte) error {
	var typed *struct{ Type hexutil.Uint64 }
	err := json.Unmarshal(object, &typed)
	if err != nil || typed == nil {
		return err
	}
	var tx encoding.BinaryMarshaler
	switch typed.Type {
	case hexutil.Uint64(optypes.DepositTxType):
		tx = new(optypes.DepositTx)
	case hexutil.Uint64(optypes.PostExecTxType):
		tx = new(optypes.PostExecTx)
	default:
		tx = new(types.Transaction)
	}
	if err := json.Unmarshal(object, tx); err != nil {
		return fmt.Errorf("transaction of type %s: %w", typed.Type, err)
	}
	*e, err = tx.MarshalBinary()
	return err
}
