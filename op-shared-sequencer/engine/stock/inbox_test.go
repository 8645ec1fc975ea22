package stock

import (
	"encoding/json"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/nuts"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

func builtCode(t *testing.T, name string) []byte {
	data, err := os.ReadFile("../../../build/contracts/forge-artifacts/" + name + ".sol/" + name + ".json")
	require.NoError(t, err, "run make contracts")
	var artifact struct {
		DeployedBytecode struct{ Object hexutil.Bytes }
	}
	require.NoError(t, json.Unmarshal(data, &artifact))
	return artifact.DeployedBytecode.Object
}

// lagoonsInbox runs the creation code that the upgrade passes to deploy(bytes32,bytes).
func lagoonsInbox(t *testing.T) []byte {
	var bundle struct {
		Transactions []struct {
			Intent string
			Data   hexutil.Bytes
		}
	}
	require.NoError(t, json.Unmarshal(nuts.LagoonNUTBundleJSON, &bundle))
	for _, tx := range bundle.Transactions {
		if strings.Contains(tx.Intent, "Deploy CrossL2Inbox") {
			code, _, _, err := runtime.Create(tx.Data[4+3*32:], nil)
			require.NoError(t, err)
			return code
		}
	}
	require.FailNow(t, "the upgrade deploys no inbox")
	return nil
}

// opcodes leaves out the data of pushes, and Solidity's metadata. That follows an INVALID, and has no JUMPDEST by which to get there.
func opcodes(t *testing.T, code []byte) (ops []vm.OpCode) {
	end := len(code) - 2 - int(code[len(code)-1])
	require.EqualValues(t, vm.INVALID, code[end-1])
	require.NotContains(t, code[end:], byte(vm.JUMPDEST))
	for pc := 0; pc < end; pc++ {
		op := vm.OpCode(code[pc])
		ops = append(ops, op)
		if op.IsPush() {
			pc += int(op - vm.PUSH0)
		}
	}
	return ops
}

// inboxBench has an inbox behind its proxy. The checksums of its messages have a value, as an earlier inbox may have left them.
type inboxBench struct {
	*coldBench
	nonce uint64
}

var (
	firstInbox, secondInbox = common.Address{0xc0, 1}, common.Address{0xc0, 2}
	leftOver                = common.Hash{31: 7}
)

const inboxMessages = 40

func inboxMessage(i int) (calldata []byte, access messages.Access) {
	m := messages.Message{Identifier: messages.Identifier{BlockNumber: uint64(i), ChainID: eth.ChainIDFromUInt64(902)}}
	selector := crypto.Keccak256([]byte("validateMessage((address,uint256,uint256,uint256,uint256),bytes32)"))[:4]
	return slices.Concat(selector, make([]byte, 32), word(i).Bytes(), make([]byte, 64), word(902).Bytes(), make([]byte, 32)), m.Access()
}

func checksumOf(i int) common.Hash {
	_, access := inboxMessage(i)
	return common.Hash(access.Checksum)
}

func newInboxBench(t *testing.T, first, second []byte) *inboxBench {
	chain := coldChain()
	adminSlot := common.HexToHash("0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103")
	storage := map[common.Hash]common.Hash{implementationSlot: common.BytesToHash(firstInbox[:]), adminSlot: common.BytesToHash(chain.Accounts[1].Addr[:])}
	for i := range inboxMessages {
		storage[checksumOf(i)] = leftOver
	}
	chain.Genesis.Alloc[predeploys.CrossL2InboxAddr] = types.Account{Code: builtCode(t, "Proxy"), Storage: storage, Balance: new(big.Int)}
	chain.Genesis.Alloc[firstInbox] = types.Account{Code: first, Balance: new(big.Int)}
	chain.Genesis.Alloc[secondInbox] = types.Account{Code: second, Balance: new(big.Int)}
	return &inboxBench{coldBench: newColdBenchOn(t, chain)}
}

func (b *inboxBench) toInbox(data []byte, declared ...messages.Access) []byte {
	list := types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList(declared)}}
	raw, err := b.chain.Tx(0, &types.DynamicFeeTx{Nonce: b.nonce, To: &predeploys.CrossL2InboxAddr, Gas: 200_000, Data: data, AccessList: list}).MarshalBinary()
	require.NoError(b.t, err)
	b.nonce++
	return raw
}

func (b *inboxBench) validates(message int) []byte {
	data, access := inboxMessage(message)
	return b.toInbox(data, access)
}

// Sealing fails unless the client, which reads the true values, has the same receipts.
func TestStatelessInboxes(t *testing.T) {
	t.Parallel()
	var shown []common.Hash
	for _, code := range [][]byte{lagoonsInbox(t), builtCode(t, "CrossL2Inbox")} {
		shown = append(shown, crypto.Keccak256Hash(code))
		require.Contains(t, statelessInboxes, crypto.Keccak256Hash(code), "add %s, if the rest of this test passes with it", crypto.Keccak256Hash(code))
		ops := opcodes(t, code)
		for _, writes := range []vm.OpCode{vm.SSTORE, vm.DELEGATECALL, vm.CALLCODE, vm.CALL, vm.SELFDESTRUCT} {
			require.NotContains(t, ops, writes)
		}
		b := newInboxBench(t, code, nil)
		s := b.run(nil, b.validates(0))
		require.Zero(t, b.include(s, b.validates(1)), "round trips")
		var many [][]byte
		for i := 2; i < inboxMessages; i++ {
			many = append(many, b.validates(i))
		}
		require.Zero(t, b.execute(s, many...), "round trips")
		b.seal(s)
	}
	require.ElementsMatch(t, statelessInboxes, slices.Compact(shown))
}

func TestAnUpgradedInboxIsRead(t *testing.T) {
	t.Parallel()
	logsSlot := program.New().Op(vm.PUSH0, vm.CALLDATALOAD, vm.SLOAD, vm.PUSH0, vm.PUSH0, vm.LOG1).Bytes()
	b := newInboxBench(t, lagoonsInbox(t), logsSlot)
	reads := func(s engine.Session, message int) {
		r, err := s.Include(t.Context(), b.toInbox(checksumOf(message).Bytes()))
		require.NoError(t, err)
		require.Equal(t, leftOver, r.Logs[0].Topics[0])
	}
	b.seal(b.run(nil, b.validates(0)))

	upgrade := slices.Concat(crypto.Keccak256([]byte("upgradeTo(address)"))[:4], common.LeftPadBytes(secondInbox[:], 32))
	s := b.run(nil, b.validates(1), b.chain.Call(1, 0, predeploys.CrossL2InboxAddr, upgrade, 200_000))
	reads(s, 0) // which an earlier block has skipped
	reads(s, 2)
	b.seal(s)

	s = b.run(nil)
	reads(s, 1)
	b.seal(s)
}
