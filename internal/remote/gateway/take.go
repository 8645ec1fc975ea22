package gateway

import (
	"context"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// placement is where a transaction is, once the gateway has taken it.
type placement int

const (
	// unplaced: no pool has it yet. Unless there is an error, the caller sends it to the client's mempool.
	unplaced placement = iota
	inMempool
	atSequencer
)

// take routes a transaction. If it stays unplaced without an error, the caller submits it to the client. With submit the engine
// may pass it to the mempool itself, which saves a round trip and the recovery of its sender.
func (s *server) take(ctx context.Context, tx *signed, submit bool) (placement, error) {
	if tx != nil && s.Pool.WalletTxByHash(s.chain.ID, tx.Hash()).Live() { // wallets send again, and so do balancers
		return atSequencer, nil
	}
	if err := s.checkWanted(ctx, tx); err != nil {
		return unplaced, err
	}
	deadEnd := s.checkMempool(ctx)
	placed, err := s.place(ctx, tx, submit && deadEnd == nil)
	if placed == unplaced && err == nil {
		return unplaced, deadEnd
	}
	return placed, err
}

// checkWanted refuses a transaction whichever pool it would go to. tx may be nil.
func (s *server) checkWanted(ctx context.Context, tx *signed) error {
	if tx != nil && isProbe(tx) {
		return errProbe
	}
	if s.Leaderless != nil {
		if why := s.Leaderless(s.chain.ID); why != "" {
			return tryAgain(kindClientRefuses, client.CodeUnavailable, "this node takes no transactions for chain %s, as %s: use another one", s.chain.ID, why)
		}
	}
	if tx == nil {
		return nil
	}
	return s.checkEther(ctx, tx)
}

// place is take for a transaction that is wanted.
func (s *server) place(ctx context.Context, tx *signed, submit bool) (placement, error) {
	if tx == nil { // the client says what is wrong with it
		return unplaced, nil
	}
	tried, err := s.Payers.awaitCopies(ctx, tx)
	if err != nil {
		return unplaced, err
	}
	if s.isPooled(ctx, tx) { // likewise
		tried()
		return unplaced, nil
	}
	t, err := s.try(ctx, tx, submit)
	tried()
	switch {
	case err != nil:
		return unplaced, err
	case t.offered.Refusal != nil:
		return unplaced, t.offered.Refusal
	case t.offered.Submitted:
		return inMempool, nil
	case t.route() == toMempool:
		return unplaced, nil
	}
	return s.sequence(ctx, tx, &t)
}

// isPooled says that a transaction has been tried before, and waits in the mempool. Only one that comes again costs a question.
func (s *server) isPooled(ctx context.Context, tx *signed) bool {
	if !s.Payers.note(tx) {
		return false
	}
	var known *struct{ BlockNumber param }
	err := s.chain.Ask(ctx, &known, "eth_getTransactionByHash", tx.Hash())
	return err == nil && known != nil && known.BlockNumber == nil
}

// sequence offers a transaction to the sequencer.
func (s *server) sequence(ctx context.Context, tx *signed, t *trial) (placement, error) {
	to := t.route()
	if why := s.Behind(); why != "" {
		return to.after(&client.Error{Code: client.CodeUnavailable, Message: "this node takes no calls to other chains, as " + why + ": use another one"})
	}
	from, err := s.senderOf(ctx, tx, t.offered)
	if err != nil {
		return unplaced, err
	}
	earlier, err := s.admit(ctx, tx, from)
	if err != nil {
		return unplaced, err
	}
	if to == besideNeighbours && s.neighboursPooled(tx, from) {
		return unplaced, nil
	}
	m, err := s.measure(ctx, tx, earlier)
	if err != nil {
		return unplaced, err
	}
	if m.found.Bracketed() {
		to = toSequencer
	}
	err = s.checkTip(m.found, tx.GasTipCap(), tx.GasFeeCap())
	if err != nil && to == besideNeighbours { // no remote call is known, and the mempool has no going tip
		return to.after(err)
	} else if err != nil {
		return unplaced, err
	}
	isRemote := verdictOf(t.evidence) == remote || m.found.Bracketed()
	err = s.enqueue(ctx, tx, m.certain, to, isRemote)
	if err == nil && isPlainOrCancels(tx, verdictOf(t.evidence)) && from.pooled[tx.Nonce()] != nil {
		s.replaceInMempool(ctx, tx)
	}
	return to.after(err)
}

// isPlainOrCancels says that a replacement is plain, or only cancels. Wallets pad even a cancellation's gas, so behind a gap no
// trial proves it plain.
func isPlainOrCancels(tx *signed, v verdict) bool {
	toSender := tx.To() != nil && *tx.To() == tx.from
	cancels := toSender && len(tx.Data()) == 0
	return v == plain || v == unknown && cancels
}

// replaceInMempool is for a plain transaction that replaces one in each pool. It may expire at the sequencer, and the one in the
// mempool would then run.
func (s *server) replaceInMempool(ctx context.Context, tx *signed) {
	var hash common.Hash
	if err := s.chain.Ask(ctx, &hash, "eth_sendRawTransaction", tx.raw); transient(err) { // the client refuses one that has run
		s.Log.Warn("A replacement has reached the sequencer, but not the mempool", "chain", s.chain.ID, "tx", tx.Hash(), "err", err)
	}
}

// after says where a transaction is, given the sequencer's answer.
func (to route) after(refusal error) (placement, error) {
	switch {
	case refusal == nil:
		return atSequencer, nil
	case to == toSequencer:
		return unplaced, refusal
	default:
		return unplaced, nil
	}
}

// neighboursPooled says whether a transaction follows or replaces one in the mempool.
func (s *server) neighboursPooled(tx *signed, from sender) bool {
	if from.pooled[tx.Nonce()] != nil { // only there does a replacement last
		return true
	}
	return from.pooled[tx.Nonce()-1] != nil && !s.Pool.WalletTxByNonce(s.chain.ID, tx.from, tx.Nonce()-1).Live()
}

// enqueue makes a bundle of a transaction. One that has no other way waits for a place among its sender's.
func (s *server) enqueue(ctx context.Context, tx *signed, needs *fees.Measure, to route, isRemote bool) (err error) {
	lives := sequence.Slot(renewedLifetime)
	if isRemote {
		lives = lifetime
	}
	var b *sequence.Bundle
	await(ctx, holdTime, func() bool {
		b = bundlepool.WalletTxBundle(s.chain.ID, tx.raw, s.Pool.Earliest()+lives)
		_, err = s.Sequencer.SendMeasured(b, needs)
		return client.ErrorCode(err) != client.CodeSenderLimit || to != toSequencer
	})
	if err != nil {
		return err
	}
	if needs == nil {
		s.measureLater(ctx, tx, b)
	}
	if !isRemote {
		s.renewals.byTx.Add(tx.Hash(), renewal{Tx: tx.Hash(), Expiry: b.Expiry, Until: b.Expiry - lives + mempoolLifetime})
	}
	return nil
}
