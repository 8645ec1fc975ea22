package synccall_test

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// with is a signed intent of a call from chain A to chain B, after a change.
func (w *world) with(change func(*intent.Intent)) *intent.Intent {
	in := w.unsigned(call(a, call(b, write)))
	change(in)
	return signed(in)
}

func (w *world) numbered(nonce uint64) *intent.Intent {
	return w.with(func(in *intent.Intent) { in.Nonce = wide(nonce) })
}

// rejects requires that neither a leader nor a quorum can execute an intent.
func (w *world) rejects(in *intent.Intent, name string) {
	w.t.Helper()
	w.fails(in, name+": ")
	w.refused(in, w.plan(in), "901: "+name)
}

func TestNoncesAndDeadlines(t *testing.T) {
	by(t, intents, func(_ *testing.T, w *world) {
		for _, nonce := range []uint64{300, 0, 44} {
			w.executes(w.numbered(nonce))
			w.rejects(w.numbered(nonce), "NonceUsed")
		}
		w.does(someone, chainA, w.verifier(), 0, toRouter("cancel", wide(1)))
		w.executes(w.numbered(1))
		w.does(user, chainA, w.verifier(), 0, toRouter("cancel", wide(2)))
		w.rejects(w.numbered(2), "NonceUsed")

		w.rejects(w.with(func(in *intent.Intent) { in.Nonce, in.Deadline = wide(3), uint64(slot)-1 }), "Expired")
		w.executes(w.with(func(in *intent.Intent) { in.Nonce, in.Deadline = wide(3), uint64(slot) }))
	})
}

func TestSignatureCoversEveryField(t *testing.T) {
	by(t, intents, func(_ *testing.T, w *world) {
		for _, change := range []func(*intent.Intent){
			func(in *intent.Intent) { in.User, in.Payer = sponsor.Addr, sponsor.Addr },
			func(in *intent.Intent) { in.Reach(chainC) },
			func(in *intent.Intent) { in.Calls[0].ChainID = chainB },
			func(in *intent.Intent) { in.Calls[0].To = token },
			func(in *intent.Intent) { in.Calls[0].Value = wide(1) },
			func(in *intent.Intent) { in.Calls[0].Data = nil },
			func(in *intent.Intent) { in.Gas++ },
			func(in *intent.Intent) { in.Fee = wide(2e15) },
			func(in *intent.Intent) { in.Payer = sponsor.Addr },
			func(in *intent.Intent) { in.Nonce = wide(1) },
			func(in *intent.Intent) { in.Deadline++ },
			func(in *intent.Intent) { in.Signature = nil },
		} {
			in := w.numbered(0)
			change(in)
			w.rejects(in, "InvalidSignature")
		}
	})
}

func TestFee(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		operators := func() *big.Int {
			return new(big.Int).Add(must(w.session(chainA).Account(w.ctx, operator.Addr)).Balance, must(w.session(chainB).Account(w.ctx, operator.Addr)).Balance)
		}
		paying := func(fee uint64) *intent.Intent { return w.with(func(in *intent.Intent) { in.Fee = wide(fee) }) }
		before, undo := operators(), w.mark()
		w.executes(paying(1e15))
		require.Equal(t, uint64(funds-1e15), w.deposit(user.Addr))
		cost := 1e15 - new(big.Int).Sub(operators(), before).Uint64()
		undo()
		w.fails(paying(cost*9/10), "more: raise it")
		w.rejects(paying(funds+1), "InsufficientDeposit")
		estimated := must(w.attempt().Estimate(w.ctx, paying(0))).Estimate.Cost
		require.InEpsilon(t, cost, estimated.Uint64(), 0.2)
		w.executes(paying(cost * 11 / 10))
	})
}

func TestSponsor(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		in, had := w.unsigned(pay(b, ether, 7)), w.balance(actor{chainA, user.Addr}, ether)
		in.Payer = sponsor.Addr
		w.rejects(signed(in), "InvalidSignature")
		require.NoError(t, in.Sponsor(sponsor.Key, in.Fee))
		w.rejects(in, "InsufficientDeposit")
		w.does(someone, chainA, w.verifier(), 1e15, toRouter("deposit", sponsor.Addr))
		w.executes(in)
		require.Zero(t, w.deposit(sponsor.Addr))
		paid := []uint64{firstIntent: funds - w.deposit(user.Addr), secondIntent: had - w.balance(actor{chainA, user.Addr}, ether)}
		require.EqualValues(t, 7, paid[w.way], "a sponsor pays the fee, and no value")
		require.EqualValues(t, 7, paid[firstIntent]+paid[secondIntent])
	})
}

func TestContractSigns(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		w.does(someone, chainA, w.verifier(), 1e15, toRouter("deposit", a.Address))
		in := w.unsigned(raw(b, toActor("sender")))
		in.User, in.Payer = a.Address, a.Address
		in.Signature = must(crypto.Sign(in.Digest().Bytes(), user.Key))
		in.Signature[crypto.RecoveryIDOffset] += 27
		w.rejects(in, "InvalidSignature")
		w.does(someone, chainA, a.Address, 0, toActor("own", user.Addr))
		require.Equal(t, []any{w.proxy(a), wide(chainA), a.Address}, must(actorContract().ABI.Unpack("sender", w.executes(in))))
	})
}

func TestWithdrawal(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		withdraw := func(to common.Address, wei uint64) []byte { return toRouter("withdraw", to, wide(wei)) }
		require.Equal(t, "InsufficientDeposit", errorName(w.send(someone, chainA, w.verifier(), 0, withdraw(someone.Addr, 1)).ReturnData))
		for _, to := range []common.Address{enginetest.Recipient(0), w.proxy(b)} {
			w.does(user, chainA, w.verifier(), 0, withdraw(to, funds/2))
			require.Equal(t, uint64(funds/2), w.balance(actor{chainA, to}, ether))
		}
		require.Equal(t, "InsufficientDeposit", errorName(w.send(user, chainA, w.verifier(), 0, withdraw(user.Addr, 1)).ReturnData))
	})
}

// The deposits of all users are the router's ether. Nobody can send it along.
func TestValueIsTheCallers(t *testing.T) {
	w := newWorld(t)
	router := actor{chainA, intent.Router}
	w.fails(intend(raw(router, toRouter("transfer", wide(chainB), someone.Addr, ether, wide(1)))), "WrongValue")
	w.fails(intend(raw(router, toRouter("callWithValue", wide(chainB), b.Address, ether, wide(1), []byte{}))), "WrongValue")
	w.fails(intend(raw(router, toRouter("act", wide(chainA), someone.Addr, wide(1), []byte{}))), "reverted")
	w.fails(intend(raw(router, toRouter("transfer", wide(chainB), someone.Addr, token, wide(1)))), "SendFailed")
	in := unsigned(call(b))
	in.Calls[0].Value = wide(funds)
	w.fails(signed(in), "InsufficientDeposit")
}

func TestUserHasOneProxy(t *testing.T) {
	w := newWorld(t)
	who := toActor("sender")
	in := unsigned(raw(a, who), raw(b, who), raw(actor{chainA, b.proxy()}, who))
	results, failed := w.lead(signed(in))
	require.Nil(t, failed)
	for _, r := range results {
		require.Equal(t, []any{intent.ProxyOf(chainA, user.Addr), wide(chainA), user.Addr}, must(actorContract().ABI.Unpack("sender", r)))
	}
	in = unsigned(raw(actor{chainB, c.proxy()}, who))
	in.Nonce = wide(1)
	w.fails(signed(in), "ForeignProxy")
}

var tokenHooks = []string{
	"onERC721Received(address,address,uint256,bytes)", "onERC1155Received(address,address,uint256,uint256,bytes)",
	"onERC1155BatchReceived(address,address,uint256[],uint256[],bytes)",
}

func TestUsersProxyTakesTokens(t *testing.T) {
	w := newWorld(t)
	for _, hook := range append([]string{""}, tokenHooks...) {
		data, want := []byte{}, []byte{}
		if hook != "" {
			data = crypto.Keccak256([]byte(hook))[:4]
			want = common.RightPadBytes(data, 32)
		}
		for _, x := range []actor{a, b} {
			undo := w.mark()
			_, result := lastCall(w.executes(intend(call(x, raw(actor{x.chain, intent.ProxyOf(chainA, user.Addr)}, data)))))
			require.Equal(t, want, result)
			undo()
		}
	}
}

func TestUserActsWithoutOperators(t *testing.T) {
	w := newWorld(t)
	proxy, heir := actor{chainB, intent.ProxyOf(chainA, user.Addr)}, actor{chainB, enginetest.Recipient(0)}
	w.executes(intend(call(b, transfer(proxy, ether, 10), transfer(proxy, token, 10))))
	takeEther := toRouter("act", wide(chainA), heir.Address, wide(10), []byte{})
	takeTokens := toRouter("act", wide(chainA), token, wide(0), toToken("transfer", heir.Address, wide(10)))

	require.Equal(t, types.ReceiptStatusFailed, w.probe(someone.Addr, chainB, intent.Router, takeTokens).Status)
	// A contract need not be the one that has its address on another chain.
	require.Equal(t, "Unauthorized", errorName(w.send(user, chainB, b.Address, 0, toActor("run", pack(raw(actor{chainB, intent.Router}, takeEther)))).ReturnData))

	undo := w.mark()
	w.does(user, chainB, intent.Router, 0, takeEther)
	w.does(user, chainB, intent.Router, 0, takeTokens)
	require.Equal(t, []uint64{10, 10}, []uint64{w.balance(heir, ether), w.balance(heir, token)})
	undo()

	// From L1, and before the proxy exists.
	ch := chains()[chainC]
	deposit := func(i byte, to common.Address, wei int64, data []byte) []byte {
		tx := &types.DepositTx{SourceHash: common.Hash{i}, From: user.Addr, To: &to, Value: big.NewInt(wei), Gas: 200_000, Data: data}
		return must(types.NewTx(tx).MarshalBinary())
	}
	s := must(ch.engine.Open(w.ctx, ch.head.ID(), ch.Attributes(ch.head, deposit(1, proxy.Address, 10, nil), deposit(2, intent.Router, 0, takeEther))))
	require.EqualValues(t, 10, must(s.Account(w.ctx, heir.Address)).Balance.Uint64())
	require.NoError(t, s.Discard(w.ctx))
}
