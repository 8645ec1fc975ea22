package synccall_test

import (
	"context"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/marktest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// callsWhenPaid is code that calls a contract with fixed data, whatever it is called with.
func callsWhenPaid(to common.Address, data []byte) []byte {
	size := binary.BigEndian.AppendUint16(nil, uint16(len(data)))
	code := slices.Concat([]byte{0x61}, size, []byte{0x60, 38, 0x5f, 0x39, 0x5f, 0x5f, 0x61}, size, []byte{0x5f, 0x5f, 0x73}, to[:], []byte{0x5a, 0xf1, 0x00})
	code[4] = byte(len(code))
	return append(code, data...)
}

func (w *world) create(from enginetest.Account, value uint64, init []byte) common.Address {
	at := crypto.CreateAddress(from.Addr, must(w.session(chainA).Account(w.ctx, from.Addr)).Nonce)
	r := w.include(chainA, w.sign(from, chainA, &types.DynamicFeeTx{Value: wide(value), Data: init, Gas: 1_000_000}))
	require.True(w.t, r.Succeeded())
	return at
}

// telling is a session that reports one code hash for all accounts.
type telling struct {
	engine.Session
	engine.Prober
	code common.Hash
}

func (s telling) Account(ctx context.Context, a common.Address) (engine.Account, error) {
	account, err := s.Session.Account(ctx, a)
	account.CodeHash = s.code
	return account, err
}

func (w *world) whileTelling(code common.Hash, do func()) {
	s := w.session(chainA)
	w.blocks[sequence.ChainID(chainA)].Session = telling{s, s.(engine.Prober), code}
	defer func() { w.blocks[sequence.ChainID(chainA)].Session = s }()
	do()
}

// A dishonest leader draws when its relayer gets code: before the bundle, or by an authorization in one of its transactions.
func TestNoCodeOfTheLeaderInsideAMarkedBundle(t *testing.T) {
	w := bracketed.world(t)
	pool := actorOf(chainA, 1) // which the bundle's last item relies on
	runtime := callsWhenPaid(pool.Address, toActor("run", pack(write)))
	size := binary.BigEndian.AppendUint16(nil, uint16(len(runtime)))
	code := w.create(someone, 0, slices.Concat([]byte{0x61}, size, []byte{0x80, 0x60, 10, 0x5f, 0x39, 0x5f, 0xf3}, runtime))
	w.create(someone, 1, slices.Concat([]byte{0x73}, intent.RouterV2[:], []byte{0xff})) // leaves one wei in the router
	delegating := func(by enginetest.Account, nonce, operators uint64, like *types.Transaction) []byte {
		return must(types.MustSignNewTx(by.Key, types.LatestSignerForChainID(wide(chainA)), &types.SetCodeTx{
			ChainID: uint256.NewInt(chainA), Nonce: nonce, GasFeeCap: uint256.MustFromBig(like.GasFeeCap()), Gas: like.Gas() + 50_000, To: *like.To(), Data: like.Data(),
			AuthList: []types.SetCodeAuthorization{must(types.SignSetCode(operator.Key, types.SetCodeAuthorization{Address: code, Nonce: operators}))},
		}).MarshalBinary())
	}
	look := func(nonce uint64) sequence.BundleItem {
		return sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: w.sign(user, chainA, &types.DynamicFeeTx{Nonce: nonce, To: &pool.Address, Gas: 200_000, Data: toActor("state")})}
	}
	rapid.Check(t, func(t *rapid.T) {
		defer w.mark()()
		undo, earliest := w.mark(), -1
		honest := w.brackets(rapid.IntRange(0, 2).Draw(t, "honest brackets, after which a voter knows the relayer"))
		if len(honest) > 0 {
			earliest = 0
		}
		var items []sequence.BundleItem
		for nonce := range rapid.Uint64Range(0, 2).Draw(t, "items before the bracket") {
			items = append(items, look(nonce))
		}
		bracket := len(items)
		items = append(items, w.syncItem(uint64(bracket), call(b, write)), look(uint64(bracket)+1))
		items[bracket].MayRevert = false
		nonce := must(w.session(chainA).Account(w.ctx, operator.Addr)).Nonce
		switch at := rapid.IntRange(earliest, bracket).Draw(t, "the item with the authorization"); at {
		case -1:
			w.include(chainA, delegating(operator, nonce, nonce+1, enginetest.Decode(w.t, look(0).Transaction)))
			undo = w.mark()
		case bracket:
			nonce++ // of open
			fallthrough
		default:
			tx := enginetest.Decode(w.t, items[at].Transaction)
			items[at].Transaction = delegating(user, tx.Nonce(), nonce, tx)
		}
		bundle := marktest.Mark(bundleOf(items...), common.Address{}, user.Key)

		before := w.state(pool)
		outcome, steps, err := w.attempt().Run(w.ctx, bundle, nil)
		require.NoError(t, err)
		require.Contains(t, outcome.Result.Failed.Reason, "relayer has code", "an honest leader leaves it to others")
		w.whileTelling(types.EmptyCodeHash, func() { _, steps, err = w.attempt().Run(w.ctx, bundle, nil) })
		require.NoError(t, err)
		if len(honest) == 0 { // or they have taken the router's wei
			require.NotEqual(t, before, w.state(pool), "the leader's code has run")
		}
		undo()
		require.ErrorContains(t, w.follow(slices.Concat(honest, steps)), "has code on chain")
		require.Equal(t, before, w.state(pool))
	})
}

// brackets leads so many remote writes.
func (w *world) brackets(count int) (all []sequence.Step) {
	for range count {
		_, steps, err := w.attempt().Run(w.ctx, bundleOf(w.syncItem(0, call(b, write))), nil)
		require.NoError(w.t, err)
		require.NotEmpty(w.t, steps)
		all = append(all, steps...)
	}
	return all
}

// counting is a session that counts the calls by which a voter runs steps.
type counting struct {
	engine.Session
	calls *int
}

func (s counting) Account(ctx context.Context, a common.Address) (engine.Account, error) {
	*s.calls++
	return s.Session.Account(ctx, a)
}

func (s counting) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]engine.TxResult, error) {
	*s.calls++
	return s.Session.Execute(ctx, txs, atomic)
}

func TestRoundTripsOfAVoter(t *testing.T) {
	w := bracketed.world(t)
	undo := w.mark()
	steps := w.brackets(7)
	led := w.results()
	undo()
	calls := 0
	for _, b := range w.blocks {
		b.Session = counting{b.Session, &calls}
	}
	require.NoError(t, w.follow(steps))
	require.Equal(t, 1+1+3+1, calls, "up to the first close, its sender, the other 19 transactions at home, and the other chain")
	require.Equal(t, led, w.results())
}

func TestVoterWithAnOldEngineDoesNotGuess(t *testing.T) {
	w := bracketed.world(t)
	undo := w.mark()
	_, steps, err := w.attempt().Run(w.ctx, bundleOf(w.syncItem(0, call(b, write))), nil)
	require.NoError(t, err)
	undo()
	w.whileTelling(common.Hash{}, func() { require.ErrorContains(t, w.follow(steps), "upgrade op-geth") })
}
