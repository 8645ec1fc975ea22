package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var (
	spender = common.Address{0xa1} // on chain 901
	worker  = common.Address{0xb1} // on all others
)

// workerCode uses the gas in the first word of its input, and returns as many bytes as the second says.
func workerCode() []byte {
	p := program.New().Op(vm.GAS)
	_, loop := p.Jumpdest()
	p.Op(vm.PUSH0, vm.CALLDATALOAD, vm.GAS, vm.DUP3, vm.SUB, vm.LT).Push(loop).Op(vm.JUMPI)
	return p.Push(32).Op(vm.CALLDATALOAD, vm.PUSH0, vm.RETURN).Bytes()
}

// job is a call of the worker.
type job struct {
	op                 vm.OpCode // CALL or STATICCALL
	chain              uint64
	gas, returned, tag int // the tag makes it differ from others
	padding            int // further bytes of input
}

// jobs returns so many different ones on chain 902.
func jobs(n int, op vm.OpCode) (all []job) {
	for i := range n {
		all = append(all, job{op: op, chain: 902, tag: i})
	}
	return all
}

func startWorkers(t *testing.T, chains string) *running {
	r := start(t, "--chains="+chains)
	for _, c := range r.Chains[1:] {
		devtest.Dial(t, c.URL).Do("anvil_setCode", worker, hexutil.Bytes(workerCode()))
		r.a.Write(devtest.Call(intent.RouterV2, devtest.Encode("makeProxy(uint256,address)", c.ID, worker)))
	}
	return r
}

// spending returns a transaction that makes calls, and reverts if one fails.
func (r *running) spending(all ...job) devtest.Tx {
	p := program.New()
	for _, j := range all {
		for i, n := range []int{j.gas, j.returned, j.tag} {
			p.Push(n).Push(32 * i).Op(vm.MSTORE)
		}
		p.Op(vm.PUSH0, vm.PUSH0).Push(96 + j.padding).Op(vm.PUSH0)
		if j.op == vm.CALL {
			p.Op(vm.PUSH0)
		}
		p.Push(intent.ProxyOfV2(j.chain, worker)).Op(vm.GAS, j.op)
		next := p.Size() + 7
		p.Op(vm.PUSH2).Append([]byte{byte(next >> 8), byte(next)}).Op(vm.JUMPI, vm.PUSH0, vm.PUSH0, vm.REVERT, vm.JUMPDEST)
	}
	r.a.Do("anvil_setCode", spender, hexutil.Bytes(p.Bytes()))
	return devtest.Call(spender, nil).With("from", r.Accounts[0].Address).With("gas", hexutil.Uint64(5_000_000))
}

var callTracer = map[string]string{"tracer": "callTracer"}

func (r *running) budgetOfCall(tx devtest.Tx, block string) *client.Budget {
	return devtest.Ask[gateway.Trace](r.a, "debug_traceCall", tx, block, callTracer).Budget
}

// spend simulates a transaction in each way, and sends it. All must show the same budget, which must tell how it ends.
func (r *running) spend(t *testing.T, tx devtest.Tx) *client.Budget {
	t.Helper()
	raw := devtest.Ask[hexutil.Bytes](r.a, "eth_signTransaction", tx)
	item := client.Transaction(901, raw)
	item.Sync = true
	simulated := devtest.Ask[client.Simulation](r.sequencer, "sharedseq_simulateBundle", client.BundleArgs{Items: []client.ItemArgs{item}})
	require.Len(t, simulated.Budgets, 1)
	want := &simulated.Budgets[0].Budget
	shown := map[string]*client.Budget{"a call at latest": r.budgetOfCall(tx, "latest"), "a call at pending": r.budgetOfCall(tx, "pending")}

	hash := r.a.Send(tx)
	shown["the gateway's trace"] = devtest.Ask[gateway.Trace](r.a, "debug_traceTransaction", hash, callTracer).Budget
	shown["the sequencer's trace"] = devtest.Ask[client.Execution](r.sequencer, "sharedseq_traceTransaction", hash).Budget
	require.Equal(t, want.Exceeded == "", r.a.Receipt(hash).Status == types.ReceiptStatusSuccessful, "exceeded: %s", want.Exceeded)
	for where, got := range shown {
		require.NotNil(t, got, where)
		require.Equal(t, want.Exceeded, got.Exceeded, where)
		require.Equal(t, want.Calls, got.Calls, where)
		if want.Exceeded == client.LimitCalls && strings.HasPrefix(where, "a call") { // it goes on where a transaction aborts
			continue
		}
		require.Equal(t, withoutSearch(want), withoutSearch(got), where)
		// A search's gas depends on the zero bytes in the transaction's hash, and on the block numbers that the router has stored.
		if got.Search != nil && where != "a call at latest" {
			require.InDelta(t, uint64(want.Search.Used), uint64(got.Search.Used), float64(want.Search.Used)/1000, where)
		}
	}
	return want
}

func withoutSearch(b *client.Budget) client.Budget {
	out := *b
	out.Search = nil
	return out
}

func TestBudgetAtEachLimit(t *testing.T) {
	r := startWorkers(t, "901,902,903,904,905")
	// Beside its input, a read has a header of 56 bytes.
	const bytesOfRead = 56 + 96
	for limit, tc := range map[client.Limit]struct {
		most  int
		using func(n int) []job
		shown func(*client.Budget) client.Usage
	}{
		client.LimitCalls: {16, func(n int) []job { return jobs(n, vm.CALL) }, func(b *client.Budget) client.Usage { return b.Calls }},
		client.LimitChains: {
			4,
			func(n int) (all []job) {
				for i := range n - 1 {
					all = append(all, job{op: vm.CALL, chain: 902 + uint64(i)})
				}
				return all
			},
			func(b *client.Budget) client.Usage { return b.Chains },
		},
		client.LimitBytes: {
			32768,
			func(n int) []job { return []job{{op: vm.STATICCALL, chain: 902, padding: n - bytesOfRead}} },
			func(b *client.Budget) client.Usage { return b.Bytes },
		},
		client.LimitHomeBytes: {
			16384,
			func(n int) []job { return []job{{op: vm.STATICCALL, chain: 902, returned: n}} },
			func(b *client.Budget) client.Usage { return *b.HomeBytes },
		},
	} {
		for n := tc.most - 1; n <= tc.most+1; n++ {
			b := r.spend(t, r.spending(tc.using(n)...))
			require.Equal(t, client.Usage{Used: hexutil.Uint64(n), Limit: hexutil.Uint64(tc.most)}, tc.shown(b), limit)
			if n > tc.most {
				require.Equal(t, limit, b.Exceeded)
			} else {
				require.Empty(t, b.Exceeded, limit)
			}
		}
	}
}

// routersGas is more than the router's own call takes, which is in no frame's gas. spec/gateway.md has this figure.
const routersGas = 300

func TestBudgetSaysHowMuchGasIsLeft(t *testing.T) {
	r := startWorkers(t, "901,902")
	using := func(gas int) *client.Budget { return r.spend(t, r.spending(job{op: vm.CALL, chain: 902, gas: gas})) }
	using(0) // it creates the spender's proxy
	const some = 1_000_000
	on902 := using(some).Gas[1]
	require.EqualValues(t, 902, on902.ChainID)
	require.EqualValues(t, 4_500_000, on902.Limit)
	all := some + int(on902.Limit-on902.Used)

	require.Empty(t, using(all-routersGas).Exceeded)
	past := using(all + 100)
	require.Equal(t, client.LimitGas, past.Exceeded)
	require.InDelta(t, 4_500_100, uint64(past.Gas[1].Used), 50)
}

func TestBudgetSaysWhichGasLimitASearchNeeds(t *testing.T) {
	r := startWorkers(t, "901,902")
	heavy := jobs(8, vm.CALL)
	heavy[0].gas = 1_000_000
	tx := r.spending(heavy...)
	r.spend(t, tx) // it creates the spender's proxy
	searched := r.budgetOfCall(tx, "pending").Search.Used
	tooLittle := searched/20 - 100_000

	past := r.budgetOfCall(tx.With("gas", tooLittle), "pending")
	require.Equal(t, client.LimitSearch, past.Exceeded)
	require.Equal(t, searched, past.Search.Used)
	within := r.budgetOfCall(tx.With("gas", tooLittle+1), "pending")
	require.Empty(t, within.Exceeded)
	require.Equal(t, client.Usage{Used: searched, Limit: 20 * (tooLittle + 1 + 100_000)}, *within.Search)

	require.Empty(t, r.spend(t, tx.With("gas", tooLittle*101/100)).Exceeded)
	require.Equal(t, client.LimitSearch, r.spend(t, tx.With("gas", tooLittle*99/100)).Exceeded)
}

func TestEqualReadsCountOnce(t *testing.T) {
	r := startWorkers(t, "901,902,903")
	read := job{op: vm.STATICCALL, chain: 902}
	twenty := slices.Repeat([]job{read}, 20)
	once := r.spend(t, r.spending(read))
	repeated := r.spend(t, r.spending(twenty...))
	require.EqualValues(t, 1, repeated.Calls.Used)
	require.Equal(t, once.Bytes, repeated.Bytes)

	other, write := job{op: vm.STATICCALL, chain: 902, tag: 1}, job{op: vm.CALL, chain: 903}
	for want, all := range map[int][]job{
		2: {read, other, read, other},
		3: {read, write, read, read}, // even a write on another chain could have changed the answer
		4: slices.Repeat([]job{write}, 4),
	} {
		require.EqualValues(t, want, r.spend(t, r.spending(all...)).Calls.Used)
	}
}

func TestBudgetIsPrinted(t *testing.T) {
	r := startWorkers(t, "901,902")
	trace := func(args ...string) string {
		var text printed
		require.NoError(t, execute(t.Context(), &text, nil, append([]string{"trace", "-r", r.a.URL}, args...)...))
		return text.take()
	}
	lines := func(calls int) string {
		return fmt.Sprintf(`\n  budget: %d of 16 calls, 2 of 4 chains, \d+ of 32768 bytes, 0 of 16384 bytes to the home chain\n`, calls) +
			`  gas: [1-9]\d+ of \d+ on chain 901, [1-9]\d+ of 4500000 on chain 902`
	}
	const search = `, \d+ of 30000000 in the search\n`

	hash := r.a.Write(r.spending(jobs(12, vm.CALL)...)).TxHash
	require.Regexp(t, lines(12)+`\n$`, trace(hash.Hex()))
	require.Regexp(t, lines(12)+search+`$`, trace(spender.Hex(), "0x"))
	require.NotContains(t, trace(r.a.Write(devtest.Call(worker, nil)).TxHash.Hex()), "budget")

	r.spending(jobs(20, vm.CALL)...)
	require.Regexp(t, lines(20)+search+`  exceeded: calls\n$`, trace(spender.Hex(), "0x"), "a call shows all that it would need")

	exceeded := regexp.MustCompile(lines(17) + search + `  exceeded: calls`)
	for _, op := range []vm.OpCode{vm.CALL, vm.STATICCALL} {
		tx := r.spending(jobs(17, op)...)
		require.Regexp(t, exceeded, r.a.Try("eth_estimateGas", tx))
		require.Regexp(t, exceeded, r.failures.take())
		hash = r.a.Send(tx)
		require.Regexp(t, exceeded, r.failures.take())
		require.Regexp(t, exceeded, trace(hash.Hex()))

		item := client.Transaction(901, devtest.Ask[hexutil.Bytes](r.a, "eth_signTransaction", tx))
		item.Sync = true
		r.sequencer.Do("sharedseq_sendBundle", client.BundleArgs{Items: []client.ItemArgs{item}})
		require.Regexp(t, exceeded, r.failures.take())
	}
}

func TestBudgetOfASimulatedIntent(t *testing.T) {
	r := startWorkers(t, "901,902")
	r.a.Do("anvil_setCode", r.Accounts[0].Address, hexutil.Bytes(types.AddressToDelegation(intent.Account)))
	for _, tc := range []struct {
		gas, limit uint64
		exceeded   client.Limit
	}{{0, 4_500_000, ""}, {600_000, 600_000, ""}, {400_000, 400_000, client.LimitGas}} {
		work := intent.Call{ChainID: 902, To: worker, Data: word(400_000).Bytes()}
		in := &intent.Intent{Version: 2, User: r.Accounts[0].Address, Chains: []uint64{901}, Calls: []intent.Call{work}, Gas: tc.gas}
		b := devtest.Ask[client.IntentSimulation](r.sequencer, "sharedseq_simulateIntent", in).Budget
		require.Equal(t, tc.exceeded, b.Exceeded)
		require.EqualValues(t, 1, b.Calls.Used)
		require.Nil(t, b.HomeBytes)
		require.EqualValues(t, tc.limit, b.Gas[1].Limit)
		require.Greater(t, b.Gas[1].Used, hexutil.Uint64(400_000))
		require.EqualValues(t, intent.Work(tc.limit), b.Search.Limit)
	}
}
