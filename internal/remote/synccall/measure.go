package synccall

import (
	"cmp"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// spareGas is added to each carrier's, with a sixteenth: what the router stores costs more or less by what it has stored before.
const spareGas = 20_000

// measure returns what a transaction needs whose parts have all run to their end.
func (d *Discovery) measure(own *engine.Probed, searched uint64) (*fees.Measure, error) {
	home := sequence.ChainID(d.Plan.Places[0].Chain)
	m := fees.Alone(fees.MeasureOf(home, standIn(*d.Tx), own.GasUsed))
	m.Search = searched
	if d.alone {
		return m, nil
	}
	user, runs := m.Txs[0], append([]*engine.Probed{d.opened, own, d.closed}, d.Runs[1:]...)
	m.Txs, m.Sketch = nil, d.sketch()
	for place, at := range d.Plan.Places {
		calls, err := d.Plan.Part(d.Subject, place)
		if err != nil {
			return nil, err
		}
		m.Advance = cmp.Or(calls[0].Value, m.Advance)
		for _, call := range calls {
			gas := runs[len(m.Txs)].GasUsed
			tx := fees.MeasureOf(sequence.ChainID(at.Chain), standIn(call), gas+gas/16+spareGas)
			tx.Bytes += tx.Bytes / 8
			tx.Compressed += tx.Compressed / 8
			m.Txs = append(m.Txs, tx)
		}
	}
	m.Txs[sequence.BracketUser] = user
	if paid := PaidOut(d.closed.ReturnData); paid.Cmp(m.Advance) > 0 {
		m.Repaid.Sub(paid, m.Advance)
	}
	return m, nil
}

// standIn has the size of a call once it is signed.
func standIn(call engine.Call) *types.Transaction {
	r := crypto.Keccak256Hash(call.Data)
	return types.NewTx(&types.DynamicFeeTx{
		Gas: call.Gas, To: call.Recipient(), Value: call.Value, Data: call.Data, AccessList: call.AccessList, R: r.Big(), S: crypto.Keccak256Hash(r[:]).Big(),
	})
}

// PaidOut reads from what a bracket's carrier has returned how much the router has paid its sender. Only close tells.
func PaidOut(returned []byte) *big.Int {
	return new(big.Int).SetBytes(returned[min(len(returned), common.HashLength):])
}
