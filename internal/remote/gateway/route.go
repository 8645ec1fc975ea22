package gateway

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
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
	call ethrpc.Call
}

func (s *server) route(ctx context.Context, tx *signed) (route, error) {
	if l := s.Pool.LoneByNonce(s.chain.ID, tx.from, tx.Nonce()); l.Live() || l != nil && l.State == bundlepool.Undone {
		return toSequencer, nil // only there can it replace that one
	}
	switch known, ok := s.estimateOf(tx); {
	case !s.Pool.Brackets(s.chain.ID) || tx.Gas() <= params.TxGas:
		return toMempool, nil
	case ok && known.needs != nil, synccall.Insists(tx.AccessList()):
		return toSequencer, nil
	case ok, s.callsNobody(ctx, &tx.call):
		return toMempool, nil
	}
	head, next, err := s.head(ctx, tx.from)
	if err != nil {
		return 0, err
	}
	follows, far := tx.Nonce() > next, tx.Nonce() > next+maxRehearsed
	// The sequencer has the later ones of its senders anyway.
	if follows && !far && !s.Pool.LoneWaits(s.chain.ID, tx.from) && s.staysLocal(ctx, tx, head, next) {
		return toMempool, nil
	}
	switch alone, err := s.tryNext(ctx, tx.call, head, nil); {
	case err != nil || alone.remote:
		return toSequencer, nil //nolint:nilerr // what cannot be tried may be remote
	case !follows:
		return toMempool, nil
	case !alone.succeeded || s.callsNoCode(ctx, tx, head): // it depends on an earlier one
		return toSequencer, nil
	case far:
		return toMempool, nil
	}
	return toEither, nil
}

// staysLocal says that a transaction is known to call no other chain after its sender's earlier ones, from the nonce next on.
func (s *server) staysLocal(ctx context.Context, tx *signed, head hexutil.Uint64, next uint64) bool {
	var earlier []*types.Transaction
	var reached uint64
	await(ctx, overtakeTime, func() bool {
		if earlier, reached = s.queue(tx.from, s.mempool(ctx, tx.from), next, tx.Nonce()); reached >= tx.Nonce() {
			return true
		}
		var newer hexutil.Uint64 // a block may have taken them
		if s.chain.Ask(ctx, &newer, "eth_blockNumber") == nil && newer != head {
			if nonce, err := s.chain.Nonce(ctx, tx.from, newer); err == nil {
				head, next = newer, nonce
			}
		}
		return s.chain.Admit(ctx, ethrpc.CostRead) != nil // each further look counts
	})
	if reached < tx.Nonce() {
		return false
	}
	var calls []ethrpc.Call
	for _, each := range append(earlier, tx.Transaction) {
		calls = append(calls, ethrpc.NewCall(tx.from, each))
	}
	t, err := s.rehearse(ctx, calls, head, nil)
	if err == nil && !t.remote && !t.succeeded { // as in tryNext
		t, err = s.try(ctx, tx.call, head, nil)
	}
	return err == nil && !t.remote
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
