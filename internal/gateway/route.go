package gateway

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// route is where a transaction goes. The sequencer runs any transaction correctly, but has less room than the mempool.
type route int

const (
	toMempool route = iota
	toSequencer
	// toEither: it runs on this chain alone as far as can be seen, but after transactions that may change that.
	toEither
)

const (
	// maxRehearsed is how many of a sender's waiting transactions run before a new one is tried.
	maxRehearsed = 32
	// overtakeTime is how long a transaction waits for those that were sent with it, and have lower nonces.
	overtakeTime = 200 * time.Millisecond
)

// signed is a transaction that a user has sent.
type signed struct {
	*types.Transaction
	from common.Address
	raw  hexutil.Bytes
}

func (s *server) route(ctx context.Context, tx *signed) (route, error) {
	if l := s.Pool.LoneByNonce(s.chain.ID, tx.from, tx.Nonce()); l.Live() || l != nil && l.State == bundlepool.Undone {
		return toSequencer, nil // only there can it replace that one
	}
	if !s.Pool.Brackets(s.chain.ID) || tx.Gas() <= params.TxGas {
		return toMempool, nil
	}
	var head hexutil.Uint64
	if err := s.chain.Ask(ctx, &head, "eth_blockNumber"); err != nil {
		return 0, err
	}
	next, err := s.chain.Nonce(ctx, tx.from, head)
	if err != nil {
		return 0, err
	}
	alone, err := s.try(ctx, ethrpc.NewCall(tx.from, tx.Transaction), head, nil)
	switch {
	case err != nil || alone.remote:
		return toSequencer, nil //nolint:nilerr // what cannot be tried may be remote
	case tx.Nonce() <= next:
		return toMempool, nil
	}
	// If it fails alone, or calls an empty account, it depends on an earlier one.
	far := tx.Nonce()-next > maxRehearsed
	switch {
	case !far && s.staysLocal(ctx, tx, head, next):
		return toMempool, nil
	case !alone.succeeded || s.callsNoCode(ctx, tx, head):
		return toSequencer, nil
	case far:
		return toMempool, nil
	}
	return toEither, nil
}

// staysLocal says that a transaction is known to call no other chain after its sender's earlier ones, from the nonce next on.
func (s *server) staysLocal(ctx context.Context, tx *signed, head hexutil.Uint64, next uint64) bool {
	var earlier []*types.Transaction
	complete := await(ctx, overtakeTime, func() bool {
		var reached uint64
		if earlier, reached = s.queue(tx.from, s.mempool(ctx, tx.from), next, tx.Nonce()); reached >= tx.Nonce() {
			return true
		}
		var newer hexutil.Uint64 // a block may have taken them
		if s.chain.Ask(ctx, &newer, "eth_blockNumber") == nil && newer != head {
			if nonce, err := s.chain.Nonce(ctx, tx.from, newer); err == nil {
				head, next = newer, nonce
			}
		}
		return false
	})
	return complete && s.allLocal(ctx, tx.from, append(earlier, tx.Transaction), head)
}

func (s *server) callsNoCode(ctx context.Context, tx *signed, head hexutil.Uint64) bool {
	var code hexutil.Bytes
	return tx.To() != nil && len(tx.Data()) > 0 && (s.chain.Ask(ctx, &code, "eth_getCode", tx.To(), head) != nil || len(code) == 0)
}

// await polls ever less often, and says whether it was done in time.
func await(ctx context.Context, most time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for pause := 10 * time.Millisecond; !done(); pause += pause / 8 {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
	}
	return true
}
