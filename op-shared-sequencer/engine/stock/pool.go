package stock

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/segmentio/encoding/json"
)

// No single source tells everything about a client's pool. The mirror follows its news (news.go), which clients drop in a
// burst, and which never tell of evictions. The pool's content is complete, but expensive: it is read when the client counts
// another number of transactions.
const (
	askAgain  = 500 * time.Millisecond // at least, between two readings of the content
	copyEvery = 30 * time.Second       // at most: a loss and an eviction cancel out in the count
	copyRest  = 10                     // after reading the content, rest this many times as long
)

// openPool makes the pool that the miner fills blocks from.
func (e *Engine) openPool() (err error) {
	e.mirror = newMirror(types.LatestSignerForChainID(e.config.ChainID), e)
	e.pool, err = txpool.New(0, e.chain, []txpool.SubPool{e.mirror}, nil)
	return err
}

// watchPool repairs what the news have missed, until ctx ends.
func (e *Engine) watchPool(ctx context.Context) {
	timer := time.NewTimer(copyEvery)
	defer timer.Stop()
	for {
		select {
		case <-e.news.incomplete:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		timer.Reset(copyEvery)
		sleep(ctx, min(max(copyRest*e.copyPool(ctx), askAgain), copyEvery))
	}
}

// copyPool makes the mirror equal to the client's pool. It returns how long the content took to come, 0 if it did not.
func (e *Engine) copyPool(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, copyEvery)
	defer cancel()
	var content struct{ Pending map[string]map[string]listed }
	mark := e.mirror.mark()
	began := time.Now()
	if err := e.public.CallContext(ctx, &content, "txpool_content"); err != nil {
		e.log.Debug("The client's pool cannot be read", "err", err)
		return 0
	}
	cost := time.Since(began)
	var all []listed
	hashes := map[common.Hash]bool{}
	for _, ofSender := range content.Pending {
		for _, l := range ofSender {
			all = append(all, l)
			hashes[l.hash] = true
		}
	}
	e.mirror.keepOnly(hashes, mark)
	if txs := e.decodeNew(all); len(txs) > 0 {
		e.ReadAhead(ctx, txs) // here, where no fill waits for it: there may be a whole pool of them
		e.mirror.put(txs, mark)
	}
	return cost
}

// listed is a transaction in an answer of the client. It is decoded only if it is new.
type listed struct {
	hash   common.Hash
	pooled bool // it exists, and is in no block
	text   []byte
}

func (l *listed) UnmarshalJSON(text []byte) error {
	var tx *struct {
		Hash        common.Hash
		BlockNumber *hexutil.Big
	}
	if err := json.Unmarshal(text, &tx); err != nil || tx == nil {
		return err
	}
	*l = listed{hash: tx.Hash, pooled: tx.BlockNumber == nil, text: slices.Clone(text)}
	return nil
}

// decodeNew returns the listed transactions that the mirror wants.
func (e *Engine) decodeNew(all []listed) (txs []*types.Transaction) {
	for _, l := range all {
		if !l.pooled || !e.mirror.wants(l.hash) {
			continue
		}
		var tx told
		if err := tx.UnmarshalJSON(l.text); err != nil {
			e.log.Debug("A transaction of the client's pool cannot be decoded", "tx", l.hash, "err", err)
			continue
		}
		txs = append(txs, tx.Transaction)
	}
	return txs
}

func (e *Engine) knownNonce(head *types.Header, account common.Address) (uint64, bool) {
	l := e.states.layer(head.Root)
	if l == nil {
		return 0, false
	}
	a, ok, _, _ := find(l, account, accountsOf)
	if a == nil {
		return 0, ok
	}
	return a.Nonce, true
}

func (e *Engine) learnNonces(txs []*types.Transaction) {
	e.read(context.Background(), func(s *scout) {
		for _, tx := range txs {
			s.noteSender(e.mirror.signer, tx)
		}
	})
}

// Pooled says whether the copy of the pool has a transaction that a block can take.
func (e *Engine) Pooled(tx common.Hash) bool {
	e.news.await(context.Background(), newsWait)
	return e.pool.Status(tx) == txpool.TxStatusPending
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// nudge wakes whoever waits on a channel with room for one, now or at its next wait.
func nudge(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
