package command

import (
	"fmt"
	mrand "math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
)

var installFoundry = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("ops/scripts/npm.sh", "packages/gateway-e2e")
	cmd.Dir = root
	return cmd.CombinedOutput()
})

func foundryTool(t testing.TB, name string, args ...string) *exec.Cmd {
	out, err := installFoundry()
	require.NoError(t, err, "%s", out)
	path := fmt.Sprintf("%s/packages/gateway-e2e/node_modules/@foundry-rs/%s-%s-%s/bin/%[2]s", root, name, runtime.GOOS, runtime.GOARCH)
	require.NoError(t, os.Chmod(path, 0o755))
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "FOUNDRY_OFFLINE=true")
	if name == "cast" {
		cmd.Env = append(cmd.Env, "FOUNDRY_NETWORK=optimism")
	}
	return cmd
}

func startAnvil(t testing.TB, args ...string) (*devtest.Client, *exec.Cmd) {
	if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--chain-id") }) {
		args = append(args, "--chain-id=901")
	}
	cmd := foundryTool(t, "anvil", append(args, "--port=0")...)
	return devtest.Dial(t, "http://"+devtest.Start(t, cmd, `Listening on (\S+)`)), cmd
}

// Stage: all
func TestCastLeadsToTheTrace(t *testing.T) {
	r := deployed(t)
	cast := func(args ...string) string {
		out, _ := foundryTool(t, "cast", append(args, "-r", r.a.URL)...).CombinedOutput()
		return string(out)
	}
	const hint = "See all chains with: sharedseq-dev trace"
	require.Contains(t, cast("call", "--trace", devtest.Forward.Address.Hex(), fmt.Sprint(countOnB["data"])), hint)
	require.Contains(t, cast("run", "--quick", r.a.Send(countOnB).Hex()), hint)
	require.Contains(t, cast("run", r.a.Send(through(devtest.Forward, devtest.Burn.On(902), nil)).Hex()), hint, "an abort")
	require.Contains(t, cast("run", r.a.Send(through(devtest.Forward, devtest.Fail.On(902), calltree.ErrorData("too little"))).Hex()), "[Revert] too little")
}

// pair gives the same calls to us and to anvil. It steers around the differences that docs/dev.md lists, and around no others.
type pair struct {
	*testing.T
	*mrand.Rand
	ours, theirs *devtest.Client
	users        []common.Address // the first two are unlocked
	snapshots    []any
	time         uint64
	repeats      int
	origin       *origin // nil unless both are forks
}

// both returns the answer, which is an error's code and data, or else the result as far as T has its fields.
func both[T any](p *pair, method string, args ...any) (result T, refused bool) {
	p.Helper()
	ask := func(c *devtest.Client) (result T, failure []any) {
		if err := c.Call(&result, method, args...); err != nil {
			var answer *gethrpc.JsonError
			require.ErrorAs(p, err, &answer)
			failure = []any{answer.Code, answer.Data}
			if answer.Code == codeUnavailable {
				require.Contains(p, answer.Message, "missing trie node", "every other fault passes")
			}
		}
		return result, failure
	}
	want, expected := ask(p.theirs)
	result, failure := ask(p.ours)
	for failure != nil && failure[0] == codeUnavailable { // an origin has failed, and that has to leave no trace
		p.repeats++
		result, failure = ask(p.ours)
	}
	require.Equal(p, expected, failure, "%s %v", method, args)
	require.Equal(p, want, result, "%s %v", method, args)
	return result, failure != nil
}

func (p *pair) do(method string, args ...any) any {
	p.Helper()
	result, _ := both[any](p, method, args...)
	return result
}

func oneOf[T any](p *pair, choices ...T) T { return choices[p.IntN(len(choices))] }

func (p *pair) under(name string) string { return oneOf(p, "anvil_", "hardhat_") + name }

// prepareBlock chooses the time and base fee.
func (p *pair) prepareBlock() {
	p.time += oneOf[uint64](p, 1, 12, week)
	p.do(oneOf(p, "evm_", "anvil_")+"setNextBlockTimestamp", p.time)
	p.do(p.under("setNextBlockBaseFeePerGas"), oneOf[hexutil.Uint64](p, 0, 7, params.GWei, 3*params.GWei))
}

// key is one of store, which has half of them at an origin.
func (p *pair) key() uint64 { return p.Uint64N(2 * originKeys) }

func (p *pair) transaction() devtest.Tx {
	callee := oneOf(p, devtest.Counter.Address, devtest.Fail.Address, oneOf(p, p.users...), store.Address, store.Address)
	data := oneOf(p, nil, calltree.ErrorData("no"), []byte{1, 2, 3, 4})
	if callee == store.Address {
		data = oneOf(p, words(p.key()), words(p.key(), p.Uint64N(3)))
	}
	creation := devtest.Tx{"data": hexutil.Bytes(program.New().ReturnViaCodeCopy(devtest.Counter.Code).Bytes())}
	return oneOf(p, devtest.Call(callee, data), through(devtest.Forward, callee, data), through(devtest.Catch, callee, data), through(devtest.Late, callee, data), creation)
}

// outcome is a receipt without what the deposit at the start of each block changes.
type outcome struct {
	Status, GasUsed, EffectiveGasPrice, BlockNumber, From, To, ContractAddress, Type any
	Logs                                                                             []struct{ Address, Topics, Data, LogIndex any }
}

func (p *pair) send() {
	p.prepareBlock()
	tx := p.transaction().With("from", oneOf(p, p.users...)).With("gas", "0x80000").With("value", oneOf(p, "0x0", "0x0", "0x5", "0xffffffffffffffffffffffff"))
	tx = oneOf(p, tx.With("gasPrice", "0x77359400"), tx.With("maxFeePerGas", "0xffffffff").With("maxPriorityFeePerGas", "0x9"), tx.With("maxFeePerGas", "0xffffffff"))
	if _, refused := both[outcome](p, "eth_sendTransactionSync", tx); refused {
		p.do("evm_mine") // a revert treats a chosen time differently
	}
}

// sendByHand mines several transactions in one block, by their tips.
func (p *pair) sendByHand() {
	p.do("evm_setAutomine", false)
	p.prepareBlock()
	var hashes []any
	for i, tip := range p.Perm(2) {
		tx := p.transaction().With("from", p.users[i]).With("gas", "0x80000").With("gasPrice", hexutil.Uint64(4*params.GWei+tip))
		hashes = append(hashes, p.do("eth_sendRawTransaction", p.do("eth_signTransaction", tx)))
		p.do("eth_getTransactionCount", p.users[i], "pending")
	}
	if p.IntN(2) == 0 {
		p.do("anvil_dropTransaction", hashes[0])
	}
	p.do(p.under("getAutomine"))
	p.do("evm_mine")
	for _, hash := range hashes {
		both[*outcome](p, "eth_getTransactionReceipt", hash)
	}
	p.do("evm_setAutomine", true)
}

func (p *pair) set() {
	user, stranger := oneOf(p, p.users...), oneOf(p, p.users[2:]...)
	oneOf(p,
		func() { p.do(p.under("setBalance"), user, hexutil.Uint64(params.Ether+p.Uint64N(1000))) },
		func() { p.do(p.under("setBalance"), stranger, "0x0") },
		func() { p.do(p.under("setNonce"), user, hexutil.Uint64(p.Uint64N(1<<30))) },
		func() {
			p.do(p.under("setCode"), stranger, oneOf[hexutil.Bytes](p, nil, devtest.Counter.Code, devtest.Fail.Code))
		},
		func() { p.do(p.under("setStorageAt"), devtest.Counter.Address, "0x0", word(p.Uint64N(3))) },
		func() { p.do(p.under("setStorageAt"), devtest.Late.Address, "0x0", word(p.time+100)) },
		func() { p.do(p.under("setStorageAt"), store.Address, word(p.key()), word(p.Uint64N(3))) },
		func() { p.do(p.under("impersonateAccount"), stranger) },
		func() { p.do(p.under(oneOf(p, "impersonateAccount", "stopImpersonatingAccount")), stranger) },
	)()
}

func (p *pair) mine() {
	p.prepareBlock()
	p.do("anvil_setBlockTimestampInterval", 1+p.IntN(100))
	p.do(p.under("mine"), hexutil.Uint64(1+p.IntN(3)))
	p.do("anvil_removeBlockTimestampInterval")
}

// jump lets time pass as well, so the blocks differ, and are taken back.
func (p *pair) jump() {
	id, seconds := p.do("evm_snapshot"), week*(1+p.Uint64N(9))
	for _, c := range []*devtest.Client{p.ours, p.theirs} {
		c.Do("evm_setTime", p.time)
		c.Do("evm_increaseTime", seconds)
		c.Do("evm_mine")
		require.Equal(p, seconds/week, (c.Head().Time-p.time)/week)
	}
	p.do("evm_revert", id)
}

func (p *pair) snapshot() { p.snapshots = append(p.snapshots, p.do("evm_snapshot")) }

func (p *pair) revert() {
	if len(p.snapshots) == 0 {
		return
	}
	i := p.IntN(len(p.snapshots))
	p.do("evm_revert", p.snapshots[i])
	p.do("evm_revert", p.snapshots[i])
	p.snapshots = p.snapshots[:i]
}

func (p *pair) sign() {
	user := oneOf(p, p.users...)
	p.do("eth_sign", user, word(p.Uint64()))
	p.do("personal_sign", word(p.Uint64()), user)
	p.do("eth_signTypedData_v4", user, fmt.Sprintf(`{"primaryType":"Loan","domain":{"name":"é","chainId":901},"message":{"wei":"%d","to":["%s"]},
		"types":{"EIP712Domain":[{"name":"name","type":"string"},{"name":"chainId","type":"uint256"}],
		"Loan":[{"name":"wei","type":"uint256"},{"name":"to","type":"address[]"}]}}`, p.Uint64(), user))
}

func (p *pair) read() {
	head, _ := both[struct{ Number, Timestamp hexutil.Uint64 }](p, "eth_getBlockByNumber", "latest", false)
	p.time = uint64(head.Timestamp)
	account := oneOf(p, append(p.users, devtest.Counter.Address)...)
	for _, method := range []string{"eth_getBalance", "eth_getCode", "eth_getTransactionCount"} {
		p.do(method, account, "latest")
	}
	p.do("eth_getStorageAt", account, "0x0", "latest")
	p.do("eth_call", p.transaction(), "latest")
	if p.IntN(4) == 0 { // most slots are first read by a transaction
		p.do("eth_getStorageAt", store.Address, word(p.key()), "latest")
	}
}

// Stage: all
func TestSameAnswersAsAnvil(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := start(t, "--chains=901", "--timestamp=2000000000")
			p := &pair{T: t, Rand: mrand.New(mrand.NewPCG(seed, 0)), ours: r.a}
			p.theirs, _ = startAnvil(t, "--timestamp=2000000000")
			p.users = []common.Address{r.Accounts[0].Address, r.Accounts[1].Address, {0xa1}, {0xa2}}
			p.do("eth_accounts")
			for _, c := range append([]devtest.Contract{store}, devtest.Contracts...) {
				p.do("anvil_setCode", c.Address, hexutil.Bytes(c.Code))
			}
			p.wander(r)
		})
	}
}

func (p *pair) wander(r *running) {
	p.snapshot()
	for range 250 {
		r.failures.take()
		p.read()
		if p.origin != nil {
			p.readPast()
		}
		oneOf(p, p.send, p.send, p.send, p.sendByHand, p.set, p.set, p.set, p.mine, p.jump, p.snapshot, p.revert, p.sign)()
	}
}

// readPast asks about the time before the fork, and about ranges that cross it.
func (p *pair) readPast() {
	old := p.origin.pinned.Number - hexutil.Uint64(oneOf(p, 0, p.IntN(12), p.IntN(200)))
	type log struct{ Topics, BlockNumber any }
	oneOf(p,
		func() { both[block](p, "eth_getBlockByNumber", old, false) },
		func() { both[block](p, "eth_getBlockByHash", blockAt(p.origin.Client, old).Hash, false) },
		func() { p.do("eth_getStorageAt", store.Address, word(77), old) },
		func() { p.do("eth_getTransactionCount", firstUser, old) },
		func() { both[outcome](p, "eth_getTransactionReceipt", p.origin.old.TxHash) },
		func() {
			p.do("eth_call", devtest.Call(blockHash.Address, words(uint64(p.origin.pinned.Number)-p.Uint64N(20))), "latest")
		},
		func() {
			both[[]log](p, "eth_getLogs", devtest.Tx{"address": store.Address, "fromBlock": old, "toBlock": "latest"})
		},
		func() { both[[]log](p, "eth_getLogs", devtest.Tx{"blockHash": p.origin.old.BlockHash}) },
	)()
}

// Only our fork has a provider with faults. Every second one also lacks the optional forms of requests.
//
// Stage: all
func TestSameAnswersAsAForkedAnvil(t *testing.T) {
	o := newOrigin(t, anvilChain(t, 901, 1_000_000, 2_000_000_000))
	const seeds = 8
	drawn, ran, repeats := map[string]bool{}, 0, 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			faults := &drawnFaults{Rand: mrand.New(mrand.NewPCG(seed, 1)), choices: passingFaults(o), drawn: drawn}
			o.fail(faults.draw)
			if seed%2 == 1 {
				o.fail(either(faults.draw, frugal))
			}
			defer o.fail(nil)
			r := forked(t, "--fork", o.at(o.pinned.Number))
			p := &pair{T: t, Rand: mrand.New(mrand.NewPCG(seed, 0)), ours: r.a, origin: o}
			p.theirs, _ = startAnvil(t, "--fork-url="+o.URL, fmt.Sprint("--fork-block-number=", uint64(o.pinned.Number)), "--no-storage-caching")
			p.theirs.Do("evm_mine", o.pinned.Timestamp+1) // a fork of ours begins with an empty block
			p.users = []common.Address{r.Accounts[1].Address, r.Accounts[2].Address, whale, victim}

			faults.add("pruned", func() fault { return pruned })
			p.wander(r)
			ran, repeats = ran+1, repeats+p.repeats
		})
	}
	if ran == seeds { // -run may have picked one
		require.Len(t, drawn, len(passingFaults(o))+1, "each fault has occurred")
		require.Greater(t, repeats, 5)
	}
}

// Stage: all
func TestForkOfAnAnvilThatBeginsLate(t *testing.T) {
	live, _ := startAnvil(t, "--number=1000")
	live.Do("evm_mine")
	r := forked(t, "--fork", live.URL)
	require.EqualValues(t, 1000, blockAt(r.a, "earliest").Number)
	history := devtest.Ask[struct {
		OldestBlock  hexutil.Uint64
		GasUsedRatio []any
	}](r.a, "eth_feeHistory", "0xa", "latest", []int{50})
	require.EqualValues(t, 1000, history.OldestBlock)
	require.Len(t, history.GasUsedRatio, 3)
}

// Stage: all
func TestDumpOfAForkedAnvilLoads(t *testing.T) {
	o := newOrigin(t, anvilChain(t, 901, 130_000_000, 2_000_000_000))
	theirs, _ := startAnvil(t, "--fork-url="+o.URL, "--no-storage-caching")
	theirs.Do("evm_setNextBlockTimestamp", o.pinned.Timestamp+1) // for a later time, our fork would need another block
	theirs.Do("eth_sendTransactionSync", storing(3, 7).With("from", firstUser))
	dumped := theirs.Do("anvil_dumpState")
	for _, r := range []*running{start(t), forked(t, "--fork", o.url)} {
		r.a.Do("anvil_loadState", dumped)
		require.Equal(t, blockAt(theirs, "latest").Number, blockAt(r.a, "latest").Number)
		require.EqualValues(t, 7, slot(r.a, 3))
		r.a.Write(storing(3, 8))
	}
}

// Stage: all
func TestSameTypedSignaturesAsAnvil(t *testing.T) {
	r := start(t, "--chains=901")
	p := &pair{T: t, ours: r.a}
	p.theirs, _ = startAnvil(t)
	typed := func(domain, domainType, kind, value string) string {
		return fmt.Sprintf(`{"primaryType":"M","domain":%s,"message":{"x":%s,"extra":1},"types":{%s"M":[{"name":"x","type":%q}],
			"Z":[{"name":"a","type":"A[]"}],"A":[{"name":"b","type":"bool"}],"Empty":[]}}`, domain, value, domainType, kind)
	}
	signs := func(data string) {
		require.NotNil(t, p.do("eth_signTypedData_v4", r.Accounts[0].Address, data), data)
	}
	signs(typed(`{}`, `"EIP712Domain":[],`, "bool", "true"))
	signs(typed(`{"name":"","version":""}`, `"EIP712Domain":[{"name":"name","type":"string"},{"name":"version","type":"string"}],`, "bool", "true"))
	signs(typed(fmt.Sprintf(`{"salt":"%s","chainId":"0x385","name":null,"verifyingContract":"%s"}`, word(1), common.Address{1}), "", "bool", "true"))
	signs(`{"primaryType":"EIP712Domain","domain":{"name":"a"},"message":{},"types":{"EIP712Domain":[{"name":"name","type":"string"}]}}`)
	for kind, value := range map[string]string{
		"uint256": "1152921504606846977", "int8": "-3", "string": `""`, "bytes[]": `["0x12","0x"]`, "uint8[][2]": "[[1],[]]", "Z": `{"a":[{"b":true}]}`, "Empty": "{}",
	} {
		signs(typed(`{}`, "", kind, value))
	}
	for kind, value := range map[string]string{"uint8": "256", "uint8[2]": "[1]", "uint8[]": "[null]", "A": "{}", "Z": "1", "Unknown": "{}", "": "1"} {
		require.ErrorContains(t, r.a.Try("eth_signTypedData_v4", r.Accounts[0].Address, typed(`{}`, "", kind, value)), "M.x", kind)
	}
}
