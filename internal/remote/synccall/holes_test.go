package synccall_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Each test here is a way in which a leader or a contract could cheat a simpler router.

// nothing is what a run returns that has learned nothing.
func nothing() []byte {
	return must(actorContract().ABI.Methods["run"].Outputs.Pack([32]byte{}, false, []byte{}))
}

func TestNoCatchHidesAMiss(t *testing.T) {
	by(t, allWays, func(_ *testing.T, w *world) {
		for _, how := range []uint8{bare, proved} {
			for _, s := range []step{call(b, write), read(b, look), call(b, revert), pay(b, ether, 1), pay(b, w.way.payable()[0], 1)} {
				if how == bare && w.way == bracketed {
					continue // see TestWhatALeaderCanStillDo
				}
				in := w.intend(call(a, s.catching(how), write))
				w.refused(in, w.plan(in), "901: OverBudget")
			}
		}
		// An answer that a failing call needs is left out.
		in := w.intend(call(a, call(b, read(c, look).catching(bare), revert).catching(bare)))
		p := w.honestPlan(in)
		p.Tape = p.Tape[:1]
		w.refused(in, p, "902: OverBudget")
	})
}

func TestFailureUnderTheCalleesLock(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		guarded := raw(b, toActor("locked", pack(write)))
		in := w.intend(call(a, guarded.catching(proved), write))
		reentered := w.probe(someone.Addr, chainB, b.Address, toActor("locked", pack(guarded))).ReturnData
		p := w.plan(in, synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(a.Address, guarded), Result: reentered})
		w.refused(in, p, "902: OverBudget")

		join := carrier(in, p, 1)
		wrapped := toActor("locked", pack(raw(actor{chainB, w.way.router().Address()}, join.Data)))
		r := w.include(chainB, w.sign(operator, chainB, &types.DynamicFeeTx{To: &b.Address, Data: wrapped, Gas: 2 * join.Gas, AccessList: join.AccessList}))
		require.Equal(t, "Unauthorized", errorName(r.ReturnData))

		// By EIP-7702, the origin itself can be the contract that has the lock.
		nonce, id := must(w.session(chainB).Account(w.ctx, operator.Addr)).Nonce, uint256.NewInt(chainB)
		tx := types.MustSignNewTx(operator.Key, types.LatestSignerForChainID(id.ToBig()), &types.SetCodeTx{
			ChainID: id, Nonce: nonce, GasFeeCap: uint256.NewInt(params.GWei), Gas: 2 * join.Gas, To: operator.Addr, Data: wrapped, AccessList: join.AccessList,
			AuthList: []types.SetCodeAuthorization{must(types.SignSetCode(operator.Key, types.SetCodeAuthorization{Address: b.Address, Nonce: nonce + 1}))},
		})
		require.Equal(t, "Unauthorized", errorName(w.include(chainB, must(tx.MarshalBinary())).ReturnData))
	})
}

func TestWastedGasForcesNoCatch(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		in := w.intend(call(a, raw(b, toActor("deep", wide(55), pack(call(a, write).catching(bare))))))
		honest := w.honestPlan(in)
		require.Len(t, honest.Tape, 4)

		tape := []synccall.Hop{honest.Tape[0], {Kind: synccall.Return, Result: caught()}}
		w.refused(in, w.plan(in, tape...), "902: OverBudget")
		for _, gas := range []uint64{300_000, 500_000, 700_000} {
			waste := synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(someone.Addr, raw(b, toActor("waste", wide(gas))))}
			w.refused(in, w.plan(in, slices.Insert(slices.Clone(tape), 0, waste)...), "902: OverBudget")
		}
	})
}

func TestOnlyABareCatchCanBeForced(t *testing.T) {
	w := newWorld(t)
	for _, s := range []step{call(b, write), read(b, look), pay(b, ether, 1), pay(b, token, 1)} {
		capped := intend(call(a, call(a, s.catching(proved), write).withGas(500_000)))
		w.fails(capped, "GasCapped")
		w.refused(capped, w.plan(capped), "901: reverted")
		plain := w.send(user, chainA, a.Address, 0, toActor("run", pack(s.catching(proved), write)))
		require.Equal(t, "NotInExecution", errorName(plain.ReturnData))
	}
	ok, why := lastCall(w.probe(user.Addr, chainA, a.Address, toActor("run", pack(call(b).catching(bare)))).ReturnData)
	require.False(t, ok)
	require.Equal(t, "NotInExecution", errorName(why))
}

func TestCalleeImitatesTheRouter(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		for _, name := range []string{"NotInExecution", "GasCapped", "RemoteRevert"} {
			data := routerContract().ABI.Errors[name].ID.Bytes()[:4]
			for _, kind := range []uint8{opCall, opRead, opPay} {
				undo := w.mark()
				ok, why := lastCall(w.executes(w.intend(call(a, step{kind: kind, catches: proved, to: actor{chainB, enginetest.Fail}, data: data}.deployed(w)))))
				require.False(t, ok)
				require.Equal(t, data, why)
				undo()
			}
		}
	})
}

// deployed makes the proxy that a step calls.
func (s step) deployed(w *world) step {
	w.does(someone, chainA, w.way.router().Address(), 0, toRouter("makeProxy", wide(s.to.chain), s.to.Address))
	return s
}

func TestCallToAnAccountWithoutCode(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		s := raw(actor{chainB, enginetest.Recipient(0)}, toToken("transfer", a.Address, wide(1)))
		in := w.intend(call(a, s))
		require.Equal(t, "NoCode", errorName(w.fails(in, "chain 902 has no contract").ReturnData))
		w.refused(in, w.plan(in, synccall.Hop{To: 1, Request: w.way.request(a.Address, s)}, synccall.Hop{Kind: synccall.Return}), "902: OverBudget")
		s.to.chain = chainA
		if w.way != bracketed {
			w.fails(w.intend(s), "chain 901 has no contract")
		}
	})
}

func TestHopUsedAgainAfterARevert(t *testing.T) {
	by(t, allWays, func(_ *testing.T, w *world) {
		for i, again := range []step{call(b, look, write), pay(b, w.way.payable()[0], 5, look, write, call(a, write))} {
			steps := []step{call(a, call(a, again, revert).catching(bare), again, write)}
			in := w.unsigned(steps...)
			in.Nonce = wide(uint64(i))
			w.requireAsOnOneChain(steps, [][]byte{w.executes(signed(in))})
		}
	})
}

func TestStaleAndConflictingReads(t *testing.T) {
	by(t, allWays, func(_ *testing.T, w *world) {
		in := w.intend(call(a, read(b, look), call(b, write), read(b, look), write))
		honest := w.honestPlan(in).Tape // Read, Call, Return, Read
		stale, wrong := honest[0], honest[0]
		wrong.Result = honest[3].Result
		w.refused(in, w.plan(in, stale, honest[1], honest[2], stale), "902: OverBudget")
		w.refused(in, w.plan(in, stale, stale, honest[1], honest[2]), "901: OverBudget")
		w.refused(in, w.plan(in, append([]synccall.Hop{stale, wrong}, honest[1:]...)...), "902: OverBudget")
		w.refused(in, w.plan(in, append([]synccall.Hop{wrong}, honest...)...), "902: OverBudget")
	})
}

func TestForgedSender(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		in := w.intend(call(a, call(b, write)))
		honest := w.honestPlan(in).Tape
		forged := []synccall.Hop{{To: 1, Request: w.way.request(sponsor.Addr, call(b, write))}, {Kind: synccall.Return, Result: nothing()}}
		w.refused(in, w.plan(in, slices.Concat(honest, forged)...), "901: TapeLeft")
		w.refused(in, w.plan(in, slices.Concat(forged, honest)...), "901: OverBudget")
		w.refused(in, w.plan(in, slices.Concat(honest, forged[:1])...), "901: TapeLeft, 902: OverBudget")

		// Nor can the account behind a proxy, or anybody else, speak for another.
		proxied := toRouter("proxied", sponsor.Addr, false, call(b, write).input())
		if w.way != firstIntent {
			proxied = toSecond("proxied", sponsor.Addr, call(b, write).input())
		}
		for _, id := range []uint64{chainA, chainB} {
			require.Equal(t, "Unauthorized", errorName(w.fails(w.intend(raw(actor{id, w.way.router().Address()}, proxied)), "reverted").ReturnData))
		}
		for _, data := range [][]byte{proxied, toRouter("runHops"), toSecond("runPaid", wide(0), make([]byte, 109)), {}} {
			require.Equal(t, "Unauthorized", errorName(w.probe(user.Addr, chainA, w.way.router().Address(), data).ReturnData))
		}
		order := slices.Concat(crypto.Keccak256([]byte("SyncProxy.forward"))[:4], a.Address[:], make([]byte, 32), call(a, write).input())
		require.Equal(t, "NotInExecution", errorName(w.probe(user.Addr, chainA, w.proxy(b), order).ReturnData))
	})
}

func TestValueThatWasNeverSent(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		for _, what := range w.way.payable() {
			in := w.intend(call(a, call(b, look), pay(b, what, 100)))
			honest := w.honestPlan(in).Tape
			w.refused(in, w.plan(in, honest[2], honest[3], honest[0], honest[1]), "901: OverBudget, 902: OverBudget")
			more := slices.Clone(honest)
			more[2].Request = w.way.request(a.Address, pay(b, what, 101))
			w.refused(in, w.plan(in, more...), "901: OverBudget")

			// A failing call may have any parcel. Nothing remains of it, and no contract learns of it.
			in = w.intend(call(a, call(b, look, write)))
			undo := w.mark()
			w.executes(in)
			want := w.everything()
			undo()
			invented := synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(a.Address, pay(b, what, 100, write, revert)), Result: make([]byte, 32)}
			require.NoError(t, w.follow(w.steps(in, w.plan(in, append([]synccall.Hop{invented}, w.honestPlan(in).Tape...)...))))
			require.Equal(t, want, w.everything())
			undo()
		}
	})
}

func TestValueArrivesWithItsCallOrNever(t *testing.T) {
	w := newWorld(t)
	for _, what := range []common.Address{ether, token} {
		messageNonce := crypto.Keccak256([]byte("messageNonce()"))[:4]
		undo := w.mark()
		w.executes(intend(call(a, pay(b, what, 100, revert).catching(proved))))
		require.EqualValues(t, funds, w.balance(a, what))
		require.Zero(t, w.view(chainA, predeploys.L2toL2CrossDomainMessengerAddr, messageNonce).Sign(), "no message is left to relay")
		require.Zero(t, w.view(chainA, token, toToken("allowance", a.Address, intent.Router)).Sign())
		undo()

		outcome, _, err := w.attempt().Run(w.ctx, sequence.IntentBundle(intend(call(a, pay(b, what, 100)))), nil)
		require.NoError(t, err)
		logs := outcome.Result.Items[0].Logs
		sent := logs[slices.IndexFunc(logs, func(l *types.Log) bool { return l.Address == predeploys.L2toL2CrossDomainMessengerAddr })]
		nonce := must(w.session(chainB).Account(w.ctx, operator.Addr)).Nonce
		again := w.include(chainB, must(w.relayer.Transaction(sequence.ChainID(chainB), w.session(chainB).Header(), nonce, sequence.ChainID(chainA), slot, sent)))
		require.Equal(t, crypto.Keccak256([]byte("MessageAlreadyRelayed()"))[:4], again.ReturnData)
		require.EqualValues(t, funds+100, w.balance(b, what))
		undo()
	}
}

// A carrier declares the message of a failing call, so the inbox lets any contract in it execute that.
func TestContractRelaysTheParcelOfAFailingCall(t *testing.T) {
	w := newWorld(t)
	logs := must(w.attempt().Estimate(w.ctx, intend(call(a, pay(b, ether, 100))))).Items[0].Logs
	sent := logs[slices.IndexFunc(logs, func(l *types.Log) bool { return l.Address == predeploys.L2toL2CrossDomainMessengerAddr })]
	sent.Index, sent.BlockNumber = 0, 2
	relay := enginetest.Decode(t, must(w.relayer.Transaction(sequence.ChainID(chainB), w.session(chainB).Header(), 0, sequence.ChainID(chainA), slot, sent)))
	in := intend(call(a, pay(b, ether, 100, revert).catching(proved), raw(actor{chainB, *relay.To()}, relay.Data())))
	w.refused(in, w.honestPlan(in), "")
	outcome, _, err := w.attempt().Run(w.ctx, sequence.IntentBundle(in), nil)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Fail, outcome.Kind, "no other slot would do")
}

func TestCarrierTwice(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		in := w.intend(call(a, call(b, write)))
		p := w.honestPlan(in)
		reverts, invalid := w.force(append(w.steps(in, p), w.steps(in, p)...))
		require.NoError(t, invalid)
		require.Equal(t, []string{firstIntent: "901: NonceUsed, 902: InvalidPlan", secondIntent: "901: Replayed, 902: Replayed"}[w.way], reverts)
	})
}

func TestOppositeOrders(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		w.executes(w.numbered(0)) // from now on, each carrier has two logs, and the entry one
		x, y := w.numbered(1), w.numbered(2)
		px, py := w.honestPlan(x), w.honestPlan(y)
		px.Places[1].LogIndex += 2
		py.Places[0].LogIndex += []uint32{firstIntent: 2, secondIntent: 3}[w.way]
		reverts, invalid := w.force([]sequence.Step{w.steps(x, px)[0], w.steps(y, py)[0], w.steps(y, py)[1], w.steps(x, px)[1]})
		require.Empty(t, reverts)
		require.ErrorIs(t, invalid, executor.RuleOrder)
		require.Equal(t, "cycle [901 902]", w.verdict())
	})
}

func TestCarriersAsPlainTransactions(t *testing.T) {
	by(t, allWays, func(t *testing.T, w *world) {
		in := w.intend(call(a, call(b, write)))
		var plain []sequence.Step
		for _, st := range w.steps(in, w.honestPlan(in)) {
			plain = append(plain, sequence.Step{Chain: st.Chain, Transactions: st.Transactions})
		}
		require.ErrorIs(t, w.follow(plain), executor.RuleOrder)
	})
}

func TestPlanForSomethingElse(t *testing.T) {
	by(t, intents, func(_ *testing.T, w *world) {
		in := w.intend(call(a, call(b, write)))
		for reverts, changes := range map[string][]func(*synccall.Plan){
			"901: InvalidPlan": {
				func(p *synccall.Plan) { p.Digest[0]++ },
				func(p *synccall.Plan) { p.Gas++ },
				func(p *synccall.Plan) { p.Places[0].Number++ },
				func(p *synccall.Plan) { p.Places = append(p.Places, synccall.Place{Chain: chainC, Number: 2}) },
			},
			"901: InvalidPlan, 902: InvalidPlan": {
				func(p *synccall.Plan) { p.Time-- },
				func(p *synccall.Plan) { p.Tape[0].To = 2 },
				func(p *synccall.Plan) { p.Tape = p.Tape[1:] },
			},
			[]string{firstIntent: "901: InvalidPlan, 902: reverted", secondIntent: "901: reverted, 902: reverted"}[w.way]: {func(p *synccall.Plan) { slices.Reverse(p.Places) }},
			"": {func(p *synccall.Plan) { p.Places[1].LogIndex++ }},
		} {
			for _, change := range changes {
				p := w.honestPlan(in)
				change(p)
				w.refused(in, p, reverts)
			}
		}
	})
}

func TestStaticTestHasRoomForRepricing(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		in := w.intend(call(b))
		res := must(w.attempt().Estimate(engine.Traced(w.ctx), in))
		var root client.Frame
		require.NoError(t, json.Unmarshal(res.Items[0].Trace, &root))
		var tests []client.Frame
		for todo := []client.Frame{root}; len(todo) > 0; todo = append(todo[1:], todo[0].Calls...) {
			if f := todo[0]; f.From == w.way.router().Address() && f.To == w.way.router().Address() && len(f.Input) == 0 {
				tests = append(tests, f)
			}
		}
		require.Len(t, tests, 1)
		require.Less(t, []hexutil.Uint64{firstIntent: 10, secondIntent: 5}[w.way]*tests[0].GasUsed, tests[0].Gas)
	})
}

// The router calls tokens, signers and recipients that users name, and the leader's engine stops at one address.
func TestReservedAddress(t *testing.T) {
	w := newWorld(t)
	want := common.BytesToAddress(crypto.Keccak256([]byte("SyncRouter.want")))
	for _, data := range [][]byte{toRouter("withdraw", want, wide(0)), toRouter("transfer", wide(chainB), user.Addr, want, wide(1))} {
		w.fails(intend(raw(actor{chainA, intent.Router}, data)), "is reserved")
	}
	in := intend(call(a))
	in.User, in.Payer = want, want
	w.fails(in, "is reserved")
}
