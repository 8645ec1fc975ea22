package stock

import (
	"cmp"
	"context"
	"errors"
	"math/big"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/vm"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const (
	// callWork is the gas that a call may use here. The client is better at longer ones, and slots need the processor.
	callWork = 2_000_000
	// callMemory is the highest offset or size that it may pass to another contract. It costs about callWork.
	callMemory = 1 << 20
	// callMisses is how many values it may lack. Each is a round trip.
	callMisses = 16
)

// SimpleCall is WatchCall for a call without fees or lists, in one run on the head's cached state. A call that reaches watch ends
// there. It is false if the client has to answer: the call is heavy, it fails, or the client might have another result.
func (f *front) SimpleCall(ctx context.Context, watch common.Address, call ethereum.CallMsg) (engine.WatchedCall, bool) {
	ctx = engine.Passive(ctx)
	head := f.callable(ctx)
	if head == nil || call.Gas > head.gas {
		return engine.WatchedCall{}, false
	}
	call.Gas = cmp.Or(call.Gas, head.gas)
	return f.call(ctx, head, watch, call)
}

// call is false if the client has to answer. That includes a call that reverts, as clients word that in their own ways.
func (f *front) call(ctx context.Context, head *callHead, watch common.Address, call ethereum.CallMsg) (engine.WatchedCall, bool) {
	db, r, err := f.users.stateAt(ctx, head.Root)
	if err != nil {
		return engine.WatchedCall{}, false
	}
	r.block, r.singles = db, callMisses
	block := core.NewEVMBlockContext(head.Header, f.e.chain, &head.Coinbase, f.e.config, db)
	block.BaseFee = new(big.Int) // as clients have it for a call without fees
	block.GetHash = knownHashes(block.GetHash)
	watcher := &callWatcher{watch: watch, precompiles: head.precompiles}
	evm := vm.NewEVM(block, db, f.e.config, vm.Config{NoBaseFee: true, Tracer: watcher.hooks()})
	var result *core.ExecutionResult
	r.completes(func() {
		result, _ = core.ApplyMessage(evm, &core.Message{
			From: call.From, To: call.To, Value: cmp.Or(call.Value, common.Big0), Data: call.Data, GasLimit: call.Gas,
			GasPrice: common.Big0, GasFeeCap: common.Big0, GasTipCap: common.Big0, SkipNonceChecks: true, SkipTransactionChecks: true,
		}, nil)
	})
	switch {
	case db.Error() != nil: // it has gone on with zero for a value
		return engine.WatchedCall{}, false
	case watcher.reached:
		return engine.WatchedCall{Reaches: true}, true
	case result == nil || result.Failed():
		return engine.WatchedCall{}, false
	}
	return engine.WatchedCall{Result: result.ReturnData}, true
}

// knownHashes interrupts a call for which an ancestor is missing. op-geth would give zero.
func knownHashes(get vm.GetHashFunc) vm.GetHashFunc {
	return func(number uint64) common.Hash {
		hash := get(number)
		if hash == (common.Hash{}) {
			panic(interruption{})
		}
		return hash
	}
}

// callWatcher interrupts a call before it gets heavy, and as soon as it has called an address. It counts gas, since a timer
// could stop neither a precompile, nor code without jumps.
type callWatcher struct {
	watch       common.Address
	precompiles vm.PrecompiledContracts

	reached bool
	work    uint64
}

func (w *callWatcher) hooks() *tracing.Hooks {
	return &tracing.Hooks{OnOpcode: w.onOpcode, OnEnter: w.onEnter, OnExit: w.onExit}
}

// argumentsOf is zero for what is no call. The last four arguments are the offsets and sizes of its input and output.
func argumentsOf(op vm.OpCode) int {
	switch op {
	case vm.CALL, vm.CALLCODE:
		return 7
	case vm.DELEGATECALL, vm.STATICCALL:
		return 6
	}
	return 0
}

// onOpcode comes before the operation, and before its memory is made.
func (w *callWatcher) onOpcode(_ uint64, op byte, _, cost uint64, scope tracing.OpContext, _ []byte, _ int, err error) {
	w.work += cost
	arguments := argumentsOf(vm.OpCode(op))
	if arguments == 0 || err != nil {
		interruptIf(w.work > callWork)
		return
	}
	stack := scope.StackData() // its cost includes the gas that it passes on, which onEnter takes off
	for _, bytes := range stack[len(stack)-arguments:][:4] {
		interruptIf(bytes.GtUint64(callMemory))
	}
}

func (w *callWatcher) onEnter(depth int, op byte, _, to common.Address, input []byte, gas uint64, _ *big.Int) {
	if depth > 0 && argumentsOf(vm.OpCode(op)) > 0 {
		w.work -= gas
	}
	if precompile, ok := w.precompiles[to]; ok {
		w.work += min(precompile.RequiredGas(input), callWork+1)
	}
	w.reached = to == w.watch
	interruptIf(w.reached || w.work > callWork)
}

// onExit leaves all failures but reverts to the client, also those that a contract catches. An opcode or an input that is refused
// here may be good in another version.
func (*callWatcher) onExit(_ int, _ []byte, _ uint64, err error, _ bool) {
	interruptIf(err != nil && !errors.Is(err, vm.ErrExecutionReverted))
}

func interruptIf(stop bool) {
	if stop {
		panic(interruption{})
	}
}
