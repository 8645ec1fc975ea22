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
	"bytes"
	"cmp"
	"context"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/holiman/uint256"
)

// ProbeCall is a transaction that need not be signed. It pays the base fee and its tip.
type ProbeCall struct {
	From       common.Address
	To         *common.Address
	Data       []byte
	Gas        uint64
	AccessList types.AccessList
	AuthList   []types.SetCodeAuthorization
	Value, Tip *big.Int // may be nil
	// User has the sender keep its code, and pay the value, as in eth_call. Otherwise it has no code, and needs no ether.
	User bool
	// Raw is a signed transaction, in place of the fields above.
	Raw []byte
	// Effects asks for those in the result.
	Effects bool
	// Unlimited, in the first call, frees them all from the room of the block and from the operator's limits, as for eth_call.
	Unlimited bool
}

// ProbeResult is the outcome of a ProbeCall. Tx is a stand-in that no block can have. After a stop the receipt has only
// GasUsed, and the trace ends with the call to StopAt.
type ProbeResult struct {
	SessionResult
	Stopped bool
	Input   []byte   // of the call to StopAt
	Cost    *big.Int // what the sender would pay, in wei; nil after a stop, or with Err
	Effects Effects  // if the call asks for them; likewise nil
}

// Probe runs calls as Include would run them if they were signed, and undoes them. It ends at one that cannot be included,
// or as soon as the first one's recipient calls stopAt, unless that is zero.
func (s *Session) Probe(ctx context.Context, calls []ProbeCall, stopAt common.Address) (results []ProbeResult, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	before, err := s.push()
	if err != nil {
		return nil, err
	}
	for i, call := range calls {
		run := probeRun{caller: calls[0].To, stopAt: stopAt, traced: ctx.Value(tracedKey{}) != nil, user: call.User, signed: len(call.Raw) > 0, effects: call.Effects}
		run.unlimited = calls[0].Unlimited
		var res ProbeResult
		tx, refusal := s.standIn(call)
		if refusal == nil {
			res, refusal = s.probe(tx, run, i+1 < len(calls))
		}
		if refusal != nil {
			res = ProbeResult{SessionResult: SessionResult{Err: refusal}}
		}
		res.Tx = cmp.Or(tx, types.NewTx(new(types.LegacyTx)))
		s.env.state.Finalise(true) // also after a revert, which leaves a touched RIPEMD precompile marked for the next transaction
		if results = append(results, res); refusal != nil || res.Stopped {
			break
		}
	}
	if s.checkState(); s.broken != nil {
		return nil, s.broken
	}
	return results, s.rollback(before.id)
}

// probe runs a stand-in, and reverts it unless it has ended and is to be kept. The error says why it could not be included.
func (s *Session) probe(tx *types.Transaction, run probeRun, keep bool) (res ProbeResult, invalid error) {
	env := s.env
	if !run.unlimited {
		if err := s.checkRoom(tx); err != nil {
			return res, err
		}
	}
	msg, err := core.TransactionToMessage(tx, env.signer, env.header.BaseFee)
	if err != nil {
		return res, err
	}
	env.state.SetTxContext(tx.Hash(), env.tcount)
	var (
		before int
		gas    *core.GasPool
	)
	apply := func() {
		before, gas = env.state.Snapshot(), env.gasPool.Snapshot()
		charged := gas
		if run.unlimited {
			charged = core.NewGasPool(msg.GasLimit)
		}
		res, invalid = s.runProbe(tx, msg, charged, newProbeRun(run))
	}
	undo := func() { env.state.RevertToSnapshot(before) }
	if remote, ok := env.state.Reader().(RemoteReader); ok {
		remote.Expect([]*types.Transaction{tx})
		if err := remote.Run(env.header, env.state, tx, apply, undo); err != nil {
			return res, err
		}
	} else {
		apply()
	}
	if keep && invalid == nil && !res.Stopped {
		env.gasPool.Set(gas)
		env.tcount++
	} else {
		undo()
	}
	return res, invalid
}

// checkRoom says why the block cannot take a transaction, apart from its gas pool.
func (s *Session) checkRoom(tx *types.Transaction) error {
	if err := s.checkLimits(tx); err != nil {
		return err
	}
	if err := s.checkSize(tx); err != nil {
		return err
	}
	_, err := s.footprint(tx)
	return err
}

// probedCode spares each probe the analysis of the router's code.
var probedCode = jumpDests{lru.NewCache[common.Hash, vm.BitVec](1024)}

type jumpDests struct {
	*lru.Cache[common.Hash, vm.BitVec]
}

func (c jumpDests) Load(code common.Hash) (vm.BitVec, bool) { return c.Get(code) }
func (c jumpDests) Store(code common.Hash, v vm.BitVec)     { c.Add(code, v) }

// runProbe has an EVM and a gas pool of its own, so that only the state has to be undone, however the run ends.
func (s *Session) runProbe(tx *types.Transaction, msg *core.Message, gas *core.GasPool, run *probeRun) (res ProbeResult, _ error) {
	env := s.env
	config := env.evm.Config
	config.Tracer = &run.hooks
	block := core.NewEVMBlockContext(env.header, s.miner.chain, &env.coinbase, s.miner.chainConfig, env.state)
	var watcher EffectWatcher
	db := vm.StateDB(env.state)
	if run.effects {
		db = watcher.Watch(env.state, &run.hooks)
	}
	evm := vm.NewEVM(block, db, s.miner.chainConfig, config)
	evm.SetJumpDestCache(probedCode)
	switch {
	case run.signed:
	case run.user:
		msg.SkipTransactionChecks = true // which also waives the rollup's fees
		wei, _ := uint256.FromBig(new(big.Int).Mul(new(big.Int).SetUint64(msg.GasLimit), msg.GasPrice))
		env.state.AddBalance(msg.From, wei, tracing.BalanceChangeUnspecified)
	default:
		Sponsor(evm, msg)
	}
	result, err := run.apply(evm, msg, gas)
	if err != nil {
		return res, err
	}
	if run.trace != nil {
		res.Trace = run.trace.root
	}
	if run.stopped {
		res.Stopped = true
		res.Input = run.input
		res.Receipt = &types.Receipt{GasUsed: msg.GasLimit - run.gasLeft}
		return res, nil
	}
	res.Receipt = &types.Receipt{GasUsed: result.UsedGas}
	if !result.Failed() {
		res.Receipt.Status = types.ReceiptStatusSuccessful
	}
	res.Receipt.Logs = slices.Clone(env.state.GetLogs(tx.Hash(), env.header.Number.Uint64(), common.Hash{}, env.header.Time))
	for _, l := range res.Receipt.Logs {
		l.TxHash = common.Hash{}
	}
	res.ReturnData = result.ReturnData
	res.Effects = watcher.Effects
	res.Halt = haltOf(result.Err)
	res.Cost = costOf(evm, msg, result.UsedGas)
	return res, nil
}

// costOf is what the sender of a message pays for an amount of gas, in wei.
func costOf(evm *vm.EVM, msg *core.Message, gas uint64) *big.Int {
	cost := new(big.Int).Mul(new(big.Int).SetUint64(gas), msg.GasPrice)
	return cost.Add(cost, rollupFee(evm, msg.RollupCostData, gas))
}

// rollupFee is the L1 fee and the operator fee of a transaction, in wei.
func rollupFee(evm *vm.EVM, data types.RollupCostData, gas uint64) *big.Int {
	cost := new(big.Int)
	if f := evm.Context.L1CostFunc; f != nil {
		if l1 := f(data, evm.Context.Time); l1 != nil {
			cost.Add(cost, l1)
		}
	}
	if f := evm.Context.OperatorCostFunc; f != nil {
		cost.Add(cost, f(gas, evm.Context.Time).ToBig())
	}
	return cost
}

// Sponsor changes the state so that the sender of a probe can send it: it has no code, and enough ether.
func Sponsor(evm *vm.EVM, msg *core.Message) {
	db := evm.StateDB
	if db.GetCodeSize(msg.From) > 0 {
		db.SetCode(msg.From, nil, tracing.CodeChangeUnspecified)
	}
	lacks := costOf(evm, msg, msg.GasLimit)
	if lacks.Add(lacks, msg.Value).Sub(lacks, db.GetBalance(msg.From).ToBig()).Sign() > 0 {
		wei, _ := uint256.FromBig(lacks) // after an overflow the message is refused
		db.AddBalance(msg.From, wei, tracing.BalanceChangeUnspecified)
	}
}

// standInS is the S of every stand-in. It compresses as badly as a real one, and is in the upper half of the curve's
// order, where no valid signature is.
var standInS = common.HexToHash("0xd1b54a32d192ed039e3779b97f4a7c15c2b2ae3d27d4eb4f85ebca6b165667e9").Big()

// IsProbe says whether a transaction whose sender is known stands in for a probe. A RemoteReader that runs it by itself
// has to call Sponsor first.
func IsProbe(tx *types.Transaction) bool {
	_, _, s := tx.RawSignatureValues()
	return s != nil && s.Cmp(standInS) == 0
}

// standIn returns a transaction with the size of the signed call, for which types.Sender returns call.From.
func (s *Session) standIn(call ProbeCall) (*types.Transaction, error) {
	if len(call.Raw) > 0 {
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(call.Raw); err != nil {
			return nil, err
		}
		if tx.Type() > types.SetCodeTxType || tx.Type() == types.BlobTxType {
			return nil, types.ErrTxTypeNotSupported
		}
		return tx, nil
	}
	tip := cmp.Or(call.Tip, common.Big0)
	d := &types.DynamicFeeTx{
		ChainID:    s.miner.chainConfig.ChainID,
		Nonce:      s.env.state.GetNonce(call.From),
		GasTipCap:  tip,
		GasFeeCap:  new(big.Int).Add(s.env.header.BaseFee, tip),
		Gas:        call.Gas,
		To:         call.To,
		Value:      cmp.Or(call.Value, common.Big0),
		Data:       call.Data,
		AccessList: call.AccessList,
		V:          common.Big1,
		R:          crypto.Keccak256Hash(call.From[:]).Big(), // so that the hash covers the sender
		S:          standInS,
	}
	if d.GasFeeCap.BitLen() > 128 || d.Value.BitLen() > 256 {
		return nil, core.ErrInsufficientFunds
	}
	var data types.TxData = d
	if len(call.AuthList) > 0 {
		if call.To == nil {
			return nil, core.ErrSetCodeTxCreate
		}
		word := uint256.MustFromBig
		data = &types.SetCodeTx{
			ChainID: word(d.ChainID), Nonce: d.Nonce, GasTipCap: word(tip), GasFeeCap: word(d.GasFeeCap), Gas: d.Gas, To: *d.To, Value: word(d.Value),
			Data: d.Data, AccessList: d.AccessList, AuthList: call.AuthList, V: word(d.V), R: word(d.R), S: word(d.S),
		}
	}
	tx := types.NewTx(data)
	nameSender(s.env.signer, tx, call.From)
	return tx, nil
}

// probeRun watches one run of a probe for the call that stops it.
type probeRun struct {
	caller               *common.Address
	stopAt               common.Address
	traced, user, signed bool
	effects, unlimited   bool

	hooks  tracing.Hooks
	trace  *callTrace     // nil: not traced
	frames []*vm.Contract // that have begun to run, by depth

	stopped bool
	input   []byte
	gasLeft uint64 // in all frames, at the stop
}

func newProbeRun(settings probeRun) *probeRun {
	r := &settings
	r.hooks.OnEnter = r.enter
	if r.traced {
		r.trace = &callTrace{maxCalls: maxProbeCalls, maxBytes: maxProbeBytes}
		r.hooks.OnExit = r.exit
	}
	return r
}

// apply runs the message. After a stop it returns nothing.
func (r *probeRun) apply(evm *vm.EVM, msg *core.Message, gas *core.GasPool) (*core.ExecutionResult, error) {
	defer func() {
		if r.stopped {
			recover()
		}
	}()
	return core.ApplyMessage(evm, msg, gas)
}

func (r *probeRun) enter(depth int, typ byte, from, to common.Address, input []byte, gas uint64, value *big.Int) {
	if r.trace != nil {
		r.trace.enter(depth, typ, from, to, input, gas, value)
	}
	if r.stopAt == (common.Address{}) || r.caller == nil {
		return
	}
	switch vm.OpCode(typ) {
	case vm.CALL, vm.CALLCODE, vm.DELEGATECALL, vm.STATICCALL:
		if depth > 0 && from == *r.caller && to == r.stopAt {
			r.stop(depth, input, gas)
		}
	}
	r.hooks.OnOpcode = r.begin
}

// begin sees only the first instruction after a call. No other hook leads to the gas that a frame keeps while it calls.
func (r *probeRun) begin(_ uint64, _ byte, _, _ uint64, scope tracing.OpContext, _ []byte, depth int, _ error) {
	r.hooks.OnOpcode = nil
	r.frames = append(r.frames[:depth-1], scope.(*vm.ScopeContext).Contract)
}

func (r *probeRun) exit(depth int, output []byte, gasUsed uint64, err error, reverted bool) {
	if !r.stopped {
		r.trace.exit(depth, output, gasUsed, err, reverted)
	}
}

// stop leaves the EVM by a panic. After EVM.Cancel each frame would run on to its next jump.
func (r *probeRun) stop(depth int, input []byte, gas uint64) {
	r.stopped = true
	r.input = bytes.Clone(input)
	r.gasLeft = gas
	for d, frame := range slices.Backward(r.frames[:depth]) {
		r.gasLeft += frame.Gas
		if r.trace != nil {
			r.trace.cut(d, r.gasLeft)
		}
	}
	panic("the probe has stopped")
}
