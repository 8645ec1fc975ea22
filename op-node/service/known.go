package service

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// knownTime bounds a question to an engine about a bundle's transactions. An engine that has not answered in
// time is not asked for knownPause. Until then its chain's bundles are accepted without its answer, and
// without waiting.
const (
	knownTime  = 250 * time.Millisecond
	knownPause = 2 * time.Second
)

// known asks the engines what they know of the transactions of bundles, for the bundle pool.
type known struct {
	engines map[sequence.ChainID]engine.Engine
	now     func() time.Time
	log     log.Logger

	mu     sync.Mutex
	silent map[sequence.ChainID]time.Time // when an engine has not answered
}

func newKnown(engines map[sequence.ChainID]engine.Engine, now func() time.Time, l log.Logger) *known {
	return &known{engines: engines, now: now, log: l, silent: map[sequence.ChainID]time.Time{}}
}

// ask is bundlepool.Config.Known. The chains are asked at the same time.
func (k *known) ask(txs []bundlepool.Sent) []bundlepool.Known {
	out := make([]bundlepool.Known, len(txs))
	places := map[sequence.ChainID][]int{}
	for i, tx := range txs {
		places[tx.Chain] = append(places[tx.Chain], i)
	}
	var wg sync.WaitGroup
	for chain, of := range places {
		wg.Go(func() { k.askOne(chain, of, txs, out) })
	}
	wg.Wait()
	return out
}

// askOne fills in the answers of one chain's engine. places are those of its transactions.
func (k *known) askOne(chain sequence.ChainID, places []int, txs []bundlepool.Sent, out []bundlepool.Known) {
	sent := make([]engine.Sent, len(places))
	for i, at := range places {
		sent[i] = engine.Sent{Hash: txs[at].Hash, Sender: txs[at].Sender}
	}
	k.briefly(chain, func(ctx context.Context, e engine.Engine) error {
		looked, err := e.Look(ctx, sent)
		if err != nil {
			return err
		}
		for i, at := range places {
			seen := looked.Transactions[i]
			out[at] = bundlepool.Known{Nonce: seen.Nonce, Balance: seen.Balance, At: sequence.Slot(looked.Time), Public: seen.Pooled}
		}
		return nil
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

// signed is bundlepool.Config.Signed.
func (sh *shared) signed(in *intent.Intent, account common.Address, signature []byte) bool {
	ctx, cancel := context.WithTimeout(context.Background(), knownTime)
	defer cancel()
	return sh.core.Signed(ctx, in, account, signature)
}
