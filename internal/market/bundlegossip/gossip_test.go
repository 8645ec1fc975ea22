package bundlegossip

import (
	"errors"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const testSlot = sequence.Slot(1_700_000_000)

func testPool(chains ...sequence.ChainID) *bundlepool.Pool {
	cfg := bundlepool.DefaultConfig(chains...)
	cfg.MaxPerSender = 2
	p := bundlepool.New(cfg, log.NewLogger(log.DiscardHandler()))
	p.Advance(testSlot)
	return p
}

func testBundle(nonce uint64, expiry sequence.Slot) *sequence.Bundle {
	chain := enginetest.NewChain(901, 1)
	return &sequence.Bundle{Expiry: expiry, Items: []sequence.BundleItem{{Chain: 901, Transaction: chain.Transfer(0, nonce, enginetest.Recipient(0))}}}
}

// A bundle goes from one operator's RPC into the others' pools, once.
func TestBundlesAreShared(t *testing.T) {
	a, b := testPool(901), testPool(901)
	peer := Receiver{Pool: b, MaxBytes: 1 << 20, Refunds: refund.Off{}}
	var sent [][]byte
	share := &Sender{Pool: a, Log: log.NewLogger(log.DiscardHandler()), Unshared: func() {}, Others: &network{&sent, nil}}
	bundle := testBundle(0, testSlot+5)
	hash, err := share.Add(bundle)
	require.NoError(t, err)
	require.Len(t, sent, 1)
	require.NoError(t, peer.take(sent[0]))
	st, err := b.Status(hash)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Pending, st.State)
	require.Equal(t, bundle.Expiry, st.Expiry)
	require.ErrorIs(t, peer.take(sent[0]), cometbft.ErrKnown)
	require.Equal(t, sent, waiting(b), "for a peer that connects later")

	// A refused bundle is not sent to the others. A bundle is accepted even if it cannot be sent.
	_, err = share.Add(testBundle(1, testSlot-1))
	require.Error(t, err)
	require.Len(t, sent, 1)
	share.Others = &network{&sent, errors.New("no network")}
	_, err = share.Add(testBundle(1, testSlot+5))
	require.NoError(t, err)
}

// network is where a pool's bundles and cancellations are sent.
type network struct {
	sent *[][]byte
	err  error
}

func (n *network) Broadcast(data []byte) error {
	if n.err == nil {
		*n.sent = append(*n.sent, data)
	}
	return n.err
}

func (n *network) BroadcastSubmission(data []byte) error { return n.Broadcast(data) }

func (n *network) BroadcastCancel(data []byte) error { return n.Broadcast(data) }

func (n *network) BroadcastMeasure(data []byte) error { return n.Broadcast(data) }

func sharingPool() *bundlepool.Pool {
	p := testPool(901)
	p.SetProtocol(protocol.V3)
	p.ShareEndings()
	return p
}

// attached returns the calls by which a rotation reaches a pool.
func attached(pool ReceiverPool) (peer cometbft.Config) {
	Receiver{Pool: pool, MaxBytes: 1 << 20, Refunds: refund.Off{}}.Attach(&peer)
	return peer
}

// sendMeasured returns a wallet transaction, the pool that has taken it with a measure, and that operator's messages.
func sendMeasured(t *testing.T) (walletTx *sequence.Bundle, from *bundlepool.Pool, measure, submission []byte) {
	walletTx = bundlepool.WalletTxBundle(901, testBundle(0, 0).Items[0].Transaction, testSlot)
	from = sharingPool()
	m := fees.Alone(fees.Measured{Chain: 902, Gas: 1 << 30})
	m.Search = 7
	var sent [][]byte
	_, err := (&Sender{Pool: from, Others: &network{&sent, nil}}).AddMeasured(walletTx, m)
	require.NoError(t, err)
	return walletTx, from, sent[0], sent[1]
}

// takingPool calls a function before it takes a submission.
type takingPool struct {
	*bundlepool.Pool
	before func(*fees.Measure)
}

func (p *takingPool) TakeMeasured(s sequence.Submission, m *fees.Measure) error {
	p.before(m)
	return p.Pool.TakeMeasured(s, m)
}

func TestMeasuresGoAheadOfTheirBundles(t *testing.T) {
	_, from, measure, submission := sendMeasured(t)
	pool := &takingPool{sharingPool(), func(m *fees.Measure) { require.NotNil(t, m, "a full pool needs it for admission") }}
	peer := attached(pool)
	require.NoError(t, peer.OnMeasure(measure))
	require.ErrorIs(t, peer.OnMeasure(measure), cometbft.ErrKnown)
	require.NoError(t, peer.OnSubmission(submission))
	got := pool.Pending(testSlot)[0].Measure()
	require.EqualValues(t, 7, got.Search)
	require.EqualValues(t, 21_000, got.On(901).Size[0], "what the transaction itself tells is not taken on trust")
	require.Equal(t, [][]byte{measure}, peer.Measures())
	require.ErrorIs(t, attached(from).OnMeasure(measure), cometbft.ErrKnown, "its own")
	require.ErrorIs(t, peer.OnMeasure(submission), cometbft.ErrGarbage)
}

func TestLateMeasuresReachTheirBundles(t *testing.T) {
	walletTx, _, measure, submission := sendMeasured(t)
	for name, receive := range map[string]func(*takingPool, cometbft.Config){
		"after the submission": func(_ *takingPool, peer cometbft.Config) {
			require.NoError(t, peer.OnSubmission(submission))
			require.NoError(t, peer.OnMeasure(measure))
		},
		"while the pool checks the submission": func(pool *takingPool, peer cometbft.Config) {
			pool.before = func(*fees.Measure) { require.NoError(t, peer.OnMeasure(measure)) }
			require.NoError(t, peer.OnSubmission(submission))
		},
		"a sender is faster than the submission": func(pool *takingPool, peer cometbft.Config) {
			require.NoError(t, peer.OnMeasure(measure))
			_, err := pool.Add(walletTx)
			require.NoError(t, err)
			require.ErrorIs(t, peer.OnSubmission(submission), cometbft.ErrKnown)
		},
	} {
		pool := &takingPool{sharingPool(), func(*fees.Measure) {}}
		peer := attached(pool)
		receive(pool, peer)
		require.Equal(t, [][]byte{measure}, peer.Measures(), name)
	}
}

// Whatever measure is taken can be priced.
func FuzzMeasure(f *testing.F) {
	for txs := range 8 {
		data, _ := rlp.EncodeToBytes(&measured{Measure: fees.Measure{Txs: make([]fees.Measured, txs)}})
		f.Add(data)
	}
	f.Add(append([]byte{gossip.SketchFormat}, make([]byte, common.HashLength+1)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		taken := attached(testPool(901)).OnMeasure(data) == nil
		if !taken || gossip.KindOfMeasure(data) == gossip.Sketch { // a sketch has no price
			return
		}
		m := new(measured)
		require.NoError(t, rlp.DecodeBytes(data, m))
		work := m.Measure.Work(common.Big1, func(sequence.ChainID) (fees.Prices, *big.Int) { return fees.Prices{BaseFee: common.Big1}, common.Big1 })
		require.Len(t, fees.Price(work, nil).Parts, len(m.Measure.Chains()))
	})
}

// A cancellation goes the same way.
func TestCancellationsAreShared(t *testing.T) {
	a, b := testPool(901), testPool(901)
	peer := Receiver{Pool: b, MaxBytes: 1 << 20, Refunds: refund.Off{}}
	var sent [][]byte
	share := &Sender{Pool: a, Log: log.NewLogger(log.DiscardHandler()), Unshared: func() {}, Others: &network{&sent, nil}}
	hash, err := share.Add(testBundle(0, testSlot+5))
	require.NoError(t, err)
	sign := func(account int) []byte {
		sig, err := crypto.Sign(accounts.TextHash([]byte(bundlepool.CancelText(hash))), enginetest.Accounts(2)[account].Key)
		require.NoError(t, err)
		return sig
	}
	require.ErrorIs(t, share.Cancel(hash, sign(1)), bundlepool.ErrNotSender)
	require.NoError(t, share.Cancel(hash, sign(0)))
	require.Len(t, sent, 2)
	require.ErrorIs(t, peer.cancel(sent[1]), cometbft.ErrNotNow, "it does not have the bundle yet")
	require.NoError(t, peer.take(sent[0]))
	require.NoError(t, peer.cancel(sent[1]))
	st, err := b.Status(hash)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Cancelled, st.State)
	require.ErrorIs(t, peer.cancel(sent[1]), cometbft.ErrKnown)
	require.ErrorIs(t, peer.take(sent[0]), cometbft.ErrKnown, "it does not come back")
	require.ErrorIs(t, peer.cancel(sent[1][:96]), cometbft.ErrGarbage)
}

// The error for a refused bundle says whether the peer that has sent it is at fault.
func TestBadBundlesOfPeers(t *testing.T) {
	g := Receiver{Pool: testPool(901, 902), MaxBytes: 1 << 20, Refunds: refund.Off{}}
	sign := func(chain, txChain uint64, to *common.Address) []byte {
		tx := types.MustSignNewTx(enginetest.Accounts(1)[0].Key, types.LatestSignerForChainID(new(big.Int).SetUint64(txChain)),
			&types.DynamicFeeTx{ChainID: new(big.Int).SetUint64(txChain), Gas: 21000, To: to, GasFeeCap: big.NewInt(1), GasTipCap: big.NewInt(1)})
		raw, err := tx.MarshalBinary()
		require.NoError(t, err)
		return (&sequence.Bundle{Expiry: testSlot + 5, Items: []sequence.BundleItem{{Chain: sequence.ChainID(chain), Transaction: raw}}}).Encode()
	}
	to := common.Address{1}
	rebate := testBundle(0, testSlot+5)
	rebate.Terms = &sequence.Terms{Rebate: 1}
	for name, tt := range map[string]struct {
		data []byte
		want error // nil: a fault that is counted
	}{
		"garbage":       {[]byte{1, 2, 3}, cometbft.ErrGarbage},
		"expired":       {testBundle(0, testSlot-1).Encode(), cometbft.ErrNotNow},
		"far ahead":     {testBundle(0, testSlot+100_000).Encode(), cometbft.ErrNotNow},
		"rebate":        {rebate.Encode(), cometbft.ErrNotNow},
		"unknown chain": {sign(903, 903, &to), cometbft.ErrNotNow},
		"wrong chain":   {sign(902, 901, &to), nil},
		"empty":         {(&sequence.Bundle{Expiry: testSlot}).Encode(), nil},
		"too long":      {make([]byte, 1<<20+1), cometbft.ErrNotNow},
	} {
		err := g.take(tt.data)
		require.Error(t, err, name)
		for _, kind := range []error{cometbft.ErrGarbage, cometbft.ErrNotNow, cometbft.ErrKnown} {
			require.Equal(t, errors.Is(tt.want, kind), errors.Is(err, kind), "%s: %v", name, err)
		}
	}
	for nonce := range uint64(2) {
		require.NoError(t, g.take(testBundle(nonce, testSlot+5).Encode()))
	}
	require.ErrorIs(t, g.take(testBundle(2, testSlot+5).Encode()), cometbft.ErrNotNow, "the sender has too many")
	require.ErrorIs(t, g.take(testBundle(2, testSlot+5).Encode()), bundlepool.ErrSenderLimit)
}

func TestGossipUsesTheAllowanceOfBundles(t *testing.T) {
	still := func() time.Time { return time.Unix(1, 0) }
	g := Receiver{Pool: testPool(901), MaxBytes: 1 << 20, Refunds: refund.Off{}, Intake: intake.NewBundles(credit.NewBook(still), still)}
	large := func() *sequence.Bundle {
		key, err := crypto.GenerateKey()
		require.NoError(t, err)
		raw, err := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(901)), &types.DynamicFeeTx{
			Gas: 2_000_000, To: &common.Address{1}, GasFeeCap: big.NewInt(1e9), Data: make([]byte, 120<<10),
		}).MarshalBinary()
		require.NoError(t, err)
		return &sequence.Bundle{Expiry: testSlot + 5, Items: []sequence.BundleItem{{Chain: 901, Transaction: raw}}}
	}
	for range 3 {
		data := large().Encode()
		require.NoError(t, g.take(data))
		require.ErrorIs(t, g.take(data), cometbft.ErrKnown)
	}
	require.NoError(t, g.Intake.Admit(large(), g.Pool.Check), "copies do not count")
	require.ErrorIs(t, g.Intake.Admit(large(), g.Pool.Check), bundlepool.ErrPoolFull)
	require.NoError(t, g.take(large().Encode()), "another operator has accepted it")
}
