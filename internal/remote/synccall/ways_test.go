package synccall_test

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// way is how a world executes what its tests write down as an intent.
type way int

const (
	firstIntent way = iota
	secondIntent
	// bracketed has the user's account make the calls in an ordinary transaction.
	bracketed
)

var intents, onSecond, allWays = []way{firstIntent, secondIntent}, []way{secondIntent, bracketed}, []way{firstIntent, secondIntent, bracketed}

func (y way) String() string { return []string{"first router", "intent", "bracket"}[y] }

// by runs a test in a new world for each way.
func by(t *testing.T, ways []way, test func(*testing.T, *world)) {
	for _, y := range ways {
		t.Run(y.String(), func(t *testing.T) { test(t, y.world(t)) })
	}
}

func (y way) version() uint64 {
	if y == firstIntent {
		return 0
	}
	return 2
}

func (y way) router() synccall.Router { return synccall.RouterOf(&intent.Intent{Version: y.version()}) }

func (y way) chains() map[uint64]*chain {
	if y == firstIntent {
		return chains()
	}
	return secondChains()
}

// payable is what a call can bring.
func (y way) payable() []common.Address {
	if y == firstIntent {
		return []common.Address{token, ether}
	}
	return []common.Address{ether}
}

// possible returns steps in which calls bring ether instead of what they cannot.
func (y way) possible(steps []step) []step {
	steps = slices.Clone(steps)
	for i := range steps {
		s := &steps[i]
		if s.kind == opPay && !slices.Contains(y.payable(), s.token) {
			s.token, s.inner = ether, s.inner[1:]
		}
		s.inner = y.possible(s.inner)
	}
	return steps
}

func (w *world) proxy(x actor) common.Address { return w.way.router().ProxyOf(x.chain, x.Address) }

func (w *world) verifier() common.Address { return w.unsigned().Verifier() }

func (w *world) unsigned(steps ...step) *intent.Intent {
	in := unsigned(steps...)
	in.Version = w.way.version()
	return in
}

func (w *world) intend(steps ...step) *intent.Intent { return signed(w.unsigned(steps...)) }

// prepareUser gives the user's account the code with which it makes several calls.
func (w *world) prepareUser() {
	if w.way != firstIntent {
		w.delegate([]common.Address{secondIntent: intent.Account, bracketed: a.Address}[w.way])
	}
}

// delegate sets the user's code on chain A, by EIP-7702.
func (w *world) delegate(code common.Address) {
	nonce := must(w.session(chainA).Account(w.ctx, user.Addr)).Nonce
	tx := types.MustSignNewTx(user.Key, types.LatestSignerForChainID(wide(chainA)), &types.SetCodeTx{
		ChainID: uint256.NewInt(chainA), Nonce: nonce, GasFeeCap: uint256.NewInt(params.GWei), Gas: 100_000, To: someone.Addr,
		AuthList: []types.SetCodeAuthorization{must(types.SignSetCode(user.Key, types.SetCodeAuthorization{Address: code, Nonce: nonce + 1}))},
	})
	w.include(chainA, must(tx.MarshalBinary()))
}

// subject is the intent, or the user's next transaction with its calls.
func (w *world) subject(in *intent.Intent) synccall.Subject {
	if w.way != bracketed {
		return synccall.Subject{Intent: in}
	}
	var steps []step
	for _, c := range in.Calls {
		steps = append(steps, step{kind: opPay, to: actor{c.ChainID, c.To}, amount: uint32(c.Value.Uint64()), data: c.Data})
	}
	tx := &types.DynamicFeeTx{To: &user.Addr, Gas: 3 * in.Gas, Data: toActor("each", pack(steps...))}
	return must(synccall.Signed(sequence.ChainID(chainA), w.sign(user, chainA, tx)))
}

// bundleFor returns the bundle of a subject, which must not revert.
func bundleFor(s synccall.Subject, home uint64) *sequence.Bundle {
	if s.Intent != nil {
		return sequence.IntentBundle(s.Intent)
	}
	return bundleOf(sequence.BundleItem{Chain: sequence.ChainID(home), Transaction: s.Tx.Raw, Sync: true})
}
