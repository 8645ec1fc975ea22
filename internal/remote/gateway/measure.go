package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// measurement is what the gateway knows of a transaction's needs.
type measurement struct {
	// found is what a query has shown, or nil if the sequencer could not tell. It is good for a quote.
	found *fees.Measure
	// certain is what leaders get, or nil. They may run the transaction alone on the strength of it, so it is never a guess: it
	// is a proof of no calls, or a bracket that was found after all that runs before it.
	certain *fees.Measure
}

// measure finds what a transaction needs after its sender's earlier ones. It refuses one that no leader would take.
func (s *server) measure(ctx context.Context, tx *signed, earlier []*types.Transaction) (m measurement, _ error) {
	if tx.Gas() <= params.TxGas || s.callsNobody(ctx, &tx.call) {
		alone := fees.Alone(fees.MeasureOf(s.chain.ID, tx.Transaction, tx.Gas()))
		return measurement{found: alone, certain: alone}, nil
	}
	a, err := s.Sequencer.Query(ctx, s.query(&tx.call, synccall.Query{Sent: true, Earlier: earlier}))
	if err != nil || a.Needs == nil {
		return m, nil //nolint:nilerr // viem never retries a send, so it goes without
	}
	if refusal := s.etherRefusal(); refusal != nil && a.BridgesEther {
		return m, refusal
	}
	if a.Dropped && a.Sender.Nonce == tx.Nonce() { // else an earlier one's remote calls may change that
		return m, dropped(&bundlepool.WalletTx{Tx: tx.Transaction, Reason: a.Reason})
	}
	if err := s.checkTransfers(ctx, a.Transfers); err != nil {
		return m, err
	}
	m.found = a.Needs.Of(s.chain.ID, tx.Transaction)
	if m.found.Bracketed() && !a.Dropped && s.foresees(tx, a.Sender.Nonce, earlier) {
		m.certain = m.found
	}
	return m, nil
}

// foresees says that a query sees all that runs before a transaction, from its sender's next nonce on. It runs earlier ones without
// their remote calls.
func (s *server) foresees(tx *signed, next uint64, earlier []*types.Transaction) bool {
	for _, before := range earlier {
		if before.Nonce() != next { // it has run
			continue
		}
		w := s.Pool.WalletTxByNonce(s.chain.ID, tx.from, next)
		if w.Live() && (w.Measure == nil || w.Measure.Bracketed()) {
			return false
		}
		next = ethrpc.NonceAfter(tx.from, before, tx.from, next)
	}
	return next == tx.Nonce()
}

// maxUnmeasured is how many of a chain's transactions wait for a later measure. Beyond that the oldest goes without.
const maxUnmeasured = 1024

// unmeasured is a transaction that waits without a measure. It cannot bind, so strangers who fail for free could keep it out.
type unmeasured struct {
	request context.Context // says whose limits its queries count against
	tx      *signed
	bundle  *sequence.Bundle
	rounds  int // of MeasureWaiting since it came
	due     int // the round of its next try
}

// measureLater has MeasureWaiting try again.
func (s *server) measureLater(ctx context.Context, tx *signed, b *sequence.Bundle) {
	s.unmeasured.Add(tx.Hash(), &unmeasured{request: context.WithoutCancel(ctx), tx: tx, bundle: b})
}

// MeasureWaiting makes one round of tries at the transactions that wait without a measure, and renews those that are due. Only one
// may run at a time, so it is for a gateway without Config.MeasureAgain.
func (g *Gateway) MeasureWaiting() {
	for _, s := range g.measurers {
		s.measureWaiting()
		s.renewWaiting()
	}
}

// keepMeasuring runs until the gateway stops.
func (s *server) keepMeasuring() {
	for s.MeasureAgain > 0 {
		select {
		case <-time.After(s.MeasureAgain):
			s.measureWaiting()
			s.renewWaiting()
		case <-s.running.Done():
			return
		}
	}
}

func (s *server) measureWaiting() {
	var tries sync.WaitGroup
	for _, hash := range s.unmeasured.Keys() {
		u, ok := s.unmeasured.Peek(hash)
		if !ok {
			continue
		}
		u.rounds++
		if u.rounds < u.due {
			continue
		}
		u.due = u.rounds + 1 + u.rounds/4
		tries.Go(func() {
			if s.measureAgain(u) {
				s.unmeasured.Remove(hash)
			}
		})
	}
	tries.Wait()
}

// measureAgain says whether the transaction needs no further try.
func (s *server) measureAgain(u *unmeasured) bool {
	w := s.Pool.WalletTxByHash(s.chain.ID, u.tx.Hash())
	if w == nil || w.State != bundlepool.Pending || w.Measure != nil {
		return true
	}
	next, err := s.chain.Nonce(u.request, u.tx.from, "latest")
	if err != nil {
		return false
	}
	earlier, _ := s.queue(u.tx.from, nil, next, u.tx.Nonce())
	if !s.foresees(u.tx, next, earlier) {
		return false
	}
	m, refusal := s.measure(u.request, u.tx, earlier)
	if m.certain == nil {
		return refusal != nil
	}
	s.Pool.AttachMeasure(u.bundle.Hash(), m.certain)     // even if a large bundle may not be sent again now
	_, _ = s.Sequencer.SendMeasured(u.bundle, m.certain) // which passes the measure on
	return true
}
