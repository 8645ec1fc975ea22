package synccall_test

import (
	"bytes"
	"maps"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestLimits(t *testing.T) { by(t, intents, testLimits) }

func testLimits(t *testing.T, w *world) {
	unsigned, intend := w.unsigned, w.intend
	overBudget := []string{firstIntent: "the calls used up the intent's gas", secondIntent: "TooLittleGas"}[w.way]
	gas := func(gas uint64, steps ...step) *intent.Intent {
		in := unsigned(steps...)
		in.Gas = gas
		return signed(in)
	}
	nested := func(n int) (s step) {
		for s = write; n > 0; n-- {
			s = call(actors[n%2], s, transfer(actors[n%2], ether, 0)) // which keeps the result short
		}
		return s
	}
	// A hop has 11 bytes before its request, and that has 41 or 45 before its data.
	echo := func(size int) step { return raw(actor{chainB, enginetest.Echo}, bytes.Repeat([]byte{1}, size)) }
	mostEchoed := (intent.MaxBytes - 2*11 - len(w.way.request(user.Addr, echo(0)))) / 2
	wasteful := func(calls int) step {
		return call(a, append([]step{raw(a, toActor("waste", wide(3_000_000))).catching(bare)}, slices.Repeat([]step{call(b)}, calls)...)...)
	}
	unlisted := unsigned(call(a, call(b)))
	unlisted.Chains = unlisted.Chains[:1]

	for name, tc := range map[string]struct {
		within, past *intent.Intent
		reason       string
	}{
		"calls": {intend(slices.Repeat([]step{call(b)}, 16)...), intend(call(a, slices.Repeat([]step{call(b)}, 17)...)), "more than 16 calls between chains"},
		"depth": {gas(3_000_000, nested(16)), gas(3_000_000, call(a, nested(17))), "more than 16 calls between chains"},
		"bytes": {intend(echo(mostEchoed)), intend(echo(mostEchoed + 1)), "32769 bytes, expected at most 32768"},
		"least gas": {
			gas(intent.MinGas, call(a, write)), gas(intent.MinGas, call(a, write), call(actorOf(chainA, 1), write)), overBudget,
		},
		"most gas": {
			gas(intent.MaxGas, call(b, raw(b, toActor("waste", wide(4_300_000))).catching(bare))),
			gas(intent.MaxGas, call(b, raw(b, toActor("waste", wide(4_500_000))).catching(bare))), overBudget,
		},
		"work":            {gas(intent.MaxGas, wasteful(6)), gas(intent.MaxGas, wasteful(10)), "took more than 30000000 gas"},
		"chains":          {intend(call(a, call(b, call(c, call(d))))), signed(unlisted), "chain 902, which is not among the intent's chains [901]"},
		"write in a read": {intend(call(a, read(b, look))), intend(call(a, read(b, write).catching(bare))), overBudget},
		"ether to a proxy": {
			intend(transfer(actor{chainA, b.proxy()}, ether, 1)), intend(call(a, pay(actor{chainA, b.proxy()}, ether, 1).catching(bare))), "ValueToProxy",
		},
	} {
		if name == "ether to a proxy" && w.way != firstIntent {
			continue
		}
		t.Run(name, func(t *testing.T) {
			w := w.way.world(t)
			if name == "least gas" { // a new proxy alone needs more
				w.does(user, chainA, intent.Router, 0, toRouter("makeProxy", wide(chainA), user.Addr))
			}
			w.fails(tc.past, tc.reason)
			w.executes(tc.within)
		})
	}
}

func TestTokenThatIsNotOnTheDestination(t *testing.T) {
	w := newWorld(t)
	local := crypto.CreateAddress(user.Addr, 0)
	require.NoError(t, w.include(chainA, w.sign(user, chainA, &types.DynamicFeeTx{Gas: 3_000_000, Data: tokenContract().Bytecode.Object})).Err)
	w.does(user, chainA, local, 0, toToken("mint", a.Address, wide(1)))
	w.fails(intend(call(a, transfer(b, local, 1))), "Undelivered")
	w.fails(intend(call(a, pay(b, local, 1).catching(proved))), "Undelivered")
}

// A transaction to an account without code succeeds.
func TestChainWithoutTheRouter(t *testing.T) {
	w := newWorld(t)
	called, listed := intend(call(a, call(actor{routerless, b.Address}))), w.with(func(in *intent.Intent) { in.Reach(routerless) })
	for _, in := range []*intent.Intent{called, listed} {
		require.EqualValues(t, routerless, w.fails(in, "has no router").Chain)
	}
	w.refused(listed, w.plan(listed, w.honestPlan(w.numbered(0)).Tape...), "")

	first := w.with(func(in *intent.Intent) { in.Chains, in.Calls[0].ChainID = []uint64{routerless}, routerless })
	require.ErrorContains(t, w.follow(w.steps(first, w.plan(first))), "found no router")
}

func TestIntentWaits(t *testing.T) {
	for reason, change := range map[string]func(*world, *builder.Attempt){
		"no relayer key":   func(_ *world, at *builder.Attempt) { at.Relayer = nil },
		"has not opted in": func(_ *world, at *builder.Attempt) { at.Blocks[sequence.ChainID(chainB)].Synchronous = false },
		"the slot ended":   func(_ *world, at *builder.Attempt) { at.OutOfTime = func() bool { return true } },
		"the remote signer": func(_ *world, at *builder.Attempt) {
			signer := signertest.OpSigner(t, operator.Key)
			signer.Set(signertest.Down)
			at.Relayer = must(relay.NewWith(must(signer.Reference.Key()), relay.Config{}))
		},
		"the operator's transaction cannot be included": func(w *world, _ *builder.Attempt) {
			all := must(w.session(chainB).Account(w.ctx, operator.Addr)).Balance
			tx := &types.DynamicFeeTx{To: &user.Addr, Gas: 21_000, GasFeeCap: wide(1000), GasTipCap: wide(0), Value: new(big.Int).Sub(all, wide(1e9))}
			w.include(chainB, w.sign(operator, chainB, tx))
		},
	} {
		t.Run(reason, func(t *testing.T) {
			w := newWorld(t)
			at := w.attempt()
			change(w, at)
			before := w.results()
			outcome, steps, err := at.Run(w.ctx, sequence.IntentBundle(w.numbered(0)), nil)
			require.NoError(t, err)
			require.Empty(t, steps)
			require.Equal(t, bundlepool.Retry, outcome.Kind)
			require.Contains(t, outcome.Result.Failed.Reason, reason)
			require.Equal(t, before, w.results())
		})
	}
}

func TestFollowerChecksTheBlocks(t *testing.T) {
	w := newWorld(t)
	in := w.numbered(0)
	steps, block := w.steps(in, w.honestPlan(in)), w.blocks[sequence.ChainID(chainB)]
	block.Synchronous = false
	require.ErrorContains(t, w.follow(steps), "has not opted in")
	block.Synchronous, block.L1Origin.Number = true, 1
	require.ErrorContains(t, w.follow(steps), "different L1 origins")
}

// Package intent computes what the router does.
func TestGoAgreesWithTheRouter(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		for _, chain := range []uint64{0, chainA, 1<<64 - 1} {
			require.Equal(t, w.proxy(actor{chain, user.Addr}), common.BigToAddress(w.view(chainB, w.way.router().Address(), toRouter("proxyOf", wide(chain), user.Addr))))
		}

		nonce := new(big.Int).Sub(new(big.Int).Lsh(common.Big1, 256), wide(3))
		w.executes(w.with(func(in *intent.Intent) { in.Nonce = nonce }))
		at, bit := intent.NonceSlot(user.Addr, nonce)
		require.NoError(t, w.session(chainA).Check(w.ctx, &types.TransactionConditional{KnownAccounts: types.KnownAccounts{w.verifier(): {
			StorageSlots: map[common.Hash]common.Hash{
				at: common.BigToHash(new(big.Int).Lsh(common.Big1, uint(bit))), intent.DepositSlot(user.Addr): common.BigToHash(wide(funds - 1e15)),
			},
		}}}))

		// Libraries have the others. The last three are common names, which would blame the router for a contract's error.
		unexplained := []string{"ETHTransferFailed", "Overflow", "Unauthorized", "Busy", "Replayed"}
		all := maps.Clone(routerContract().ABI.Errors)
		maps.Copy(all, secondRouter().ABI.Errors)
		maps.Copy(all, entryContract().ABI.Errors)
		for name, e := range all {
			text, ok := intent.Explain(slices.Concat(e.ID[:4], make([]byte, 32*len(e.Inputs))))
			if ok {
				require.True(t, strings.HasPrefix(text, name+": "))
				require.NotContains(t, text, "%!")
			} else {
				require.Contains(t, unexplained, name)
			}
		}
	})
}
