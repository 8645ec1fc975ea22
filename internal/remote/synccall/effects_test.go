package synccall_test

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// readByCall reads chain B as Multicall3 does. The salt makes requests differ: a repeated one may need no hop.
func readByCall(salt int) step { return raw(b, slices.Concat(toActor("state"), []byte{byte(salt)})) }

func staticRead(salt int) step {
	s := readByCall(salt)
	s.kind = opRead
	return s
}

func addOnB(n int) step { return raw(b, toActor("add", wide(uint64(n)))) }

// undone takes steps and reverts them, as a quoter does.
func undone(steps ...step) step { return call(a, append(steps, revert)...).catching(bare) }

// afterFullPage takes steps after as many remote reads as a transaction may make.
func afterFullPage(steps ...step) (out []step) {
	for i := range intent.MaxCalls {
		out = append(out, staticRead(i).catching(bare))
	}
	return append(out, steps...)
}

func callOf(wallet int, steps []step) object {
	return object{"from": wallets[wallet].Addr, "to": a.Address, "data": hexutil.Bytes(call(a, steps...).input())}
}

// withoutEffects is an op-geth of v0.1.4, whose probes do not say what they change.
type withoutEffects struct{ engine.Engine }

func (e withoutEffects) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.Engine.Open(ctx, parent, attrs)
	return sessionWithoutEffects{s}, err
}

type sessionWithoutEffects struct{ engine.Session }

func (s sessionWithoutEffects) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	call.Effects = false
	return engine.Probe(ctx, s.Session, call)
}

func TestOnlyHarmlessCallsPassTheLimits(t *testing.T) {
	n := newNode(t, 0).withActors()
	deployer := actor{chainB, predeploys.DeterministicDeploymentProxyAddr}
	// These put every kind of hop on the home chain's tape, and change nothing.
	allKinds := []step{staticRead(0), call(b, revert).catching(bare), call(b, read(a, look), call(a, look), call(a, revert).catching(bare))}
	cases := map[string]struct {
		steps []step
		limit string // empty: the call succeeds
	}{
		"a read":                     {afterFullPage(staticRead(99)), ""},
		"a read by CALL":             {afterFullPage(readByCall(99)), ""},
		"a write of the same value":  {afterFullPage(addOnB(0)), ""},
		"a lock that is released":    {afterFullPage(raw(b, toActor("locked", pack(look)))), ""},
		"a write that reverts there": {afterFullPage(call(b, write, revert).catching(bare), staticRead(99)), ""},
		"a new proxy":                {afterFullPage(raw(actor{chainB, token}, toToken("totalSupply"))), ""},
		"a remote write":             {afterFullPage(addOnB(1).catching(bare)), abortTooMany},
		"a write at home":            {afterFullPage(staticRead(99).catching(bare), write), abortTooMany},
		"a write in a callback":      {afterFullPage(call(b, call(a, write)).catching(bare)), abortTooMany},
		"ether that leaves":          {afterFullPage(pay(b, ether, 1).catching(bare)), abortTooMany},
		"ether that moves there":     {afterFullPage(call(b, transfer(actorOf(chainB, 1), ether, 1)).catching(bare)), abortTooMany},
		"a new contract":             {afterFullPage(raw(deployer, make([]byte, 33)).catching(bare)), abortTooMany},

		"a quote":                    {[]step{undone(addOnB(1))}, ""},
		"a quote with ether":         {[]step{undone(pay(b, ether, 1, write))}, ""},
		"a quote after reads":        {slices.Concat(allKinds, []step{undone(addOnB(1))}), ""},
		"a quote after a write":      {slices.Concat(allKinds, []step{addOnB(2), undone(addOnB(1))}), abortCaught},
		"a quote that is then noted": {[]step{undone(addOnB(1)), write}, abortCaught},
	}
	check := func(t *testing.T, block any) {
		for name, c := range cases {
			n.clock.AdvanceTime(time.Minute) // simulations have an allowance for each second
			got := n.verdict(t, "eth_call", callOf(0, c.steps), block)
			require.Equal(t, c.limit != "", got.failed, "%s: %s", name, got.reason)
			require.Contains(t, got.reason, c.limit, name)
			if !got.failed {
				_, result := lastCall(hexutil.MustDecode(got.data))
				require.GreaterOrEqual(t, len(result), 32, "%s has reached the other chain", name)
			}
		}
	}
	t.Run("on the newest state", func(t *testing.T) { check(t, "latest") })
	t.Run("at a named block", func(t *testing.T) { check(t, hexutil.Uint64(n.rollups[chainA].head.Number)) })
	t.Run("what runs alone still gets an estimate", func(t *testing.T) {
		n.clock.AdvanceTime(time.Minute)
		require.False(t, n.verdict(t, "eth_estimateGas", callOf(0, cases["a remote write"].steps)).failed)
	})
	t.Run("with an older op-geth", func(t *testing.T) {
		there := n.rollups[chainB].watched
		there.Engine = withoutEffects{there.Engine}
		check(t, "latest")
	})
}

// drawnProgram is a flat list of remote calls, as a multicall makes.
type drawnProgram struct {
	steps  []step
	calls  int
	writes bool   // something lasts if all its calls are made
	added  uint64 // to the state of actor b then
}

func drawProgram(seed int64) (p drawnProgram) {
	r := rand.New(rand.NewSource(seed))
	p.calls = []int{1 + r.Intn(40), intent.MaxCalls - 2 + r.Intn(6), 1 + r.Intn(5)}[r.Intn(3)]
	percentWrites, percentCaught := []int{0, 10, 70}[r.Intn(3)], []int{0, 50, 100, 100}[r.Intn(4)]
	for i := range p.calls {
		s := []step{staticRead(i), readByCall(i)}[r.Intn(2)]
		switch last := i == p.calls-1; {
		case r.Intn(60) == 0 || last && r.Intn(3) == 0: // a call after it aborts
			s = undone(addOnB(100 + i))
		case r.Intn(100) >= percentWrites:
		case r.Intn(8) == 0:
			s, p.writes = pay(b, ether, uint32(1+i)), true
		default:
			s, p.writes = addOnB(1+i), true
			p.added += uint64(1 + i)
		}
		if r.Intn(100) < percentCaught {
			s.catches = bare
		}
		p.steps = append(p.steps, s)
	}
	if r.Intn(5) == 0 {
		p.steps, p.writes = append(p.steps, write), true
	}
	return p
}

// Whenever eth_call shows a write, the transaction on the same state has the same result.
func TestSimulatedWritesHappen(t *testing.T) {
	endings, all := map[string]int{}, testflags.Seeds(*trees)
	for seeds := range slices.Chunk(all, len(wallets)) {
		n := newNode(t, 0).withActors()
		for wallet, seed := range seeds {
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { endings[n.simulateAndSend(t, wallet, drawProgram(seed))]++ })
		}
	}
	t.Log(endings)
	if len(all) >= 300 {
		require.Len(t, endings, 5, "each ending occurs")
	}
}

func (n *node) simulateAndSend(t *testing.T, wallet int, p drawnProgram) (ending string) {
	n.clock.AdvanceTime(time.Minute) // simulations have an allowance for each second
	called := n.verdict(t, "eth_call", callOf(wallet, p.steps))
	switch {
	case called.failed:
		require.NotEqual(t, executed, predict(p.steps), called.reason)
		require.Regexp(t, abortTooMany+"|"+abortCaught+"|make fewer calls", called.reason)
		if !p.writes {
			require.NotContains(t, called.reason, abortTooMany)
		}
		return "fails"
	case !p.writes:
		return fmt.Sprint("reads, beyond the limit: ", p.calls > intent.MaxCalls)
	}
	stateOfB := func() uint64 {
		return common.BytesToHash(must(n.rollups[chainB].client.StorageAt(n.ctx, b.Address, common.Hash{}, nil))).Big().Uint64()
	}
	before := stateOfB()
	estimate := n.verdict(t, "eth_estimateGas", callOf(wallet, p.steps))
	require.False(t, estimate.failed, estimate.reason)
	tx := types.MustSignNewTx(wallets[wallet].Key, types.LatestSignerForChainID(wide(chainA)), &types.DynamicFeeTx{
		To: &a.Address, Data: call(a, p.steps...).input(), Gas: hexutil.MustDecodeUint64(estimate.data), GasTipCap: wide(params.GWei), GasFeeCap: wide(2 * params.GWei),
	})
	require.NoError(t, n.send(tx))
	n.block()
	require.NotNil(t, n.receipt(tx))
	mined := must(n.api.Trace(n.ctx, tx.Hash()))
	require.Equal(t, called, verdictOf(mined.Calls[0]), "the result hashes that of every call")
	if mined.Abort != nil {
		require.Equal(t, before, stateOfB())
		return "runs alone, as the call has shown"
	}
	require.Equal(t, before+p.added, stateOfB())
	return "writes"
}
