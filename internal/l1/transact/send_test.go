package transact

import (
	"context"
	"errors"
	"math/big"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

// market is a chain with one account. Block n+1 has its transaction with nonce n.
type market struct {
	Chain
	mu      sync.Mutex
	baseFee int64
	gas     uint64
	pending *types.Transaction
	mined   []*types.Transaction
	onSend  func() error // after a transaction has entered the mempool
	onMined func()
	hides   bool           // the pending nonce does not count the mempool
	reads   map[string]int // not nil: two of three answers of each method are a block behind
}

func (m *market) height(method string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.reads != nil {
		m.reads[method]++
		if m.reads[method]%3 != 0 {
			return max(0, len(m.mined)-1)
		}
	}
	return len(m.mined)
}

func (m *market) mine() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending != nil && m.pending.GasFeeCap().Int64() >= m.baseFee {
		m.mined, m.pending = append(m.mined, m.pending), nil
		m.onMined()
	}
}

func (m *market) NonceAt(context.Context, common.Address, *big.Int) (uint64, error) {
	return uint64(m.height("nonce")), nil
}

func (m *market) PendingNonceAt(context.Context, common.Address) (uint64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending != nil && !m.hides {
		return m.pending.Nonce() + 1, nil
	}
	return uint64(len(m.mined)), nil
}

func (m *market) SuggestGasTipCap(context.Context) (*big.Int, error) { return big.NewInt(1000), nil }

func (m *market) HeaderByNumber(context.Context, *big.Int) (*types.Header, error) {
	number := big.NewInt(int64(m.height("head")))
	m.mu.Lock()
	defer m.mu.Unlock()
	return &types.Header{Number: number, BaseFee: big.NewInt(m.baseFee), GasLimit: 60e6}, nil
}

func (m *market) EstimateGas(context.Context, ethereum.CallMsg) (uint64, error) { return m.gas, nil }

// EstimateGasAtBlock adds the block's number, so that a transaction shows which state it was made for.
func (m *market) EstimateGasAtBlock(_ context.Context, _ ethereum.CallMsg, block *big.Int) (uint64, error) {
	height := uint64(m.height("estimate"))
	if block != nil && block.Uint64() > height {
		return 0, errors.New("header not found")
	}
	return m.gas + height, nil
}

func (m *market) SendTransaction(_ context.Context, tx *types.Transaction) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if tx.Nonce() < uint64(len(m.mined)) {
		return core.ErrNonceTooLow
	}
	if m.pending != nil && 10*tx.GasTipCap().Int64() < 11*m.pending.GasTipCap().Int64() {
		return txpool.ErrReplaceUnderpriced
	}
	m.pending = tx
	return m.onSend()
}

func (m *market) TransactionByHash(_ context.Context, hash common.Hash) (*types.Transaction, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, tx := range append([]*types.Transaction{m.pending}, m.mined...) {
		if tx != nil && tx.Hash() == hash {
			return tx, tx == m.pending, nil
		}
	}
	return nil, false, ethereum.NotFound
}

func (m *market) TransactionReceipt(_ context.Context, hash common.Hash) (*types.Receipt, error) {
	height := m.height("receipt")
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, tx := range m.mined[:height] {
		if tx.Hash() == hash {
			return &types.Receipt{TxHash: hash, Status: types.ReceiptStatusSuccessful, BlockNumber: big.NewInt(int64(i + 1))}, nil
		}
	}
	return nil, ethereum.NotFound
}

// Each case sends two calls, on a simulated clock.
func TestSend(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	earlier := func(nonce uint64, tip, feeCap int64) *types.Transaction {
		return types.NewTx(&types.DynamicFeeTx{Nonce: nonce, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(feeCap)})
	}
	for name, tt := range map[string]struct {
		setUp  func(m *market)
		mined  int
		gas    uint64 // of the second call
		err    string
		spared bool // a transaction that the sender has not signed is still pending
	}{
		"rising fees": {mined: 2, setUp: func(m *market) {
			m.onSend = func() error { m.baseFee = min(3*m.baseFee, 27*params.GWei); return nil }
		}},
		"fees that run away": {err: "look up nonce 0", setUp: func(m *market) { m.onSend = func() error { m.baseFee *= 3; return nil } }},
		"lost answers":       {mined: 2, setUp: func(m *market) { m.onSend = func() error { return errors.New("502 Bad Gateway") } }},
		"dropped": {mined: 2, setUp: func(m *market) {
			m.onSend = sync.OnceValue(func() error { m.pending = nil; return nil })
		}},
		"a lagging balancer": {mined: 3, gas: 120_002, setUp: func(m *market) { m.reads, m.mined = map[string]int{}, append(m.mined, earlier(0, 1, 1)) }},
		"another is stuck":   {err: "pending transaction with nonce 0", spared: true, setUp: func(m *market) { m.pending = earlier(0, 1, 1) }},
		"another is slow":    {err: "pending transaction with nonce 0", spared: true, setUp: func(m *market) { m.pending = earlier(0, 1, params.GWei) }},
		"another is hidden":  {err: "is not replaced", spared: true, setUp: func(m *market) { m.pending, m.hides = earlier(0, 2000, 2000), true }},
		"another comes between the calls": {mined: 1, err: "is not replaced", spared: true, setUp: func(m *market) {
			m.onMined = func() { m.pending = earlier(1, 1, 1) }
		}},
		"the owner cancels it": {err: "is not replaced", spared: true, setUp: func(m *market) {
			m.onSend = sync.OnceValue(func() error { m.pending = earlier(0, 1, 1); return nil })
		}},
		"overtaken": {mined: 1, err: "is not replaced", setUp: func(m *market) {
			m.onSend = func() error { m.pending = earlier(0, 1, params.GWei); return nil }
		}},
		"near Osaka's cap":   {mined: 2, gas: params.MaxTxGas, setUp: func(m *market) { m.gas = 16e6 }},
		"Amsterdam's prices": {mined: 2, gas: 48_000_001, setUp: func(m *market) { m.gas = 40e6 }},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := &market{baseFee: params.GWei, gas: 100_000, onSend: func() error { return nil }, onMined: func() {}}
				tt.setUp(m)
				ctx, cancel := context.WithTimeout(t.Context(), 200*time.Second)
				var miner sync.WaitGroup
				miner.Go(func() {
					for pause(ctx, 13*time.Second) {
						m.mine()
					}
				})
				s := &Sender{Chain: m, ID: common.Big1, Key: keys.Local(key)}
				hash, err := s.Send(ctx, Call{})
				if err == nil {
					hash, err = s.Send(ctx, Call{})
				}
				cancel()
				miner.Wait()
				require.Len(t, m.mined, tt.mined, "%v", err)
				if tt.spared {
					require.Nil(t, m.pending.To())
				}
				if tt.err != "" {
					require.ErrorContains(t, err, tt.err)
					return
				}
				require.NoError(t, err)
				last := m.mined[tt.mined-1]
				require.Equal(t, last.Hash(), hash)
				if tt.gas != 0 {
					require.Equal(t, tt.gas, last.Gas())
				}
			})
		})
	}
}
