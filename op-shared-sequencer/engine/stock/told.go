package stock

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/recovered"
)

// told is a transaction as the client tells of it. The client has recovered the sender, which costs more than running a
// transfer, so it is taken from there. The client judges each block, and would not make ours with a wrong sender.
type told struct{ *types.Transaction }

func (t *told) UnmarshalJSON(text []byte) error {
	var m members
	if err := json.Unmarshal(text, &m); err != nil {
		return err
	}
	t.Transaction = m.transaction()
	if t.Hash() != m.Hash { // a rarer type: op-geth reads them all, in several times as long
		t.Transaction = new(types.Transaction)
		if err := t.Transaction.UnmarshalJSON(text); err != nil {
			return err
		}
	}
	if m.From != nil {
		recovered.Give(t.ChainId(), t.Transaction, *m.From)
	}
	return nil
}

// members are those of the two common types of transactions.
type members struct {
	Hash       common.Hash      `json:"hash"`
	From       *common.Address  `json:"from"`
	ChainID    *hexutil.Big     `json:"chainId"`
	Nonce      hexutil.Uint64   `json:"nonce"`
	Gas        hexutil.Uint64   `json:"gas"`
	GasPrice   *hexutil.Big     `json:"gasPrice"`
	FeeCap     *hexutil.Big     `json:"maxFeePerGas"`
	TipCap     *hexutil.Big     `json:"maxPriorityFeePerGas"`
	To         *common.Address  `json:"to"`
	Value      *hexutil.Big     `json:"value"`
	Input      hexutil.Bytes    `json:"input"`
	AccessList types.AccessList `json:"accessList"`
	V          *hexutil.Big     `json:"v"`
	R          *hexutil.Big     `json:"r"`
	S          *hexutil.Big     `json:"s"`
}

// transaction is the client's only if it has the same hash.
func (m *members) transaction() *types.Transaction {
	if m.FeeCap == nil {
		return types.NewTx(&types.LegacyTx{
			Nonce: uint64(m.Nonce), Gas: uint64(m.Gas), GasPrice: m.GasPrice.ToInt(),
			To: m.To, Value: m.Value.ToInt(), Data: m.Input, V: m.V.ToInt(), R: m.R.ToInt(), S: m.S.ToInt(),
		})
	}
	return types.NewTx(&types.DynamicFeeTx{
		ChainID: m.ChainID.ToInt(), Nonce: uint64(m.Nonce), Gas: uint64(m.Gas), GasFeeCap: m.FeeCap.ToInt(), GasTipCap: m.TipCap.ToInt(),
		To: m.To, Value: m.Value.ToInt(), Data: m.Input, AccessList: m.AccessList, V: m.V.ToInt(), R: m.R.ToInt(), S: m.S.ToInt(),
	})
}
