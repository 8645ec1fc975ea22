package stock

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/big"
	"math/rand"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var watched = common.Address{0xaa}

var testedForks = []string{"Ecotone", "Fjord", "Granite", "Holocene", "Isthmus", "Jovian", "Karst", "Lagoon"}

// chainAt has the forks up to one.
func chainAt(fork string) *enginetest.Chain {
	chain := enginetest.NewChain(901, 6)
	c, r := chain.Genesis.Config, chain.Rollup
	times := [][]**uint64{
		{}, {&c.FjordTime, &r.FjordTime}, {&c.GraniteTime, &r.GraniteTime}, {&c.HoloceneTime, &r.HoloceneTime},
		{&c.IsthmusTime, &c.PragueTime, &r.IsthmusTime}, {&c.JovianTime, &r.JovianTime}, {&c.KarstTime, &r.KarstTime}, {&c.LagoonTime, &r.LagoonTime},
	}
	for _, later := range slices.Concat(times[slices.Index(testedForks, fork)+1:]...) {
		*later = nil
	}
	chain.Genesis.ExtraData = eip1559.EncodeOptimismExtraData(c, enginetest.GenesisTime, 250, 6, new(uint64))
	return chain
}

// here is op-node's answer, which has to be the client's too.
func (b *bench) here(call ethereum.CallMsg) (result []byte, answered bool) {
	b.t.Helper()
	out, answered := b.front.SimpleCall(b.t.Context(), watched, call)
	if !answered {
		return nil, false
	}
	args := map[string]any{"from": call.From, "to": call.To, "input": hexutil.Bytes(call.Data), "value": (*hexutil.Big)(call.Value)}
	if call.Gas > 0 {
		args["gas"] = hexutil.Uint64(call.Gas)
	}
	var theirs hexutil.Bytes
	require.NoError(b.t, b.public.CallContext(b.t.Context(), &theirs, "eth_call", args, "latest"), "%+v", call)
	require.Equal(b.t, theirs.String(), out.Result.String(), "%+v", call)
	return out.Result, true
}

func (b *bench) answers(p *program.Program) bool {
	b.t.Helper()
	_, answered := b.here(ethereum.CallMsg{Data: p.Bytes()})
	return answered
}

// digestAt is where a program keeps the hash of what it has shown.
const digestAt = 60_000

func showInDigest(p *program.Program) {
	p.Push(digestAt + 32).Op(vm.MSTORE).Push(64).Push(digestAt).Op(vm.KECCAK256).Push(digestAt).Op(vm.MSTORE)
}

// returnDigest begins with a zero, as no code may begin with 0xef.
func returnDigest(p *program.Program) *program.Program {
	showInDigest(p.Op(vm.GAS))
	return p.Return(digestAt-1, 33)
}

// environment has a program for each opcode that reads it.
func (d *draw) environment() map[string]*program.Program {
	all := map[string]*program.Program{}
	for _, op := range []vm.OpCode{
		vm.ADDRESS, vm.ORIGIN, vm.CALLER, vm.CALLVALUE, vm.CALLDATASIZE, vm.CODESIZE, vm.GASPRICE, vm.COINBASE, vm.TIMESTAMP, vm.NUMBER,
		vm.PREVRANDAO, vm.GASLIMIT, vm.CHAINID, vm.SELFBALANCE, vm.BASEFEE, vm.BLOBBASEFEE, vm.GAS,
	} {
		all[op.String()] = program.New().Op(op)
	}
	for _, op := range []vm.OpCode{vm.BALANCE, vm.EXTCODESIZE, vm.EXTCODEHASH} {
		all[op.String()] = program.New().Push(d.target()).Op(op)
	}
	all["BLOBHASH"] = program.New().Push(d.Intn(2)).Op(vm.BLOBHASH)
	all["BLOCKHASH"] = program.New().Push(d.Intn(4)).Op(vm.NUMBER, vm.SUB, vm.BLOCKHASH)
	return all
}

// precompiles has a program for each one of any fork, with an input that it takes.
func (d *draw) precompiles() map[string]*program.Program {
	random := func(n int) []byte { return d.bytes(n) }
	zeros := func(n int) []byte { return make([]byte, n) }
	small := func(n int) []byte { return common.LeftPadBytes(random(8), n) }
	g1 := slices.Concat(word(1).Bytes(), word(2).Bytes())
	infinity := append([]byte{0xc0}, zeros(47)...)
	versioned := sha256.Sum256(infinity)
	versioned[0] = 1
	all := map[string]*program.Program{}
	for address, input := range map[int][]byte{
		1: slices.Concat(random(32), word(27).Bytes(), small(32), small(32)), 2: random(100), 3: random(100), 4: random(100),
		5: slices.Concat(word(32).Bytes(), word(32).Bytes(), word(32).Bytes(), random(96)),
		6: slices.Concat(g1, g1), 7: slices.Concat(g1, random(32)), 8: slices.Concat(g1, zeros(128)),
		9:  slices.Concat([]byte{0, 0, 0, 12}, random(208), zeros(1)),
		10: slices.Concat(versioned[:], small(32), zeros(32), infinity, infinity),
		11: zeros(256), 12: slices.Concat(zeros(128), random(32)), 13: zeros(512), 14: slices.Concat(zeros(256), random(32)), 15: zeros(384),
		16: small(64), 17: slices.Concat(small(64), small(64)), 0x100: random(160),
	} {
		p := program.New().Mstore(input, 0).StaticCall(nil, address, 0, len(input), 0, 0)
		showInDigest(p)
		all[fmt.Sprintf("precompile %#x", address)] = p.Op(vm.RETURNDATASIZE).Push(0).Push(0).Op(vm.RETURNDATACOPY, vm.RETURNDATASIZE).Push(0).Op(vm.KECCAK256)
	}
	return all
}

func (d *draw) simpleCall(to *common.Address, data []byte) ethereum.CallMsg {
	return ethereum.CallMsg{
		From: oneOf(d, common.Address{}, d.target()), To: to, Data: data,
		Gas: oneOf[uint64](d, 0, 0, 3_000_000, 1<<24, 1<<24+1, 50_000_000),
	}
}

// compareCalls requires that op-node answers for each opcode and precompile. It may leave random programs to the client.
func (d *differential) compareCalls() {
	draw := d.draw
	for _, programs := range []map[string]*program.Program{draw.environment(), draw.precompiles()} {
		for _, name := range slices.Sorted(maps.Keys(programs)) {
			showInDigest(programs[name])
			call := draw.simpleCall(nil, returnDigest(programs[name]).Bytes())
			_, answered := d.here(call)
			require.True(d.t, answered, "%s: %+v", name, call)
		}
	}
	draw.show = showInDigest
	defer func() { draw.show = logTop }()
	for range 40 {
		p, target := program.New(), draw.target()
		for range 1 + draw.Intn(5) {
			draw.statement(p, 1)
		}
		call := draw.simpleCall(nil, returnDigest(p).Bytes())
		if draw.Intn(4) == 0 {
			call = draw.simpleCall(&target, draw.bytes(oneOf(draw, 0, 32, 500)))
		}
		call.Value = oneOf(draw, nil, nil, common.Big1)
		call.Gas = mostly(draw, call.Gas, 21_000, 60_000, 50_000_001)
		_, answered := d.here(call)
		d.counts[fmt.Sprint("answered: ", answered)]++
	}
}

// TestCallsGetTheClientsAnswers has blocks and a reorg from Karst on, and before it the genesis. RETH names an op-reth.
func TestCallsGetTheClientsAnswers(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(1) {
		for _, fork := range testedForks {
			t.Run(fmt.Sprint(seed, "/", fork), func(t *testing.T) {
				d := newDifferentialOn(t, chainAt(fork), rand.New(rand.NewSource(testflags.Seed(t, seed))))
				d.compareCalls()
				if d.chain.Rollup.KarstTime != nil {
					d.block()
					parent := d.head().Hash
					d.block()
					d.compareCalls()
					require.NoError(t, d.SetHead(t.Context(), d.rival(parent), common.Hash{}, common.Hash{}))
					d.compareCalls()
				}
				require.Greater(t, d.counts["answered: true"], d.counts["answered: false"]/2, d.counts)
			})
		}
	}
}

// rival has the client alone make and store another block on a parent.
func (b *bench) rival(parent common.Hash, deposits ...[]byte) common.Hash {
	ctx := b.t.Context()
	info, err := b.BlockByHash(ctx, parent)
	require.NoError(b.t, err)
	attrs := b.chain.Attributes(info, deposits...)
	attrs.NoTxPool, attrs.PrevRandao[1] = true, 1
	p, err := b.Build(ctx, parent, attrs)
	require.NoError(b.t, err)
	require.NoError(b.t, b.Import(ctx, p))
	return p.ExecutionPayload.BlockHash
}

func balanceOf(addr common.Address) ethereum.CallMsg {
	return ethereum.CallMsg{Data: program.New().Push(addr).Op(vm.BALANCE).Push(0).Op(vm.MSTORE).Return(0, 32).Bytes()}
}

// Derivation moves the client's head without this engine.
func TestCallsFollowAHeadThatOnlyTheClientWasToldOf(t *testing.T) {
	t.Parallel()
	chain, payee := enginetest.NewChain(901, 1), common.HexToAddress("0xabcd") // it gets what deposits mint
	b := newBench(t, chain, startClient(t, chain))
	genesis := b.head().Hash
	pay := func(wei int64) (head common.Hash) {
		head = b.rival(genesis, enginetest.Deposit(0, payee, wei, nil))
		require.NoError(t, b.Client.SetHead(t.Context(), head, common.Hash{}, common.Hash{}))
		return head
	}
	requireBalance := func(wei int) {
		got, _ := b.here(balanceOf(payee))
		require.Equal(t, word(wei).Bytes(), got)
	}
	requireBalance(0)
	pay(5)
	requireBalance(5)
	reorged := pay(6)
	_, answered := b.here(balanceOf(payee))
	require.False(t, answered, "the head has the same number")
	require.NoError(t, b.SetHead(t.Context(), reorged, common.Hash{}, common.Hash{}))
	requireBalance(6)
}

func TestWhichCallsAreLeftToTheClient(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	b := newBench(t, chain, startClient(t, chain))
	reads := func(from, n int) *program.Program {
		p := program.New()
		for i := range n {
			p.Push(enginetest.Recipient(from+i)).Op(vm.BALANCE, vm.POP)
		}
		return p
	}
	hashes := func(n int) *program.Program {
		p := program.New()
		for range n {
			p.Push(100_000).Push(0).Op(vm.KECCAK256, vm.POP)
		}
		return p
	}
	blake := func(rounds int) *program.Program {
		return program.New().Mstore(word(rounds).Bytes()[28:], 0).StaticCall(nil, 9, 0, 213, 0, 0)
	}
	for name, c := range map[string]struct{ light, left *program.Program }{
		"code without jumps": {hashes(100), hashes(110)},
		"a precompile":       {blake(callWork - 10_000), blake(callWork)},
		"memory of a call":   {program.New().StaticCall(nil, 4, 0, 0, 1000, 1), program.New().StaticCall(nil, 4, 0, 0, callMemory+1, 1)},
		"cold values":        {reads(100, callMisses-1), reads(200, callMisses+1)},
		"a revert":           {program.New().StaticCall(nil, enginetest.Fail, 0, 0, 0, 0), program.New().Push(0).Push(0).Op(vm.REVERT)},
		"a caught failure":   {program.New().StaticCall(nil, 9, 0, 213, 0, 0), program.New().StaticCall(nil, 9, 0, 212, 0, 0)},
	} {
		require.True(t, b.answers(c.light), name)
		require.False(t, b.answers(c.left), name)
	}
	require.True(t, b.answers(reads(200, callMisses+1)), "what was read stays cached")

	caught := program.New().Call(nil, watched, 0, 0, 0, 0, 0)
	out, answered := b.front.SimpleCall(t.Context(), watched, ethereum.CallMsg{Data: caught.Bytes()})
	require.True(t, answered && out.Reaches)

	b.differed.Store(true)
	require.False(t, b.answers(program.New()))
}

// rewriting is a proxy to a client, whose requests and answers a test may change.
func rewriting(t *testing.T, client string, request, answer func([]byte) []byte) string {
	at, err := url.Parse(client)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(at)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy.ModifyResponse = func(r *http.Response) error {
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(answer(body)))
		r.Header.Del("Content-Length")
		return err
	}
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		body = request(body)
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		req.Header.Del("Accept-Encoding")
		proxy.ServeHTTP(w, req)
	}))
}

func TestClientsThatRunCallsInAnotherWay(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	var requests, answers atomic.Pointer[[2]string]
	replace := func(with *atomic.Pointer[[2]string]) func([]byte) []byte {
		with.Store(new([2]string))
		return func(text []byte) []byte {
			pair := with.Load()
			return bytes.ReplaceAll(text, []byte(pair[0]), []byte(pair[1]))
		}
	}
	cfg.Public = rewriting(t, cfg.Public, replace(&requests), replace(&answers))
	b := newBench(t, chain, cfg)
	gas := program.New().Op(vm.GAS).Push(0).Op(vm.MSTORE).Return(0, 32)
	for name, c := range map[string]struct{ request, answer [2]string }{
		"an unknown upgrade":  {answer: [2]string{`"activationTime":0`, fmt.Sprint(`"activationTime":`, enginetest.GenesisTime)}},
		"no schedule":         {request: [2]string{"eth_config", "eth_confiX"}},
		"no debug":            {request: [2]string{"debug_getRawHeader", "debug_getRawHeadeX"}},
		"another environment": {request: [2]string{`"input":`, `"from":"0x00000000000000000000000000000000000000ff","input":`}},
	} {
		requests.Store(&c.request)
		answers.Store(&c.answer)
		b.seal(b.run(nil))
		require.False(t, b.answers(gas), name)
	}

	answers.Store(new([2]string))
	requests.Store(&[2]string{`[{"input":`, `[{"gas":"0x989680","input":`})
	b.seal(b.run(nil))
	left, answered := b.front.SimpleCall(t.Context(), watched, ethereum.CallMsg{Data: gas.Bytes()})
	require.True(t, answered)
	require.InDelta(t, 10_000_000, new(big.Int).SetBytes(left.Result).Int64(), 60_000, "the client's own default")
	_, answered = b.here(ethereum.CallMsg{Data: gas.Bytes(), Gas: 10_000_001})
	require.False(t, answered)
}

func TestUsersHaveAConnectionOfTheirOwn(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 2)
	cfg := startClient(t, chain)
	cfg.Public = strings.Replace(cfg.Public, "http", "ws", 1)
	b := newBench(t, chain, cfg)
	b.public.Close()
	require.Error(t, b.public.CallContext(t.Context(), nil, "eth_chainId"), "slots have lost theirs")
	_, answered := b.front.SimpleCall(t.Context(), watched, balanceOf(enginetest.Recipient(1)))
	require.True(t, answered)
	for i, raw := range [][]byte{chain.Transfer(0, 0, enginetest.Recipient(2)), chain.Call(1, 0, enginetest.Echo, nil, 100_000)} {
		out, err := b.front.Offer(t.Context(), engine.Trial{Raw: raw, From: chain.Accounts[i].Addr, Watch: watched, BlockTime: enginetest.BlockTime}, true)
		require.NoError(t, err)
		require.True(t, out.Submitted)
		require.Nil(t, out.Refusal)
	}
}
