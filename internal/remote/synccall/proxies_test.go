package synccall_test

import (
	"bytes"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestContractHasAnExit(t *testing.T) {
	w := bracketed.world(t)
	proxy, heir := actor{chainB, w.proxy(a)}, actor{chainB, enginetest.Recipient(0)}
	w.executes(w.intend(call(a, transfer(proxy, token, 100))))
	act := func(chain uint64) step {
		return raw(actor{chainB, intent.RouterV2}, toSecond("act", wide(chain), token, wide(0), toToken("transfer", heir.Address, wide(100))))
	}
	byMessage := func(from actor, chain uint64) []move {
		return []move{w.plainly(someone, call(from, message(from.chain, act(chain)))), w.relaying(from.chain, chainB)}
	}
	undo := w.mark()
	for name, tc := range map[string]struct {
		moves []move
		ends  string
		gets  uint64
	}{
		"its message":                {byMessage(a, chainA), "ok ok", 100},
		"its remote call":            {w.found(someone, call(a, act(chainA))).all(), "ok ok ok ok", 100},
		"another contract's message": {byMessage(actorOf(chainA, 1), chainA), "ok reverted", 0},
		"a message of another chain": {byMessage(c, chainA), "ok Unauthorized", 0},
		"a contract of that chain":   {[]move{w.plainly(someone, call(b, act(chainA)))}, "Unauthorized", 0},
		"a stranger's key":           {[]move{w.plainly(someone, act(chainA))}, "reverted", 0},
	} {
		require.Equal(t, tc.ends, w.play(tc.moves...), name)
		require.Equal(t, tc.gets, w.balance(heir, token), name)
		undo()
	}
}

// A proxy, and an account with our delegate, receive what an account without code could.
func TestReceiving(t *testing.T) {
	w := secondIntent.world(t)
	for _, hook := range tokenHooks {
		data := crypto.Keccak256([]byte(hook))[:4]
		for _, to := range []common.Address{w.proxy(b), user.Addr} {
			undo := w.mark()
			require.Equal(t, common.RightPadBytes(data, 32), w.probe(someone.Addr, chainA, to, data).ReturnData)
			require.Equal(t, common.RightPadBytes(data, 32), w.executes(w.intend(raw(actor{chainA, to}, data))))
			undo()
		}
	}
	proxy, charge := actor{chainB, w.proxy(actor{chainA, user.Addr})}, toActor("charge", wide(5))
	for change := range uint32(2) {
		undo := w.mark()
		w.executes(w.intend(step{kind: opPay, to: a, amount: 5 + change, data: charge}, step{kind: opPay, to: b, amount: 5 + change, data: charge}))
		require.EqualValues(t, change, w.balance(proxy, ether))
		w.does(someone, chainB, proxy.Address, 5, nil)
		w.does(user, chainB, intent.RouterV2, 0, toSecond("act", wide(chainA), b.Address, wide(uint64(5+change)), charge))
		require.EqualValues(t, change, w.balance(proxy, ether))
		undo()
	}
}

func TestProxyAsAnArgument(t *testing.T) {
	w := bracketed.world(t)
	remote := actor{chainB, token}
	w.executes(w.intend(call(a, transfer(actor{chainB, w.proxy(a)}, token, 100))))
	sweep := w.intend(raw(a, toActor("sweep", w.proxy(remote), wide(100))))
	require.Equal(t, "NoCode", errorName(w.fails(sweep, "").ReturnData))
	made := w.does(someone, chainA, intent.RouterV2, 0, toSecond("makeProxy", wide(chainB), token)).Logs[0]
	require.Equal(t, []common.Hash{secondRouter().ABI.Events["ProxyCreated"].ID, common.BigToHash(wide(chainB)), common.BytesToHash(token[:])}, made.Topics)
	require.Equal(t, w.proxy(remote), common.BytesToAddress(made.Data))
	require.Equal(t, "NotLocal", errorName(w.fails(sweep, "").ReturnData))
	w.executes(w.intend(raw(a, toActor("sweep", token, wide(100)))))
}

func TestUserIsItselfAtHome(t *testing.T) {
	by(t, onSecond, func(t *testing.T, w *world) {
		who, home := toActor("sender"), actor{chainA, user.Addr}
		require.Equal(t, "ForeignProxy", errorName(w.fails(w.intend(raw(actor{chainB, w.proxy(c)}, who)), "").ReturnData))
		w.does(someone, chainA, token, 0, toToken("mint", user.Addr, wide(3)))
		results, failed := w.lead(w.intend(raw(a, who), raw(b, who), raw(actor{chainA, token}, toToken("transfer", a.Address, wide(2)))))
		require.Nil(t, failed)
		for i, seen := range []common.Address{user.Addr, w.proxy(home)} {
			require.Equal(t, []any{seen, wide(chainA), user.Addr}, must(actorContract().ABI.Unpack("sender", results[i])))
		}
		require.EqualValues(t, 1, w.balance(home, token))
	})
}

// Anybody can have the router call an entry. It is no order to a proxy, and no call of the router to itself.
func TestEntriesThatAreNone(t *testing.T) {
	w := secondIntent.world(t)
	plan := w.plan(w.intend(call(a))).Encode()
	for entry, want := range map[common.Address]string{w.proxy(b): "Unauthorized", crypto.CreateAddress(intent.RouterV2, 1): "Unauthorized", synccall.Want: "NoCode"} {
		require.Equal(t, want, errorName(w.probe(someone.Addr, chainA, intent.RouterV2, toSecond("start", plan, entry, make([]byte, 64))).ReturnData))
	}
}

func TestTip(t *testing.T) {
	w := bracketed.world(t)
	tip := step{kind: opPay, to: actor{chainA, intent.RouterV2}, amount: 77, data: toSecond("tip")}
	require.Equal(t, "NotInExecution", w.play(w.plainly(user, call(a, tip))))
	e := w.found(user, call(a, tip, call(b, pay(a, ether, 30))))
	w.play(e.open, e.user)
	closed := w.last(chainA, engine.Call{Raw: w.renumbered(e.close())[0].Transactions[0]})
	require.Equal(t, []any{true, wide(77 + 30)}, must(secondRouter().ABI.Unpack("close", closed.ReturnData)))
}

// A stored zero would make the next bracket pay for a new slot.
func TestZerosLeaveTheSlotsInUse(t *testing.T) {
	w := bracketed.world(t)
	opens := func(with byte) uint64 {
		e := w.found(user, call(a, raw(actor{chainB, enginetest.Echo}, bytes.Repeat([]byte{with}, 320))))
		gas := w.last(chainA, engine.Call{Raw: e.open().Transactions[0]}).GasUsed
		require.NoError(t, w.follow(w.stepsOf(e.s, e.Plan)))
		return gas
	}
	opens(1)
	usual := opens(2)
	opens(0)
	require.InDelta(t, usual, opens(3), 1000)
}
