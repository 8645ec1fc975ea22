package scripts

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

var sender, alice, witness = common.Address{1}, common.Address{2}, common.Address{3}

// script is one that a test writes, step by step.
type script struct {
	*program.Program
	t *testing.T
}

func (s script) input(signature string, args ...any) []byte {
	input, err := w3.MustNewFunc(signature, "").EncodeArgs(args...)
	require.NoError(s.t, err)
	return input
}

func (s script) cheat(signature string, args ...any) {
	input := s.input(signature, args...)
	s.Mstore(input, 0).Call(nil, cheatAddress, 0, 0, len(input), 0, 0).Op(vm.POP)
}

func (s script) callWitness() { s.Call(nil, witness, 0, 0, 0, 0, 0).Op(vm.POP) }

// run returns the state afterwards. In it, the witness has counted the calls of each account.
func (s script) run() types.GenesisAlloc {
	counts := program.New().Op(vm.CALLER, vm.SLOAD).Push(1).Op(vm.ADD, vm.CALLER, vm.SSTORE)
	w := NewWorld(1, types.GenesisAlloc{scriptAddress: {Code: s.Bytes()}, witness: {Code: counts.Bytes()}})
	newCheats(w, s.t.TempDir(), nil, sender)
	_, err := w.Call(sender, scriptAddress, nil)
	require.NoError(s.t, err)
	return w.Alloc()
}

func TestPranks(t *testing.T) {
	s := script{program.New(), t}
	s.cheat("prank(address)", alice)
	s.cheat("label(address,string)", alice, "a cheatcode does not use up a prank")
	s.callWitness()
	s.callWitness()
	s.cheat("startBroadcast()")
	s.callWitness()
	s.callWitness()
	s.Create2([]byte{byte(vm.STOP)}, 0).Op(vm.POP)
	s.Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.CREATE, vm.POP)
	s.cheat("stopBroadcast()")
	s.callWitness()

	after := s.run()
	for caller, calls := range map[common.Address]int64{alice: 1, sender: 2, scriptAddress: 2} {
		require.Equal(t, big.NewInt(calls), after[witness].Storage[common.BytesToHash(caller[:])].Big(), caller)
	}
	require.NotContains(t, after, alice, "a prank is no transaction")
	require.EqualValues(t, 4, after[sender].Nonce)
	require.Contains(t, after, crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256([]byte{byte(vm.STOP)})))
	require.Contains(t, after, crypto.CreateAddress(sender, 3))
}

func TestCheatsChangeTheState(t *testing.T) {
	s := script{program.New(), t}
	s.cheat("etch(address,bytes)", alice, []byte{1, 2})
	s.cheat("deal(address,uint256)", alice, big.NewInt(5))
	s.cheat("setNonce(address,uint64)", alice, uint64(9))
	s.cheat("resetNonce(address)", alice)
	s.cheat("store(address,bytes32,bytes32)", alice, common.Hash{1}, common.Hash{2})
	s.cheat("store(address,bytes32,bytes32)", alice, common.Hash{3}, common.Hash{4})
	s.cheat("store(address,bytes32,bytes32)", alice, common.Hash{3}, common.Hash{})
	want := types.Account{Code: []byte{1, 2}, Balance: big.NewInt(5), Nonce: 1, Storage: map[common.Hash]common.Hash{{1}: {2}}}
	require.Equal(t, want, s.run()[alice])
}

func TestCheatsRefuseWhatTheyCannotDo(t *testing.T) {
	s, w := script{t: t}, NewWorld(1, nil)
	newCheats(w, t.TempDir(), []string{"SET=true"}, sender)
	for want, input := range map[string][]byte{
		"is missing: add it":  s.input("ffi(string[])", []string{"ls"}),
		"artifacts.txt":       s.input("getCode(string)", "Missing"),
		"PATH is not set":     s.input("envString(string)", "PATH"),
		"SET is set, and can": s.input("envOr(string,bool)", "SET", false),
	} {
		_, err := w.Call(sender, cheatAddress, input)
		require.ErrorContains(t, err, want)
	}
}
