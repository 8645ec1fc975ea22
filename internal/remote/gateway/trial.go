package gateway

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/transfers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const (
	// maxEarlier is how many of a sender's waiting transactions run before a new one is tried.
	maxEarlier = 32
	// overtakeTime is how long a transaction waits for those that were sent with it, and have lower nonces.
	overtakeTime = 200 * time.Millisecond
	// lightGas runs in a few milliseconds.
	lightGas = 1_000_000
	// maxGas is that of a call in a trial. Some versions of op-reth refuse more than a transaction may have, even as their own default.
	maxGas = hexutil.Uint64(params.MaxTxGas)
)

// trial is what the gateway has found out about a transaction.
type trial struct {
	evidence
	standing
	// early says that a trial may soon be exact: a lower nonce is missing, or the client lacks a block.
	early bool
	// failure is why the client has not tried it.
	failure error
	// offered is the engine's answer; zero if the client has tried it.
	offered engine.Offered
}

func (t *trial) route() route { return routeOf(t.evidence, t.standing) }

// try finds out where a transaction belongs. With submit, the engine may at once pass a plain one to the mempool.
func (s *server) try(ctx context.Context, tx *signed, submit bool) (t trial, err error) {
	if err := s.Sets.CheckTransaction(s.chain.ID, tx.Transaction); err != nil {
		return trial{}, ethrpc.Invalid("the transaction is refused: %v", err)
	}
	if err := s.checkTransfers(ctx, transfers.InCall(s.chain.ID, tx.Transaction)); err != nil {
		return trial{}, err
	}
	if s.Payers.mustWait(s.chain.ID, tx) { // it may wait for ever, and then nobody pays for its trial
		if err := overload.Demote(ctx, overload.Simulation); err != nil {
			return trial{}, err
		}
	}
	await(ctx, overtakeTime, func() bool {
		err = s.placesFor(tx).Do(ctx, func() (err error) {
			t, err = s.tryOnce(ctx, tx, submit)
			return err
		})
		if err != nil || verdictOf(t.evidence) != unknown {
			return true
		}
		worthWaiting := t.early && !t.farAhead && !t.othersAtSequencer
		return !worthWaiting || overload.Requeue(ctx) != nil
	})
	if err != nil {
		return t, err
	}
	return t, s.checkTried(ctx, tx, &t)
}

// placesFor keeps a burst of heavy trials from the engine, which the gate would only notice once they run.
func (s *server) placesFor(tx *signed) *ration.Places {
	if tx.Gas() <= lightGas {
		return nil
	}
	return s.link.trials
}

func (s *server) tryOnce(ctx context.Context, tx *signed, submit bool) (t trial, err error) {
	rival := s.Pool.WalletTxByNonce(s.chain.ID, tx.from, tx.Nonce())
	t.replacesAtSequencer = rival.Live() || rival != nil && rival.State == bundlepool.Undone
	t.othersAtSequencer = s.Pool.WalletTxWaits(s.chain.ID, tx.from)
	asked := engine.Trial{Raw: tx.raw, From: tx.from, Earlier: maxEarlier, Events: transfers.Events}
	if !s.Pool.Brackets(s.chain.ID) {
		t.confined = true
		if s.hasBridges() { // only for its transfers
			t.offered, err = s.offer(ctx, asked, submit && t.route() == toMempool)
		}
		if errors.Is(err, engine.ErrNotTried) {
			return t, nil
		}
		return t, err
	}
	insists := synccall.Insists(tx.AccessList())
	ifPlain := routeOf(evidence{insists: insists, exact: true}, t.standing)
	t.offered, err = s.offer(ctx, asked, submit && ifPlain == toMempool)
	switch {
	case err == nil:
		t.evidence = evidenceOf(t.offered.Tried)
		t.farAhead = tx.Nonce() > t.offered.Nonce+maxEarlier
		t.early = t.offered.Ran
		if verdictOf(t.evidence) == unknown {
			t.confined = s.callsNobody(ctx, &tx.call)
		}
	case !errors.Is(err, engine.ErrNotTried):
		return t, err
	case tx.Gas() <= params.TxGas || s.callsNobody(ctx, &tx.call):
		t.confined = true
	case ifPlain == toSequencer: // no trial would change that
	default:
		return s.tryAtClient(ctx, tx, t.standing)
	}
	t.insists = insists
	return t, nil
}

// tryEstimated tries a call as its sender's next transaction.
func (s *server) tryEstimated(ctx context.Context, call *ethrpc.Call, state overrides) (evidence, error) {
	if len(state) == 0 {
		offered, err := s.offer(ctx, engine.Trial{Raw: unsigned(call), From: call.From, Unsigned: true}, false)
		if err == nil && offered.Ran {
			return evidenceOf(offered.Tried), nil
		}
		if s.callsNobody(ctx, call) {
			return evidence{confined: true}, nil
		}
	}
	head, err := s.head(ctx)
	if err != nil {
		return evidence{}, err
	}
	return s.tryNext(ctx, []ethrpc.Call{*call}, head, state)
}

// unsigned encodes a call as a transaction without a nonce or fees.
func unsigned(call *ethrpc.Call) []byte {
	gas, value := uint64(min(cmp.Or(call.Gas, maxGas), maxGas)), call.Value.ToInt()
	var data types.TxData = &types.DynamicFeeTx{To: call.To, Gas: gas, Value: value, Data: call.Input, AccessList: call.AccessList}
	if len(call.Authorizations) > 0 && call.To != nil {
		wei, _ := uint256.FromBig(value) // JSON gives no larger one
		data = &types.SetCodeTx{To: *call.To, Gas: gas, Value: wei, Data: call.Input, AccessList: call.AccessList, AuthList: call.Authorizations}
	}
	raw, _ := types.NewTx(data).MarshalBinary() // no number is negative
	return raw
}

// await polls ever less often, and says whether it was done in time.
func await(ctx context.Context, most time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for pause := 10 * time.Millisecond; !done(); pause += pause / 8 {
		if !overload.Sleep(ctx, pause) {
			return false
		}
	}
	return true
}
