package stock

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
)

// No specification says what an eth_call sees of its block, or how much gas it gets. Clients differ in that by version and by
// their flags. So at each head, the client and op-node first run the same sample.

// callHead is a head that has been compared.
type callHead struct {
	*types.Header
	precompiles vm.PrecompiledContracts
	// gas is what the client gives a call at most. 0: the client answers all calls.
	gas uint64
}

// sampleGas is enough for the sample, and below any client's limit.
const sampleGas = 1_000_000

// sampleCode is init code that returns a word for each opcode of the environment. The first one is its gas.
var sampleCode = func() []byte {
	p, size := program.New(), 0
	keep := func(p *program.Program) {
		p.Push(size).Op(vm.MSTORE)
		size += 32
	}
	for _, op := range []vm.OpCode{
		vm.GAS, vm.ADDRESS, vm.ORIGIN, vm.CALLER, vm.CALLVALUE, vm.GASPRICE, vm.COINBASE, vm.TIMESTAMP, vm.NUMBER, vm.PREVRANDAO,
		vm.GASLIMIT, vm.CHAINID, vm.BASEFEE, vm.BLOBBASEFEE,
	} {
		keep(p.Op(op))
	}
	keep(p.Push(0).Op(vm.BLOBHASH))
	keep(p.Push(1).Op(vm.NUMBER, vm.SUB, vm.BLOCKHASH))
	keep(p.Op(vm.ORIGIN, vm.BALANCE))
	keep(p.Op(vm.COINBASE, vm.BALANCE))
	keep(p.Op(vm.GAS))
	return p.Return(0, size).Bytes()
}()

// callable returns the client's head, if calls get the client's answers here. Nobody waits for a comparison that is under way.
func (f *front) callable(ctx context.Context) *callHead {
	if f.e.differed.Load() {
		return nil
	}
	header := f.users.exactHead(ctx)
	if header == nil {
		return nil
	}
	head := f.compared.Load()
	if head == nil || head.Header != header {
		if !f.comparing.TryLock() {
			return nil
		}
		defer f.comparing.Unlock()
		head = f.compare(ctx, header)
		f.compared.Store(head)
	}
	if head.gas == 0 {
		return nil
	}
	return head
}

func (f *front) compare(ctx context.Context, header *types.Header) *callHead {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTime) // its outcome is that of all users
	defer cancel()
	head := &callHead{Header: header, precompiles: vm.ActivePrecompiledContracts(f.e.config.Rules(header.Number, true, header.Time))}
	var err error
	if head.gas, err = f.clientsGas(ctx, head); err != nil {
		f.e.log.Debug("The client answers this block's calls itself", "block", header.Number, "reason", err)
	}
	return head
}

// clientsGas returns what the client gives a call that names no gas. It fails if the client may run calls in another way.
func (f *front) clientsGas(ctx context.Context, head *callHead) (uint64, error) {
	var (
		schedule       upgrades.Schedule
		named, unnamed hexutil.Bytes
		at, code       = rpc.BlockNumberOrHashWithHash(head.Hash(), false), hexutil.Bytes(sampleCode)
	)
	err := batch(ctx, f.users, []rpc.BatchElem{
		{Method: "eth_config", Result: &schedule},
		{Method: "eth_call", Args: []any{map[string]any{"input": code, "gas": hexutil.Uint64(sampleGas)}, at}, Result: &named},
		{Method: "eth_call", Args: []any{map[string]any{"input": code}, at}, Result: &unnamed},
	})
	if err != nil {
		return 0, err
	}
	if !schedule.Agrees(f.e.rollup, head.Time) {
		return 0, errors.New("the client has other upgrades than op-node")
	}
	ours, ok := f.call(ctx, head, common.MaxAddress, ethereum.CallMsg{Gas: sampleGas, Data: sampleCode})
	if !ok || !bytes.Equal(ours.Result, named) || len(unnamed) != len(named) {
		return 0, fmt.Errorf("a sample call gives %s here, and %s at the client", ours.Result, named)
	}
	gasIn := func(answer []byte) uint64 { return binary.BigEndian.Uint64(answer[24:32]) }
	return sampleGas + gasIn(unnamed) - gasIn(named), nil
}
