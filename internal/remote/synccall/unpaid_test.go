package synccall_test

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// afterJunk adds 50 copies of a failing intent, whose user is a contract with some code. All accounts have full credit.
func afterJunk(w *world, code string, sponsored bool) *leader {
	l := w.newLeader()
	l.Credit.Earn(credit.Work{a.Address: 30e6, user.Addr: 30e6, sponsor.Addr: 30e6})
	w.does(someone, chainA, intent.Router, 1e15, toRouter("deposit", sponsor.Addr))
	w.include(chainA, w.sign(user, chainA, &types.DynamicFeeTx{Gas: 200_000, Data: common.FromHex(code)}))
	junk := unsigned(call(a, spend(a, 400_000), revert))
	junk.User, junk.Payer, junk.Gas = crypto.CreateAddress(user.Addr, 0), sponsor.Addr, intent.MinGas
	if sponsored {
		junk.Gas = 500_000
		must(0, named(junk).Sponsor(sponsor.Key, junk.Fee))
	}
	for i := range 50 {
		copied := *junk
		copied.Signature = []byte{byte(i)}
		must(l.pool.Add(sequence.IntentBundle(&copied)))
	}
	return l
}

const (
	burnsItsGas      = "60018060095f395ff3fe"
	acceptsAnySigner = "600e8060095f395ff3" + "631626ba7e60e01b5f5260205ff3"
)

func TestJunkDoesNotCrowdOutASmartAccount(t *testing.T) {
	w := newWorld(t)
	w.does(someone, chainA, intent.Router, 1e15, toRouter("deposit", a.Address))
	w.does(someone, chainA, a.Address, 0, toActor("own", user.Addr))
	l := afterJunk(w, burnsItsGas, false)
	in := unsigned(call(b, write))
	in.User, in.Payer = a.Address, a.Address
	forged := *in
	must(l.pool.Add(sequence.IntentBundle(&forged)))
	in.Signature = must(crypto.Sign(in.Digest().Bytes(), user.Key))
	in.Signature[crypto.RecoveryIDOffset] += 27
	hash := must(l.pool.Add(sequence.IntentBundle(in)))
	require.Less(t, len(l.agree(rollups...).Bundles), 52, "the allowance is used up")
	require.Equal(t, bundlepool.Executed, l.status(hash).State)
}

func TestOneSignatureOfASponsorRisksOneAttempt(t *testing.T) {
	for code, attempts := range map[string]uint64{burnsItsGas: 0, acceptsAnySigner: 1} {
		l := afterJunk(newWorld(t), code, true)
		l.agree(rollups...)
		require.Equal(t, attempts, l.Credit.Uncovered(credit.Attempts, credit.Work{sponsor.Addr: 60_000_000})/400_000)
	}
}

func TestIntentThatAStrangerExecutes(t *testing.T) {
	w := newWorld(t)
	l := w.newLeader()
	in := intend(raw(a, toActor("add", wide(7))))
	own, rival := must(l.pool.Add(sequence.IntentBundle(in))), must(l.pool.Add(sequence.IntentBundle(intend(call(a)))))
	r := w.does(someone, chainA, intent.Router, 0, carrier(in, w.plan(in), 0).Data)
	l.report(&builder.Order{Steps: []sequence.Step{{Chain: sequence.ChainID(chainA), Transactions: [][]byte{r.Raw}}}, Results: [][]engine.TxResult{{r}}})
	l.agree(rollups...)
	require.Equal(t, bundlepool.Executed, l.status(own).State)
	require.Equal(t, r.Hash, l.status(own).Items[0].TxHash)
	require.Equal(t, w.session(chainA).Header().Number, l.status(own).Items[0].BlockNumber)
	require.Equal(t, bundlepool.Failed, l.status(rival).State, "it has only the same nonce")
}

// No subblock lists the second as failed, which would be final before the pool learns of the first.
func TestIntentWithTwoSignatures(t *testing.T) {
	w := newWorld(t)
	w.include(chainA, w.sign(user, chainA, &types.DynamicFeeTx{Gas: 200_000, Data: common.FromHex(acceptsAnySigner)}))
	l, wallet := w.newLeader(), crypto.CreateAddress(user.Addr, 0)
	w.does(someone, chainA, intent.Router, 1e16, toRouter("deposit", wallet))
	var last common.Hash
	for i := range byte(2) {
		in := unsigned(call(b, write))
		in.User, in.Payer, in.Signature = wallet, wallet, []byte{i}
		last = must(l.pool.Add(sequence.IntentBundle(in)))
	}
	require.Len(t, l.agree(rollups...).Bundles, 1)
	require.Equal(t, bundlepool.Executed, l.status(last).State)
}

func TestSearchEndsWhenTheGasIsSpent(t *testing.T) {
	w := newWorld(t)
	in := unsigned(call(a, slices.Concat([]step{spend(a, 7_000_000)}, slices.Repeat([]step{call(b)}, 4), []step{spend(a, 9_000_000)})...))
	in.Gas = intent.MaxGas
	require.LessOrEqual(t, must(w.attempt().Estimate(w.ctx, in)).Estimate.Work, in.Work())
}

func TestTraceOfAResultThatIsTooLong(t *testing.T) {
	w := newWorld(t)
	// mstore8(4464, 9); return(0, 70000)
	w.include(chainB, w.sign(user, chainB, &types.DynamicFeeTx{Gas: 200_000, Data: common.FromHex("600c8060095f395ff3" + "600961117053620111705ff3")}))
	remote, _ := w.serve()
	s, err := remote.SimulateIntent(w.ctx, named(unsigned(raw(actor{chainB, crypto.CreateAddress(user.Addr, 0)}, []byte{1}))), client.SimulateOptions{Trace: true})
	require.NoError(t, err)
	require.Contains(t, s.Failure.Reason, "expected at most 32768")
}
