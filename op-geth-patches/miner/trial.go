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

package miner

import (
	"cmp"
	"context"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
)

// Trial asks whether a transaction calls an address, on the newest agreed state.
type Trial struct {
	Raw hexutil.Bytes `json:"raw"`
	// From is its sender. Nothing checks that, not even the pool.
	From      common.Address `json:"from"`
	Watch     common.Address `json:"watch"`
	BlockTime uint64         `json:"blockTime"`
	// Earlier is how many of the sender's pooled transactions may run before it. One that follows more runs alone.
	Earlier uint64 `json:"earlier,omitempty"`
	// Unsigned says that it stands for an estimate, and has neither a nonce nor fees.
	Unsigned bool `json:"unsigned,omitempty"`
	// Events are the first topics of the logs that the caller wants to see.
	Events []common.Hash `json:"events,omitempty"`
}

// Tried is the outcome of a Trial.
type Tried struct {
	// Nonce and Balance are the sender's, on the agreed state.
	Nonce   uint64       `json:"nonce"`
	Balance *hexutil.Big `json:"balance"`
	// Inert says that it can run no code: its nonce is used, it has no gas for any, or no block can have it.
	Inert bool `json:"inert,omitempty"`
	// Ran is false for one that is inert, or that its sender cannot pay for. The other fields are then false too.
	Ran       bool `json:"ran,omitempty"`
	InTurn    bool `json:"inTurn,omitempty"`  // all lower nonces have run before it
	Reaches   bool `json:"reaches,omitempty"` // it has called Watch
	Succeeded bool `json:"succeeded,omitempty"`
	NoCode    bool `json:"noCode,omitempty"` // it has data for an account without code
}

// Clear says that the transaction is known not to call the address.
func (t Tried) Clear() bool { return t.Inert || t.InTurn && !t.Reaches }

// TrialRun is a Trial with its transactions. Runs share nothing that they change, so any number may go on at once.
type TrialRun struct {
	Tx     *types.Transaction
	Pooled []*types.Transaction // its sender's
	Logs   []*types.Log         // those of Trial.Events that its runs have emitted

	trial Trial
	miner *Miner
}

// NewTrial reads the pool. Take the state afterwards: then it has whatever has left the pool for a block.
func (miner *Miner) NewTrial(t Trial) (*TrialRun, error) {
	r := &TrialRun{Tx: new(types.Transaction), trial: t, miner: miner}
	if err := r.Tx.UnmarshalBinary(t.Raw); err != nil {
		return nil, err
	}
	if r.Tx.Type() > types.SetCodeTxType || r.Tx.Type() == types.BlobTxType {
		return nil, types.ErrTxTypeNotSupported
	}
	nameSender(types.LatestSigner(miner.chainConfig), r.Tx, t.From)
	if !t.Unsigned {
		pending, queued := miner.txpool.ContentFrom(t.From)
		r.Pooled = slices.Concat(pending, queued)
	}
	return r, nil
}

// RunOn runs the trial on states that open makes. A block that has begun may end before the transaction arrives. So one that stays
// clear in it is also tried at the time of the block after: a contract may make its call only once in a block.
func (r *TrialRun) RunOn(ctx context.Context, agreed AgreedState, open func() (*state.StateDB, error)) (Tried, error) {
	runIn := func(header *types.Header) (Tried, error) {
		db, err := open()
		if err != nil {
			return Tried{}, err
		}
		return r.Run(ctx, header, db)
	}
	tried, err := runIn(agreed.Next)
	mayChange := agreed.Published != nil && tried.Ran && !tried.Reaches
	if err != nil || !mayChange || r.trial.Unsigned {
		return tried, err
	}
	after := *agreed.Next
	after.Number = new(big.Int).Add(after.Number, common.Big1)
	after.Time += r.trial.BlockTime
	later, err := runIn(&after)
	tried.Reaches = later.Reaches
	return tried, err
}

// Run runs the trial in a block with this header, on a state that is of no use afterwards.
func (r *TrialRun) Run(ctx context.Context, header *types.Header, db *state.StateDB) (Tried, error) {
	tx, from := r.Tx, r.trial.From
	out := Tried{Nonce: db.GetNonce(from), Balance: (*hexutil.Big)(db.GetBalance(from).ToBig())}
	if !r.trial.Unsigned {
		out.Inert = tx.Nonce() < out.Nonce || tx.Gas() > header.GasLimit || !hasGasForCode(tx)
	}
	if out.Inert || out.Balance.ToInt().Cmp(tx.Cost()) < 0 {
		return out, db.Error()
	}
	if err := r.runEarlier(ctx, header, db); err != nil {
		return out, err
	}
	inTurn := r.trial.Unsigned || db.GetNonce(from) == tx.Nonce()
	db.SetTxContext(tx.Hash(), db.TxIndex())
	result, reaches, err := r.apply(ctx, header, db, tx)
	if result == nil {
		out.Inert = err == nil && db.GetBalance(from).CmpBig(tx.Value()) >= 0 // nothing else depends on the state
		return out, err
	}
	out.Ran, out.InTurn, out.Reaches, out.Succeeded = true, inTurn, reaches, !result.Failed()
	out.NoCode = tx.To() != nil && len(tx.Data()) > 0 && db.GetCodeSize(*tx.To()) == 0
	for _, l := range db.GetLogs(tx.Hash(), header.Number.Uint64(), common.Hash{}, header.Time) {
		if len(l.Topics) > 0 && slices.Contains(r.trial.Events, l.Topics[0]) {
			r.Logs = append(r.Logs, l)
		}
	}
	return out, db.Error()
}

func hasGasForCode(tx *types.Transaction) bool {
	intrinsic, err := core.IntrinsicGas(tx.Data(), tx.AccessList(), tx.SetCodeAuthorizations(), tx.To() == nil, true, true, true)
	return err == nil && tx.Gas() > intrinsic
}

// runEarlier runs the sender's pooled transactions with lower nonces, up to a gap, or to the gas that a single one may have.
func (r *TrialRun) runEarlier(ctx context.Context, header *types.Header, db *state.StateDB) error {
	from, used := r.trial.From, uint64(0)
	if r.Tx.Nonce() > db.GetNonce(from)+r.trial.Earlier {
		return nil
	}
	for _, tx := range r.Pooled {
		if tx.Nonce() >= r.Tx.Nonce() || used >= params.MaxTxGas {
			break
		}
		if tx.Nonce() != db.GetNonce(from) {
			continue
		}
		result, _, err := r.apply(ctx, header, db, tx)
		if result == nil {
			return err
		}
		used += result.UsedGas
	}
	return nil
}

// apply runs a transaction without its fees, so that code reads the sender's whole balance. An invalid one has no result.
func (r *TrialRun) apply(ctx context.Context, header *types.Header, db *state.StateDB, tx *types.Transaction) (result *core.ExecutionResult, reaches bool, err error) {
	msg := &core.Message{
		From: r.trial.From, To: tx.To(), Value: tx.Value(), Data: tx.Data(), AccessList: tx.AccessList(), SetCodeAuthorizations: tx.SetCodeAuthorizations(),
		GasLimit: tx.Gas(), GasPrice: header.BaseFee, GasFeeCap: header.BaseFee, GasTipCap: common.Big0, SkipNonceChecks: true, SkipTransactionChecks: true,
	}
	var before int
	undo := func() { db.RevertToSnapshot(before) }
	run := func() {
		before, reaches = db.Snapshot(), false
		block := core.NewEVMBlockContext(header, r.miner.chain, &header.Coinbase, r.miner.chainConfig, db)
		block.L1CostFunc = func(types.RollupCostData, uint64) *big.Int { return nil }
		block.OperatorCostFunc = func(uint64, uint64) *uint256.Int { return new(uint256.Int) }
		evm := vm.NewEVM(block, db, r.miner.chainConfig, vm.Config{Tracer: WatchCalls(r.trial.Watch, &reaches)})
		evm.SetJumpDestCache(probedCode)
		defer context.AfterFunc(ctx, evm.Cancel)()
		gift := uint256.MustFromBig(header.BaseFee)
		db.AddBalance(msg.From, gift.Mul(gift, uint256.NewInt(msg.GasLimit)), tracing.BalanceChangeUnspecified)
		result, _ = core.ApplyMessage(evm, msg, nil)
	}
	if remote, ok := db.Reader().(RemoteReader); ok {
		remote.Expect([]*types.Transaction{tx})
		err = remote.Run(header, db, tx, run, undo)
	} else {
		run()
	}
	if err := cmp.Or(err, ctx.Err(), db.Error()); err != nil {
		return nil, false, err
	}
	if result == nil {
		undo()
	}
	db.Finalise(true)
	return result, reaches, nil
}

// WatchCalls returns a tracer that notes a call of an address, also one that is reverted later.
func WatchCalls(address common.Address, called *bool) *tracing.Hooks {
	return &tracing.Hooks{OnEnter: func(_ int, _ byte, _, to common.Address, _ []byte, _ uint64, _ *big.Int) {
		*called = *called || to == address
	}}
}
