package synccall_test

import (
	"encoding/json"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var entry = actor{chainA, intent.Entry}

func signature(by enginetest.Account, digest []byte) []byte {
	out := must(crypto.Sign(digest, by.Key))
	out[crypto.RecoveryIDOffset] += 27
	return out
}

func TestSponsorRevokes(t *testing.T) {
	w := secondIntent.world(t)
	w.does(sponsor, chainA, intent.Entry, 1e15, toEntry("deposit", sponsor.Addr))
	in := w.with(func(in *intent.Intent) { in.Payer, in.Nonce = sponsor.Addr, wide(9) })
	require.NoError(t, in.Sponsor(sponsor.Key, in.Fee))
	w.does(someone, chainA, intent.Entry, 0, toEntry("revoke", in.Digest()))
	undo := w.mark()
	w.executes(in)
	event, last := entryContract().ABI.Events["Executed"], w.logs[chainA][len(w.logs[chainA])-1]
	require.Equal(t, []common.Hash{event.ID, in.Digest(), common.BytesToHash(user.Addr[:]), common.BytesToHash(sponsor.Addr[:])}, last.Topics)
	require.Equal(t, []any{in.Nonce, in.Fee}, must(event.Inputs.Unpack(last.Data)))
	undo()

	w.does(sponsor, chainA, intent.Entry, 0, toEntry("revoke", in.Digest()))
	w.rejects(in, "SponsorRevoked")
	w.executes(w.numbered(9))
}

func TestOnlyIntentsMoveAnAccount(t *testing.T) {
	w := secondIntent.world(t)
	require.Equal(t, intent.Account, common.BigToAddress(w.view(chainA, intent.Entry, toEntry("delegate"))))
	in := w.intend(call(a, write))
	start := must(secondRouter().ABI.Methods["start"].Inputs.Unpack(carrier(in, w.plan(in), 0).Data[4:]))
	order := must(safeContract("Safe").ABI.Pack("execTransactionFromModuleReturnData", someone.Addr, wide(1), []byte{}, uint8(0)))
	for _, s := range []step{raw(entry, toEntry("syncRun", start[0], start[2])), raw(entry, slices.Concat(entryContract().ABI.Methods["runCalls"].ID, make([]byte, 64))), raw(actor{chainA, user.Addr}, order)} {
		require.Equal(t, "Unauthorized", w.play(w.plainly(someone, s)))
		require.Equal(t, "Unauthorized", errorName(w.fails(w.intend(s), "").ReturnData))
	}
	ofFirst := intend(call(a, write))
	ofFirst.Version = in.Version
	w.rejects(ofFirst, "InvalidSignature")

	// Contracts that ask an account with code for its signatures still get the key's.
	for by, want := range map[enginetest.Account]string{user: "1626ba7e", someone: "ffffffff"} {
		answer := w.probe(someone.Addr, chainA, user.Addr, toActor("isValidSignature", in.Digest(), signature(by, in.Digest().Bytes())))
		require.Equal(t, common.FromHex(want), answer.ReturnData[:4])
	}
	w.rejects(w.with(func(in *intent.Intent) { in.Calls[0].Value = new(big.Int).Lsh(common.Big1, 200) }), "InsufficientBalance")
	for _, code := range []common.Address{{}, enginetest.Echo, token} {
		w.delegate(code)
		w.rejects(in, "NoAccount")
	}
}

// safeContract is one of Safe's own artifacts, from the npm package that `make contracts` installs.
func safeContract(path string) (out struct {
	ABI      abi.ABI
	Bytecode hexutil.Bytes
}) {
	pattern := "../../../build/contracts.work/npm-*/node_modules/@safe-global/safe-contracts/build/artifacts/contracts/" + path + ".sol/" + filepath.Base(path) + ".json"
	found := must(filepath.Glob(pattern))
	if len(found) == 0 {
		panic("no " + pattern + ": remove build/contracts, and run `make contracts`")
	}
	must(0, json.Unmarshal(must(os.ReadFile(found[0])), &out))
	return out
}

func TestSafeHasTheEntryAsAModule(t *testing.T) {
	w := secondIntent.world(t)
	create := func(path string, args ...any) common.Address {
		c := safeContract(path)
		tx := &types.DynamicFeeTx{Gas: 8_000_000, Data: slices.Concat(c.Bytecode, must(c.ABI.Pack("", args...)))}
		w.include(chainA, w.sign(someone, chainA, tx))
		return crypto.CreateAddress(someone.Addr, tx.Nonce)
	}
	const handler = "handler/CompatibilityFallbackHandler"
	var none common.Address
	safe, toSafe, zero := actor{chainA, create("proxies/SafeProxy", create("Safe"))}, safeContract("Safe").ABI.Pack, wide(0)
	w.does(someone, chainA, safe.Address, 0, must(toSafe("setup", []common.Address{sponsor.Addr}, wide(1), none, []byte{}, create(handler), none, zero, none)))
	w.does(someone, chainA, safe.Address, 10, nil)
	w.does(someone, chainA, intent.Entry, 1e15, toEntry("deposit", safe.Address))
	of := func(owner enginetest.Account, steps ...step) *intent.Intent {
		in := w.unsigned(steps...)
		in.User, in.Payer = safe.Address, safe.Address
		asks := must(safeContract(handler).ABI.Pack("getMessageHash", in.Digest().Bytes()))
		in.Signature = signature(owner, w.probe(someone.Addr, chainA, safe.Address, asks).ReturnData)
		return in
	}
	in := of(sponsor, pay(a, ether, 3), pay(b, ether, 7), raw(b, toActor("sender")))
	w.rejects(in, "NoAccount")

	bySender := slices.Concat(common.LeftPadBytes(sponsor.Addr[:], 32), make([]byte, 32), []byte{1})
	enable := must(toSafe("enableModule", intent.Entry))
	w.does(sponsor, chainA, safe.Address, 0, must(toSafe("execTransaction", safe.Address, zero, enable, uint8(0), zero, zero, zero, none, none, bySender)))
	w.rejects(of(someone, call(b)), "InvalidSignature")
	for _, s := range []step{call(a, revert), call(b, revert), pay(b, ether, 1, revert)} { // a Safe itself would only return false
		require.Equal(t, make([]byte, 32), w.fails(of(sponsor, s), "reverted").ReturnData)
	}
	require.Equal(t, []any{w.proxy(safe), wide(chainA), safe.Address}, must(actorContract().ABI.Unpack("sender", w.executes(in))))
	require.Equal(t, []uint64{0, funds + 3, funds + 7}, []uint64{w.balance(safe, ether), w.balance(a, ether), w.balance(b, ether)})
}

// Whatever gas limit a carrier has, the calls get the same gas, or do not run.
func TestCarriersGasChangesNothing(t *testing.T) {
	w := secondIntent.world(t)
	in := w.intend(raw(a, toActor("need", wide(0))), raw(b, toActor("need", wide(0))))
	p := w.honestPlan(in)
	for place, id := range in.Chains {
		call := carrier(in, p, place)
		call.From = someone.Addr
		want, ends := w.last(id, call).ReturnData, map[bool]int{}
		for call.Gas = 300_000; call.Gas < params.MaxTxGas; call.Gas += call.Gas / 20 {
			r := w.last(id, call)
			if ends[r.Succeeded()]++; r.Succeeded() {
				require.Equal(t, want, r.ReturnData)
			} else {
				require.Equal(t, "GasLimitTooLow", errorName(r.ReturnData))
			}
		}
		require.Len(t, ends, 2)
	}
}

// A plan of one place needs no operator. With it, a stranger could fail a call whose gas is capped.
func TestStrangerLeavesOutAChain(t *testing.T) {
	w := secondIntent.world(t)
	in := w.intend(call(a, call(b, write).withGas(200_000).catching(bare), write))
	p := w.plan(in)
	p.Places = p.Places[:1]
	require.Equal(t, "InvalidPlan", errorName(w.send(someone, chainA, intent.RouterV2, 0, carrier(in, p, 0).Data).ReturnData))
	p.Places = append(p.Places, w.nextPlace(chainC))
	w.refused(in, p, "901: InvalidPlan, 902: reverted")
	w.executes(in)
}

// An EntryPoint caps an operation's gas, and catches its revert.
func TestFailedOperationFailsTheWhole(t *testing.T) {
	w := secondIntent.world(t)
	account, mark := actorOf(chainA, 1), raw(entry, toEntry("mark", common.Hash{1}))
	handles := func(steps ...step) *intent.Intent {
		operation := call(account, steps...).withGas(300_000).catching(bare)
		return w.intend(call(a, mark, operation), raw(entry, toEntry("requireMark", account.Address, common.Hash{1})))
	}
	w.fails(handles(mark, revert), "NotMarked")
	w.fails(handles(raw(entry, toEntry("mark", common.Hash{2}))), "NotMarked")
	in := handles(call(b, write), mark)
	w.refused(in, w.plan(in), "901: NotMarked")
	w.executes(in)
}

func TestBoundsOnResults(t *testing.T) {
	w := secondIntent.world(t)
	bounded := func(call, word, least, most uint64) *intent.Intent {
		add := raw(b, toActor("add", wide(7)))
		return w.intend(add, raw(entry, toEntry("requireResult", wide(call), wide(word), wide(least), wide(most))), add)
	}
	w.fails(bounded(0, 0, 8, 9), "call 0 has returned 7")
	w.fails(bounded(0, 0, 0, 6), "OutOfBounds")
	for _, at := range [][2]uint64{{0, 1}, {1, 0}, {2, 0}, {3, 0}} {
		w.fails(bounded(at[0], at[1], 0, 100), "NoResult")
	}
	w.fails(w.intend(call(b), raw(actor{chainB, intent.Entry}, bounded(0, 0, 0, 100).Calls[1].Data)), "NoResult")
	w.executes(bounded(0, 0, 7, 7))
}

// What a key signs for its account on chain B must not move what its proxy has there.
func TestSignatureDoesNotCountForAProxy(t *testing.T) {
	by(t, intents, func(t *testing.T, w *world) {
		w.delegate(intent.Account)
		digest := common.Hash{1}
		asks := step{kind: opRead, to: actor{chainA, user.Addr}, data: toActor("isValidSignature", digest, signature(user, digest[:]))}
		results, failed := w.lead(w.intend(call(a, asks), call(b, asks)))
		require.Nil(t, failed)
		for i, want := range []string{"1626ba7e", "ffffffff"} {
			_, answer := lastCall(results[i])
			require.Equal(t, common.FromHex(want), answer[:4])
		}
	})
}

// Simulations skip signatures, so the gas that they propose cannot cover them.
func TestSignaturesNeedNoneOfTheIntentsGas(t *testing.T) {
	by(t, intents, func(_ *testing.T, w *world) {
		// mstore(340_000, 0), which costs 250,000 gas; then it accepts.
		w.include(chainA, w.sign(sponsor, chainA, &types.DynamicFeeTx{Gas: 200_000, Data: common.FromHex("60148060095f395ff3" + "5f6205302052" + "631626ba7e60e01b5f5260205ff3")}))
		in := w.unsigned(call(a, spend(a, 900_000)))
		in.Payer = crypto.CreateAddress(sponsor.Addr, 0)
		w.does(sponsor, chainA, w.verifier(), 1e16, toEntry("deposit", in.Payer))
		w.executes(signed(in))
	})
}
