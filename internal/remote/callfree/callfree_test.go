package callfree

import (
	"bytes"
	"encoding/json"
	"math/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
)

func TestCompiledContracts(t *testing.T) {
	for name, functions := range map[string]map[string]bool{
		"InteropTestTokenV2": {"transfer(address,uint256)": true, "approve(address,uint256)": true, "permit(address,address,uint256,uint256,uint8,bytes32,bytes32)": false},
		"SyncRouterV2":       {"version()": true, "tip()": false, "tryCall(uint256,address,uint32,bytes)": false},
		"Proxy":              {"transfer(address,uint256)": false},
	} {
		data, err := os.ReadFile(filepath.Join("..", "..", "..", "build", "contracts", "forge-artifacts", name+".sol", name+".json"))
		require.NoError(t, err, "run `make contracts`")
		var artifact struct {
			DeployedBytecode struct{ Object hexutil.Bytes }
		}
		require.NoError(t, json.Unmarshal(data, &artifact))
		for signature, want := range functions {
			require.Equal(t, want, Proves(artifact.DeployedBytecode.Object, [4]byte(crypto.Keccak256([]byte(signature)))), "%s.%s", name, signature)
		}
	}
	require.False(t, Proves(types.AddressToDelegation(common.Address{}), [4]byte{}))
	require.False(t, Proves([]byte{byte(vm.JUMPDEST), byte(vm.PUSH0), byte(vm.PUSH0), byte(vm.JUMP)}, [4]byte{}), "a stack that grows for ever ends the proof")
}

// calls has the EVM say whether code gets to a call.
func calls(code, input []byte) (did bool) {
	hooks := &tracing.Hooks{OnOpcode: func(_ uint64, op byte, _, _ uint64, _ tracing.OpContext, _ []byte, depth int, _ error) {
		did = did || vm.OpCode(op) == vm.CALL || depth > 1
	}}
	_, _, _ = runtime.Execute(code, input, &runtime.Config{GasLimit: 5000, EVMConfig: vm.Config{Tracer: hooks}})
	return did
}

// drawn has blocks of 16 bytes, which branch by the selector, the arguments and constants.
func drawn(rng *rand.Rand) []byte {
	const blocks, size = 6, 16
	word := func() []vm.OpCode {
		return [][]vm.OpCode{
			{vm.PUSH0, vm.CALLDATALOAD, vm.PUSH1, 224, vm.SHR}, {vm.PUSH1, vm.OpCode(rng.Intn(3))}, {vm.PUSH1, vm.OpCode(rng.Intn(3))},
			{vm.PUSH1, 4, vm.CALLDATALOAD}, {vm.PUSH0, vm.CALLDATALOAD}, {vm.PUSH0, vm.PUSH1, 1, vm.SWAP1, vm.POP}, {vm.PUSH0, vm.CALLDATASIZE, vm.DUP2},
		}[rng.Intn(7)]
	}
	code := bytes.Repeat([]byte{byte(vm.JUMPDEST)}, blocks*size)
	for i := range blocks {
		test := []vm.OpCode{vm.EQ, vm.LT, vm.GT, vm.AND, vm.XOR, vm.SHR}[rng.Intn(6)]
		branch := slices.Concat(word(), word(), []vm.OpCode{test, vm.PUSH1, vm.OpCode(size * rng.Intn(blocks)), vm.JUMPI})
		for j, op := range [][]vm.OpCode{branch, branch, branch, {vm.STOP}, {vm.CALL}}[rng.Intn(5)] {
			code[i*size+1+j] = byte(op)
		}
	}
	return code
}

func TestProofsHoldInTheEVM(t *testing.T) {
	rng, proved := rand.New(rand.NewSource(1)), 0
	for range 2000 {
		code, selector := drawn(rng), [4]byte{3: byte(rng.Intn(3))}
		if bytes.Contains(code, []byte{byte(vm.CALL)}) && Proves(code, selector) {
			proved++
			require.False(t, calls(code, selector[:]) || calls(code, append(selector[:], 1)), "%x with %x", code, selector)
		}
	}
	require.Greater(t, proved, 200)
}

func FuzzProves(f *testing.F) {
	f.Add(drawn(rand.New(rand.NewSource(1))), []byte{0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, code, input []byte) {
		var selector [4]byte
		copy(selector[:], input)
		require.False(t, Proves(code, selector) && calls(code, input))
	})
}
