package service

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// knownTime bounds a question to an engine about a bundle's transactions. An engine that has not answered in
// time is not asked for knownPause. Until then its chain's bundles are accepted without its answer, and
// without waiting.
const (
	knownTime  = 250 * time.Millisecond
	knownPause = 2 * time.Second
)

// maxShared is how many transactions a shared look asks about at most, so that sharing does not make it run out of time.
const maxShared = 16

// known asks the engines what they know of the transactions of bundles, for the bundle pool.
type known struct {
	engines map[sequence.ChainID]engine.Engine
	now     func() time.Time
	log     log.Logger

	mu     sync.Mutex
	silent map[sequence.ChainID]time.Time // when an engine has not answered
	newest map[sequence.ChainID]*look     // of the shared ones
}

// look is one call to an engine. Bundles that arrive during one share the next: a call costs far more than a transaction in it.
type look struct {
	sent   []engine.Sent
	begun  bool // then sent is final
	done   chan struct{}
	looked *engine.Looked // nil if the engine has not answered
}

func newKnown(engines map[sequence.ChainID]engine.Engine, now func() time.Time, l log.Logger) *known {
	return &known{engines: engines, now: now, log: l, silent: map[sequence.ChainID]time.Time{}, newest: map[sequence.ChainID]*look{}}
}

// ask is bundlepool.Config.Known. The chains are asked at the same time.
func (k *known) ask(txs []bundlepool.Sent) []bundlepool.Known {
	sent := map[sequence.ChainID][]engine.Sent{}
	for _, tx := range txs {
		sent[tx.Chain] = append(sent[tx.Chain], engine.Sent{Hash: tx.Hash, Sender: tx.Sender})
	}
	looks, next := map[sequence.ChainID]*look{}, map[sequence.ChainID]int{}
	for chain, own := range sent {
		looks[chain], next[chain] = k.join(chain, own)
	}
	out := make([]bundlepool.Known, len(txs))
	for i, tx := range txs {
		l := looks[tx.Chain]
		if <-l.done; l.looked != nil {
			seen := l.looked.Transactions[next[tx.Chain]]
			out[i] = bundlepool.Known{Nonce: seen.Nonce, Balance: seen.Balance, At: sequence.Slot(l.looked.Time), Public: seen.Pooled}
		}
		next[tx.Chain]++
	}
	return out
}

// join adds transactions to a look that has not begun, so no answer is older than its question. first is their place in it.
// Nobody waits for more than one other look: what does not fit is asked at once.
func (k *known) join(chain sequence.ChainID, sent []engine.Sent) (l *look, first int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	newest := k.newest[chain]
	open := newest != nil && !newest.begun
	if open && len(newest.sent)+len(sent) <= maxShared {
		first = len(newest.sent)
		newest.sent = append(newest.sent, sent...)
		return newest, first
	}
	l = &look{sent: sent, done: make(chan struct{})}
	var after *look
	if !open && len(sent) <= maxShared {
		after, k.newest[chain] = newest, l
	}
	go k.run(chain, l, after)
	return l, 0
}

// run makes a look's call after another look, which may be nil.
func (k *known) run(chain sequence.ChainID, l, after *look) {
	defer close(l.done)
	if after != nil {
		<-after.done
	}
	k.mu.Lock()
	l.begun = true
	k.mu.Unlock()
	k.briefly(chain, func(ctx context.Context, e engine.Engine) error {
		looked, err := e.Look(ctx, l.sent)
		if err == nil {
			l.looked = looked
		}
		return err
	})
}

// storage is bundlepool.Config.Storage.
func (k *known) storage(chain sequence.ChainID, account common.Address, keys []common.Hash) (values []common.Hash) {
	k.briefly(chain, func(ctx context.Context, e engine.Engine) error {
		read, err := engine.Storage(ctx, e, account, keys)
		if err == nil {
			values = read
		}
		return err
	})
	return values
}

// briefly asks a chain's engine, unless it has just failed to answer.
func (k *known) briefly(chain sequence.ChainID, ask func(context.Context, engine.Engine) error) {
	e := k.engines[chain]
	if e == nil || k.pauses(chain) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), knownTime)
	defer cancel()
	if err := ask(ctx, e); err != nil {
		k.log.Debug("Engine has not answered: bundles are accepted without a check of their nonces", "chain", chain, "err", err)
		k.mu.Lock()
		defer k.mu.Unlock()
		k.silent[chain] = k.now()
	}
}

// pauses says whether the chain's engine has not answered within the last knownPause.
func (k *known) pauses(chain sequence.ChainID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	since, ok := k.silent[chain]
	if ok && k.now().Sub(since) >= knownPause {
		delete(k.silent, chain)
		ok = false
	}
	return ok
}

// pooled makes bundlepool.Config.Pooled. Only a public RPC also shows what waits behind a gap in the nonces.
func (k *known) pooled(public map[sequence.ChainID]*gateway.Client) func(sequence.ChainID, common.Address, uint64) *types.Transaction {
	return func(chain sequence.ChainID, sender common.Address, nonce uint64) (found *types.Transaction) {
		k.briefly(chain, func(ctx context.Context, e engine.Engine) error {
			if c := public[chain]; c != nil {
				found = c.Mempool(ctx, sender)[nonce]
				return ctx.Err()
			}
			txs, err := e.PoolBefore(ctx, sender, nonce+1)
			if last := new(types.Transaction); len(txs) > 0 && last.UnmarshalBinary(txs[len(txs)-1]) == nil && last.Nonce() == nonce {
				found = last
			}
			return err
		})
		return found
	}
}
