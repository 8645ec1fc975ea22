package gateway

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/callfree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// What spares the client a trial.

const (
	memoSize = 1 << 14
	// codeTime is how long code is taken to stay. Only a reorg can change a contract's.
	codeTime = 30 * time.Second
	// estimateTime is how long an estimate stands for its transaction. The state can change as much before that is in a block.
	estimateTime = 2 * time.Second
)

// memo is a cache whose entries last for some time.
type memo[K comparable, V any] struct {
	now     func() time.Time
	lasts   time.Duration
	entries *lru.Cache[K, dated[V]]
}

type dated[V any] struct {
	value V
	until time.Time
}

func newMemo[K comparable, V any](now func() time.Time, lasts time.Duration) *memo[K, V] {
	return &memo[K, V]{now, lasts, lru.NewCache[K, dated[V]](memoSize)}
}

func (m *memo[K, V]) put(key K, value V) { m.entries.Add(key, dated[V]{value, m.now().Add(m.lasts)}) }

func (m *memo[K, V]) get(key K) (none V, _ bool) {
	if e, ok := m.entries.Get(key); ok && m.now().Before(e.until) {
		return e.value, true
	}
	return none, false
}

type function struct {
	contract common.Address
	selector [4]byte
}

// callsNobody says that a call is known to stay within its contract. An account without code may get any.
func (s *server) callsNobody(ctx context.Context, call *ethrpc.Call) bool {
	if call.To == nil {
		return false
	}
	f := function{contract: *call.To}
	copy(f.selector[:], call.Input)
	free, known := s.callFree.get(f)
	if code := new(hexutil.Bytes); !known && s.chain.Ask(ctx, code, "eth_getCode", call.To, "latest") == nil {
		free = len(*code) > 0 && callfree.Proves(*code, f.selector)
		s.callFree.put(f, free)
	}
	return free
}

// estimated is what an estimate has found out about a call, as its sender's transaction with a nonce.
type estimated struct {
	nonce uint64
	needs *fees.Measure // nil if it stays on its chain
}

// keyOf leaves out what a wallet adds after the estimate.
func keyOf(call *ethrpc.Call) common.Hash {
	data, _ := rlp.EncodeToBytes([]any{call.From, call.To, call.Value.ToInt(), call.Input, call.AccessList, call.Authorizations}) // no number is negative
	return crypto.Keccak256Hash(data)
}

// estimateOf returns the one that a transaction has just had.
func (s *server) estimateOf(tx *signed) (estimated, bool) {
	e, ok := s.estimates.get(keyOf(&tx.call))
	return e, ok && e.nonce == tx.Nonce()
}
