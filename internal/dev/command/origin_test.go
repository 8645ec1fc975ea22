package command

import (
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

const (
	secret          = "s3cret-key"
	codeUnavailable = -32002
	originKeys      = 40 // the slots that store has at an origin
)

var (
	// store returns the slot that its input names. Given a value too, it writes that, and logs the key.
	store = devtest.Contract{Address: common.HexToAddress("0xc0de01"), Code: common.FromHex("366040146011575f35545f5260205ff3005b6020355f35555f355f5fa100")}
	// blockHash returns that of the number in its input.
	blockHash = devtest.Contract{Address: common.HexToAddress("0xc0de02"), Code: program.New().Op(vm.PUSH0, vm.CALLDATALOAD, vm.BLOCKHASH, vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes()}

	firstUser     = common.HexToAddress("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266")
	whale, victim = common.HexToAddress("0xaaaa01"), common.HexToAddress("0xaaaa02")
)

func words(all ...uint64) (data []byte) {
	for _, n := range all {
		data = append(data, word(n).Bytes()...)
	}
	return data
}

func storing(key, value uint64) devtest.Tx { return devtest.Call(store.Address, words(key, value)) }

func number(c *devtest.Client, tx devtest.Tx, block any) uint64 {
	return devtest.Ask[common.Hash](c, "eth_call", tx, block).Big().Uint64()
}

func slotAt(c *devtest.Client, key uint64, block any) uint64 {
	return number(c, devtest.Call(store.Address, words(key)), block)
}

func slot(c *devtest.Client, key uint64) uint64 { return slotAt(c, key, "latest") }

// block has the fields on which clients agree.
type block struct {
	Number, Timestamp, GasUsed hexutil.Uint64
	Hash, ParentHash           common.Hash
	BaseFeePerGas              *hexutil.Big
}

func blockAt(c *devtest.Client, at any) *block {
	return devtest.Ask[*block](c, "eth_getBlockByNumber", at, false)
}

// origin is a live chain, which has none of our contracts, and has not crossed Lagoon.
type origin struct {
	*devtest.Client
	*gate
	id     uint64
	old    *types.Receipt // of a write to the key 77
	pinned *block         // the head when it was made
}

func (o *origin) at(number hexutil.Uint64) string { return fmt.Sprintf("%s@%d", o.url, number) }

// startChain starts one that has anvil's methods, with about that block as its head.
type startChain func(t testing.TB, id, number, timestamp uint64) *devtest.Client

func ourChain(t testing.TB, id, number, timestamp uint64) *devtest.Client {
	c := start(t, fmt.Sprint("--chains=", id), fmt.Sprint("--timestamp=", timestamp-number)).a
	c.Do("anvil_setBlockTimestampInterval", 1)
	c.Do("anvil_mine", number)
	c.Do("anvil_setCode", intent.RouterV2, "0x")
	for _, proxy := range []common.Address{predeploys.CrossL2InboxAddr, predeploys.L2toL2CrossDomainMessengerAddr} {
		c.Do("anvil_setStorageAt", proxy, syncrouter.ImplementationSlot, word(0))
	}
	return c
}

func anvilChain(t testing.TB, id, number, timestamp uint64) *devtest.Client {
	c, _ := startAnvil(t, fmt.Sprint("--chain-id=", id), fmt.Sprint("--number=", number), fmt.Sprint("--timestamp=", timestamp))
	if id == 10 { // the other is no rollup. An old L1Block does not know our deposit, and these proxies have no implementation
		for _, last := range []string{"15", "22", "23", "24", "25"} {
			c.Do("anvil_setCode", "0x42000000000000000000000000000000000000"+last, "0x5f5ffd")
		}
	}
	return c
}

func newOrigin(t testing.TB, c *devtest.Client) *origin {
	o := &origin{Client: c, gate: newGate(t, c.URL), id: uint64(devtest.Ask[hexutil.Uint64](c, "eth_chainId"))}
	c.Do("anvil_setBlockTimestampInterval", 2)
	for _, contract := range append([]devtest.Contract{store, blockHash}, devtest.Contracts...) {
		c.Do("anvil_setCode", contract.Address, hexutil.Bytes(contract.Code))
	}
	for key := range uint64(originKeys) {
		c.Do("anvil_setStorageAt", store.Address, word(key), word(o.id*100+key))
	}
	c.Do("anvil_setStorageAt", devtest.Counter.Address, "0x0", word(o.id))
	for _, account := range []common.Address{whale, victim, {}} {
		c.Do("anvil_setBalance", account, "0x56bc75e2d63100000")
	}
	c.Do("anvil_setNonce", victim, "0x5")
	c.Do("anvil_mine", 600)
	o.old = o.write(firstUser, storing(77, 1))
	c.Do("anvil_mine", 8)
	o.pinned = blockAt(c, "latest")
	return o
}

func (o *origin) write(from common.Address, tx devtest.Tx) *types.Receipt {
	return devtest.Ask[*types.Receipt](o.Client, "eth_sendTransactionSync", tx.With("from", from))
}

// forked starts the command with an empty cache.
func forked(t testing.TB, args ...string) *running {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	return start(t, args...)
}

func requireBlames(t testing.TB, o *origin, cause string, err error) {
	t.Helper()
	var answer *gethrpc.JsonError
	require.ErrorAs(t, err, &answer)
	require.Equal(t, codeUnavailable, answer.Code, answer.Message)
	require.Regexp(t, fmt.Sprintf("origin of chain %d at 127.0.0.1:.*(%s)", o.id, cause), answer.Message)
	require.NotRegexp(t, secret+"|revert", answer.Message)
}
