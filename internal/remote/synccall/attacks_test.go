package synccall_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A quorum forces each of these into blocks. Either the cheat reverts, or upstream's op-supernode replaces the blocks.
func TestAttacksOnBrackets(t *testing.T) {
	const both, cycle = "message [901 902]", "cycle [901 902]"
	var (
		writes  = call(a, call(b, write), write)
		answers = call(b, call(a, write), write)
		reads   = call(a, read(b, look), write)
		mints   = call(a, call(b, transfer(a, token, 40)))
		change  = call(a, pay(b, ether, 100, pay(a, ether, 30)))
	)
	ofFirstRouter := func(w *world) *execution {
		s := synccall.Subject{Intent: intend(call(b, write))}
		return &execution{w.search(s, chainA, chainB), w, s}
	}
	for name, tc := range map[string]struct {
		ends, verdict string // no ends: all succeed
		moves         func(w *world) []move
	}{
		"nothing, with ether out and home": {"", "valid", func(w *world) []move { return w.found(user, change).all() }},
		"nothing, in the same order": {"", "valid", func(w *world) []move {
			return w.found(user, writes).all(w.found(sponsor, answers).all()...)
		}},
		"no join":       {"", "message [901]", func(w *world) []move { return w.found(user, change).all()[:3] }},
		"only the join": {"", "message [902]", func(w *world) []move { return w.found(user, writes).all()[3:] }},
		"one of four chains left out": {"", "message [901 902 903]", func(w *world) []move {
			return w.found(user, call(a, call(b, write), call(c, write), call(d, write))).all()[:5]
		}},
		"no open":        {"NotInExecution Unauthorized ok", "message [902]", func(w *world) []move { return w.found(user, writes).all()[1:] }},
		"no close":       {"", both, func(w *world) []move { return slices.Delete(w.found(user, writes).all(), 2, 3) }},
		"no transaction": {"ok TapeLeft ok", both, func(w *world) []move { return slices.Delete(w.found(user, writes).all(), 1, 2) }},
		"an invented answer": {"ok ok ok TooLittleGas", "message [901]", func(w *world) []move {
			e := w.found(user, reads)
			e.Tape[0].Result[31]++
			return e.all()
		}},
		"another plan on each chain": {"", both, func(w *world) []move {
			e, lie := w.found(user, writes), w.found(user, writes)
			lie.Tape[1].Result[31]++
			return []move{lie.open, lie.user, lie.close, e.on(chainB)}
		}},
		"closed as another plan": {"ok ok Unauthorized ok", both, func(w *world) []move {
			e, lie := w.found(user, writes), w.found(user, writes)
			lie.Tape[1].Result[31]++
			return []move{lie.open, lie.user, e.close, e.on(chainB)}
		}},
		"one tape for two transactions": {"ok ok NotInExecution TapeLeft ok", both, func(w *world) []move {
			e := w.found(user, call(a, writes, writes))
			return []move{e.open, w.plainly(user, writes), w.plainly(user, writes), e.close, e.on(chainB)}
		}},
		"no advance": {"ok reverted TapeLeft ok", both, func(w *world) []move {
			e := w.found(user, change)
			return []move{w.changed(e.open, func(tx *types.DynamicFeeTx) { tx.Value = wide(29) }), e.user, e.close, e.on(chainB)}
		}},
		"a replayed join": {"ok ok ok ok Replayed", "valid", func(w *world) []move {
			e := w.found(user, writes)
			return e.all(e.step(sequence.BracketJoins))
		}},
		"a replayed open, to mint twice": {"ok ok ok ok Replayed NotInExecution Unauthorized", "valid", func(w *world) []move {
			e := w.found(user, mints)
			return e.all(e.open, w.plainly(user, mints), e.step(sequence.BracketClose))
		}},
		"a bracket replayed by start": {"ok ok ok ok Replayed", "valid", func(w *world) []move {
			e := w.found(user, mints)
			return e.all(w.changed(e.open, func(tx *types.DynamicFeeTx) { tx.Data = toSecond("start", e.Encode(), a.Address, pack(mints.inner...)) }))
		}},
		"an answer used after the close": {"ok ok ok ok NotInExecution", "valid", func(w *world) []move {
			return w.found(user, reads).all(w.plainly(user, reads))
		}},
		"strangers and other plans inside": {"ok NotInExecution Busy Busy ok Unauthorized ok ok", "valid", func(w *world) []move {
			e, other := w.found(user, writes), w.found(sponsor, answers)
			closes := w.plainly(someone, raw(actor{chainA, intent.RouterV2}, part(e.s, e.Plan, 0)[sequence.BracketClose].Data))
			return []move{e.open, w.plainly(someone, writes), other.on(chainA), e.open, e.user, closes, e.close, e.on(chainB)}
		}},
		"a start inside, to take the advance": {"ok Busy ok ok ok", "valid", func(w *world) []move {
			start := raw(actor{chainA, intent.RouterV2}, toSecond("start", w.found(user, call(a)).Encode(), a.Address, []byte{}))
			return slices.Insert(w.found(user, change).all(), 1, w.plainly(someone, start))
		}},
		"a plan with one place, to lock the router": {"InvalidPlan ok ok ok ok ok", "valid", func(w *world) []move {
			alone := w.found(someone, call(a))
			alone.Places[0].LogIndex = 1<<24 - 1
			start := raw(actor{chainA, intent.RouterV2}, toSecond("start", alone.Encode(), a.Address, []byte{}))
			return append([]move{alone.open, w.plainly(someone, start)}, w.found(user, writes).all()...)
		}},
		"opposite orders, brackets first": {"", cycle, func(w *world) []move {
			x, y := w.found(user, writes), w.found(sponsor, answers)
			return []move{x.open, x.user, x.close, y.open, y.user, y.close, y.on(chainA), x.on(chainB)}
		}},
		"opposite orders, joins first": {"", cycle, func(w *world) []move {
			x, y := w.found(user, writes), w.found(sponsor, answers)
			return []move{y.on(chainA), x.on(chainB), x.open, x.user, x.close, y.open, y.user, y.close}
		}},
		"opposite orders on two chains that are nobody's home": {"", "cycle [901 902 903 904]", func(w *world) []move {
			x, y := w.found(user, call(a, call(c, write), call(d, write))), w.found(sponsor, call(b, call(c, write), call(d, write)))
			return append(x.all()[:4], y.all(x.on(chainD))...)
		}},
		"a ring of three": {"", "cycle [901 902 903]", func(w *world) []move {
			x, y, z := w.found(user, writes), w.found(user, call(b, call(c, write))), w.found(user, call(c, call(a, write)))
			return slices.Concat([]move{z.on(chainA)}, x.all(), y.all(z.open, z.user, z.close))
		}},
		"the first router inside, and earlier on B": {"", cycle, func(w *world) []move {
			e, first := w.found(user, writes), ofFirstRouter(w)
			return []move{e.open, e.user, first.on(chainA), e.close, first.on(chainB), e.on(chainB)}
		}},
		"the first router inside, and later on B": {"", cycle, func(w *world) []move {
			e, first := w.found(user, writes), ofFirstRouter(w)
			return []move{e.open, e.user, first.on(chainA), e.close, e.on(chainB), first.on(chainB)}
		}},
		"a read older than a message that A has relayed": {"", cycle, func(w *world) []move {
			e, news := w.found(user, reads), call(b, write, message(chainB, call(a, write)))
			return []move{e.on(chainB), w.plainly(someone, news), w.relaying(chainB, chainA), e.open, e.user, e.close}
		}},
		"a message relayed before the call that sends it": {"", cycle, func(w *world) []move {
			e := w.found(user, call(a, call(b, message(chainB, call(a, write)))))
			return []move{e.on(chainB), e.open, w.relaying(chainB, chainA), e.user, e.close}
		}},
		"a callback's revert forged by an omitted hop": {"ok reverted TapeLeft ok ok", "message [901 902 903]", func(w *world) []move {
			e := w.found(user, call(a, call(b, call(a, call(c, write)).catching(proved))))
			e.Tape = []synccall.Hop{e.Tape[0], {Kind: synccall.Fail, Request: e.Tape[1].Request}, {Kind: synccall.Return, Result: caught()}}
			return e.all()
		}},
		"a callback's revert forged by the user's gas limit": {"ok reverted TapeLeft ok", both, func(w *world) []move {
			guarded := raw(a, toActor("need", wide(2_500_000))).catching(proved)
			e := w.found(user, call(a, call(b, guarded))) // without a least gas, its revert is proved
			guarded = guarded.withGas(2_600_000)
			e.Tape[0].Request, e.Tape[1].Request = w.way.request(a.Address, call(b, guarded)), w.way.request(b.Address, guarded)
			return []move{e.open, w.plainly(user, call(a, call(b, guarded))), e.close, e.on(chainB)}
		}},
		"a bare catch on B hides an omitted hop": {"ok ok ok TooLittleGas", "message [901]", func(w *world) []move {
			e := w.found(user, call(a, call(b, call(a, write).catching(bare))))
			e.Tape = []synccall.Hop{e.Tape[0], {Kind: synccall.Return, Result: caught()}}
			return e.all()
		}},
		"a bare catch in an entry hides an omitted hop": {"TooLittleGas ok", "message [902]", func(w *world) []move {
			e := w.found(user, writes)
			e.Tape, e.Places[0].LogIndex = nil, 0
			start := toSecond("start", e.Encode(), a.Address, pack(call(b, write).catching(bare), write))
			return []move{w.changed(e.open, func(tx *types.DynamicFeeTx) { tx.Data, tx.Gas = start, 10_000_000 }), e.on(chainB)}
		}},
		"a caught revert after a remote write": {"ok ok TapeLeft ok", both, func(w *world) []move {
			e := w.found(user, writes)
			return []move{e.open, w.plainly(user, call(a, call(a, writes, revert).catching(bare))), e.close, e.on(chainB)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := bracketed.world(t)
			moves, supply := tc.moves(w), w.supply()
			require.Equal(t, cmp.Or(tc.ends, strings.Repeat(" ok", len(moves))[1:]), w.play(moves...))
			require.Equal(t, tc.verdict, w.verdict())
			if tc.verdict == "valid" {
				require.Equal(t, supply, w.supply())
			}
		})
	}
}

// caught is what a run returns whose only call has failed without data.
func caught() []byte {
	return must(actorContract().ABI.Methods["run"].Outputs.Pack(crypto.Keccak256Hash(nothing()), false, []byte{}))
}

// These are the limits that spec/threats.md states.
func TestWhatALeaderCanStillDo(t *testing.T) {
	t.Run("force a bare catch at home", func(t *testing.T) {
		w := bracketed.world(t)
		for how, ends := range map[uint8][2]string{bare: {"ok", "ok ok ok ok"}, proved: {"NotInExecution", "ok reverted ok ok"}} {
			e, undo := w.found(user, call(a, write, call(b, write).catching(how))), w.mark()
			e.Tape = nil
			for i, moves := range [][]move{{e.user}, e.all()} {
				require.Equal(t, ends[i], w.play(moves...))
				require.Equal(t, how == bare, w.state(a).Sign() != 0)
				require.Zero(t, w.state(b).Sign())
				undo()
			}
		}
	})
	t.Run("fail a call whose gas is capped", func(t *testing.T) {
		by(t, allWays, func(t *testing.T, w *world) {
			remote := call(b, call(b, call(c, write)).withGas(200_000))
			in := w.intend(call(a, remote.catching(proved), write))
			require.NoError(t, w.follow(w.steps(in, w.plan(in, synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(a.Address, remote)}))))
		})
	})
}

func TestGasForcesNoProvedCatch(t *testing.T) {
	by(t, onSecond, func(t *testing.T, w *world) {
		guarded := raw(b, toActor("need", wide(2_500_000))).catching(proved).withGas(2_501_000)
		fails := synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(a.Address, guarded)}
		in := w.unsigned(call(a, guarded, write))
		in.Gas = 500_000
		w.refused(signed(in), w.plan(in, fails), "902: TooLittleGas")

		in.Gas = 1_000_000
		for gas := uint64(0); gas <= 600_000; gas += 50_000 {
			waste := synccall.Hop{Kind: synccall.Fail, To: 1, Request: w.way.request(someone.Addr, spend(b, gas))}
			w.refused(signed(in), w.plan(in, waste, fails), "902: TooLittleGas")
		}
		ok, _ := lastCall(w.executes(in))
		require.True(t, ok)
	})
}
