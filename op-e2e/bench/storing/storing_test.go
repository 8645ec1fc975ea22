// Package storing measures how slow to store a block of 60 Mgas can be, beside running it. Voters run and seal a block before
// they vote, but they store it afterwards, so no vote can refuse one for that. `make bench-storing` runs it.
//
// Each iteration is the next block of a chain, in a process of op-geth with a disk. op-geth keeps 128 states in memory, so
// fewer iterations miss its slowest writes. Storing includes making the block the head.
package storing

import (
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
)

const (
	// With so many transactions, op-node has them run in binary, which is quickest.
	txsPerBlock, txGas = 12, 5_000_000
	// existing is how many accounts or slots the genesis has for the kinds that change old ones.
	existing = 200_000
	// firstAccount is above the precompiles.
	firstAccount = 1 << 32
)

var contract = common.HexToAddress("0x5702e")

// kind of block. Its transactions repeat one step.
type kind struct {
	name    string
	stepGas int
	// step has the number of the repetition on the stack, and leaves it there.
	step func(p *program.Program)
	// genesis adds the state that the steps change. May be nil.
	genesis func(types.GenesisAlloc)
	// refills: blocks that are not measured first write the slots that the steps clear.
	refills bool
}

// write stores the call's third word in the slot of the repetition.
func write(p *program.Program) { p.Push(64).Op(vm.CALLDATALOAD, vm.DUP2, vm.SSTORE) }

// pay sends one wei to the account of a repetition, modulo a number.
func pay(modulo int) func(*program.Program) {
	return func(p *program.Program) {
		p.Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(1).Push(modulo).Op(vm.DUP7, vm.MOD).Push(firstAccount).Op(vm.ADD, vm.PUSH0, vm.CALL, vm.POP)
	}
}

// deploy creates a contract of the largest size, whose code has its own address.
func deploy(p *program.Program) {
	init := program.New().Op(vm.ADDRESS, vm.PUSH0, vm.MSTORE).Return(0, params.MaxCodeSize).Bytes()
	p.Mstore(init, 0).Push(len(init)).Op(vm.PUSH0, vm.PUSH0, vm.CREATE, vm.POP)
}

const freshSlotGas = 22_200

var kinds = []kind{
	{name: "fresh slots", stepGas: freshSlotGas, step: write},
	{name: "cleared slots", stepGas: 5_100, step: write, refills: true},
	{
		name: "changed slots", stepGas: 5_100,
		step: func(p *program.Program) { p.Op(vm.DUP1).Push(existing).Op(vm.DUP3, vm.MOD, vm.SSTORE) },
		genesis: func(alloc types.GenesisAlloc) {
			for i := range int64(existing) {
				alloc[contract].Storage[common.BigToHash(big.NewInt(i))] = common.MaxHash
			}
		},
	},
	{name: "new accounts", stepGas: 34_500, step: pay(firstAccount)},
	{name: "changed accounts", stepGas: 9_450, step: pay(existing), genesis: func(alloc types.GenesisAlloc) {
		for i := range int64(existing) {
			alloc[common.BigToAddress(big.NewInt(firstAccount+i))] = types.Account{Balance: common.Big1}
		}
	}},
	{name: "code", stepGas: 4_960_000, step: deploy},
	{name: "empty logs", stepGas: 425, step: func(p *program.Program) { p.Op(vm.PUSH0, vm.PUSH0, vm.LOG0) }},
	{name: "logs with topics", stepGas: 1_940, step: func(p *program.Program) {
		p.Op(vm.DUP1, vm.DUP1, vm.DUP1, vm.DUP1, vm.PUSH0, vm.PUSH0, vm.LOG4)
	}},
	{name: "log data", stepGas: 33_200, step: func(p *program.Program) { p.Push(4096).Op(vm.PUSH0, vm.LOG0) }},
	{name: "calldata", stepGas: int(params.TxCostFloorPerToken)}, // zeros: the DA footprint allows far fewer other bytes
}

// code repeats the step from the call's first word up to its second.
func (k kind) code() []byte {
	if k.step == nil {
		return nil
	}
	p := program.New().Op(vm.PUSH0, vm.CALLDATALOAD)
	_, loop := p.Jumpdest()
	k.step(p)
	return p.Push(1).Op(vm.ADD, vm.DUP1).Push(32).Op(vm.CALLDATALOAD, vm.GT).Push(loop).Op(vm.JUMPI).Bytes()
}

func stepsOf(stepGas int) int { return txGas / stepGas }

func BenchmarkStoring(b *testing.B) {
	for _, client := range []string{"op-geth", "stock-op-geth"} {
		for _, k := range kinds {
			b.Run(client+"/"+k.name, func(b *testing.B) { measure(b, start(b, client, k), k) })
		}
	}
}

func measure(b *testing.B, c *chain, k kind) {
	var ran, sealed, stored []time.Duration
	next, written, gas := 1, 1, uint64(0)
	for b.Loop() {
		steps, value := stepsOf(k.stepGas), 1
		if k.refills {
			value = 0
			for written < next+txsPerBlock*steps {
				c.extend(b, calls(&written, stepsOf(freshSlotGas), 1))
			}
		}
		data := calls(&next, steps, value)
		if k.step == nil {
			data = slices.Repeat([][]byte{make([]byte, steps)}, txsPerBlock)
		}
		took := c.extend(b, data)
		ran, sealed, stored, gas = append(ran, took.run), append(sealed, took.seal), append(stored, took.store), took.gas
	}
	b.ReportMetric(float64(gas)/1e6, "Mgas")
	b.ReportMetric(median(ran), "run-ms")
	b.ReportMetric(median(sealed), "seal-ms")
	b.ReportMetric(median(stored), "store-ms")
	b.ReportMetric(slices.Max(stored).Seconds()*1000, "slowest-store-ms")
	b.ReportMetric(median(stored)/median(ran), "store/run")
	b.ReportMetric(median(stored)/(median(ran)+median(sealed)), "store/check")
	b.ReportMetric(0, "ns/op") // of all together: says nothing
}

func median(all []time.Duration) (ms float64) {
	return slices.Sorted(slices.Values(all))[len(all)/2].Seconds() * 1000
}

// calls returns the data of a block's transactions, and advances the number of the next repetition.
func calls(next *int, steps, value int) (data [][]byte) {
	word := func(n int) []byte { return common.BigToHash(big.NewInt(int64(n))).Bytes() }
	for range txsPerBlock {
		data = append(data, slices.Concat(word(*next), word(*next+steps), word(value)))
		*next += steps
	}
	return data
}

// chain is that of a running client.
type chain struct {
	*enginetest.Chain
	engine engine.Engine
	nonce  uint64
}

type times struct {
	run, seal, store time.Duration
	gas              uint64
}

// extend takes a block through a voter's stages.
func (c *chain) extend(b *testing.B, data [][]byte) (took times) {
	ctx := b.Context()
	var txs [][]byte
	for _, d := range data {
		txs = append(txs, c.Call(0, c.nonce, contract, d, txGas*5/4))
		c.nonce++
	}
	head, err := c.engine.Head(ctx)
	require.NoError(b, err)
	session, err := c.engine.Open(ctx, head.ID(), c.Attributes(head))
	require.NoError(b, err)

	began := time.Now()
	results, err := session.Execute(ctx, txs, false)
	took.run = time.Since(began)
	require.NoError(b, err)
	for _, r := range results {
		require.NoError(b, r.Err)
		require.Equal(b, types.ReceiptStatusSuccessful, r.Status)
	}

	began = time.Now()
	envelope, err := session.Seal(ctx)
	took.seal = time.Since(began)
	require.NoError(b, err)

	hash := envelope.ExecutionPayload.BlockHash
	began = time.Now()
	require.NoError(b, c.engine.Insert(ctx, hash))
	require.NoError(b, c.engine.SetHead(ctx, hash, common.Hash{}, common.Hash{}))
	took.store = time.Since(began)
	took.gas = uint64(envelope.ExecutionPayload.GasUsed)
	return took
}

// start runs a program of build/programs on a new chain, without peers.
func start(b *testing.B, client string, k kind) *chain {
	path := filepath.Join("..", "..", "..", "build", "programs", client)
	if _, err := os.Stat(path); err != nil {
		b.Skipf("needs ops/scripts/programs.sh %s", client)
	}
	c := &chain{Chain: enginetest.NewChain(901, 1)}
	c.Genesis.Alloc[contract] = types.Account{Code: k.code(), Balance: big.NewInt(params.Ether), Storage: map[common.Hash]common.Hash{}}
	if k.genesis != nil {
		k.genesis(c.Genesis.Alloc)
	}
	c.Rollup.Genesis.L2.Hash = c.Genesis.ToBlock().Hash()
	genesis, err := json.Marshal(c.Genesis)
	require.NoError(b, err)
	dir, secret := b.TempDir(), [32]byte{1}
	file := func(name, content string) string {
		require.NoError(b, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		return filepath.Join(dir, name)
	}
	out, err := exec.CommandContext(b.Context(), path, "init", "--datadir", dir, file("genesis.json", string(genesis))).CombinedOutput()
	require.NoError(b, err, "%s", out)

	port, err := freeport.ReserveRow(2)
	require.NoError(b, err)
	cmd := exec.CommandContext(b.Context(), path, "--datadir", dir, "--config", file("no-peers.toml", "[Node.P2P]\nListenAddr = \"\"\n"),
		"--nodiscover", "--maxpeers=0", "--nat=none", "--ipcdisable", "--syncmode=full", "--authrpc.jwtsecret", file("jwt", hexutil.Encode(secret[:])),
		fmt.Sprint("--authrpc.port=", port), "--ws", fmt.Sprint("--ws.port=", port+1), "--ws.api=eth,net,web3,txpool,debug")
	child, err := devnet.StartCommand(client, cmd, func(string) {})
	require.NoError(b, err)
	b.Cleanup(child.Kill)

	auth, quiet := fmt.Sprint("ws://127.0.0.1:", port), log.NewLogger(log.DiscardHandler())
	if client == "op-geth" {
		c.engine, err = engine.Dial(b.Context(), quiet, c.Rollup, auth, secret, engine.Options{})
	} else {
		c.engine, err = stock.Dial(b.Context(), stock.Config{Rollup: c.Rollup, Auth: auth, JWT: secret, Public: fmt.Sprint("ws://127.0.0.1:", port+1), Log: quiet})
	}
	require.NoError(b, err)
	b.Cleanup(c.engine.Close)
	return c
}
