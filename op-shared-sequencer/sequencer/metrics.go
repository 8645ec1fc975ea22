package sequencer

import (
	"context"
	"errors"
	"math/big"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Metrics counts what is refused, left out, lost, or tried again. Its methods must not block.
type Metrics interface {
	builder.Metrics
	chains.Metrics
	slots.Metrics
	// SubblockRefused: this operator does not vote for a subblock, for a RefusalReason.
	SubblockRefused(reason string)
	// SubblockUnverified: one was agreed on that this operator had not run, or had refused.
	SubblockUnverified()
	// SlotAbandoned: L1 took a slot back of which only some subblocks were agreed on.
	SlotAbandoned()
	// ChainLeftOut: the others go on without a chain, because of one of chains.Causes.
	ChainLeftOut(chain sequence.ChainID, reason string)
}

// PlaceVerify is where messages are refused that another leader's subblock executes.
const PlaceVerify = "verify"

// NoMetrics drops everything.
type NoMetrics struct{}

var _ Metrics = NoMetrics{}

func (NoMetrics) MessageRefused(string, sequence.ChainID, executor.Rule) {}
func (NoMetrics) BundlesPassedOver(string, int)                          {}
func (NoMetrics) PoolBehind(sequence.ChainID)                            {}
func (NoMetrics) RelayerBalance(sequence.ChainID, *big.Int)              {}
func (NoMetrics) SubblockRefused(string)                                 {}
func (NoMetrics) SubblockUnverified()                                    {}
func (NoMetrics) SlotAbandoned()                                         {}
func (NoMetrics) ChainLeftOut(sequence.ChainID, string)                  {}
func (NoMetrics) EngineFailed(sequence.ChainID, string)                  {}
func (NoMetrics) BlockDelayed(sequence.ChainID, string)                  {}
func (NoMetrics) BlockRedelivered(sequence.ChainID)                      {}
func (NoMetrics) BlocksTakenBack(sequence.ChainID, uint64)               {}
func (NoMetrics) HistorySyncFailed(sequence.ChainID)                     {}
func (NoMetrics) LedgerTidyFailed(sequence.ChainID)                      {}

// word names an error.
type word struct {
	err  error
	name string
}

func named(err error, words []word) string {
	for _, w := range words {
		if errors.Is(err, w.err) {
			return w.name
		}
	}
	return "other"
}

// RefusalReason names why a subblock is refused, in one of a fixed set of words.
func RefusalReason(err error) string {
	if message, ok := errors.AsType[*executor.MessageError](err); ok && message.Rule != executor.RuleHistory {
		return "message"
	}
	return named(err, refusals)
}

var refusals = []word{
	{engine.ErrDiffers, "differs"}, {slots.ErrNotReady, "not_ready"}, {executor.RuleHistory, "history"}, {slots.ErrOutOfPlace, "out_of_place"}, {slots.ErrTooEarly, "too_early"},
	{slots.ErrOmission, "omission"}, {slots.ErrAttributes, "attributes"}, {slots.ErrBundle, "bundle"}, {slots.ErrFollows, "follows"}, {slots.ErrPlace, "place"}, {slots.ErrRefund, "refund"},
	{lane.ErrRefused, "encrypted"}, {slots.ErrResult, "result"}, {slots.ErrTransaction, "transaction"}, {budget.ErrExceeded, "size"}, {context.Canceled, "stopping"},
}

// RefusalReasons are all the words of RefusalReason.
func RefusalReasons() []string {
	all := []string{"message", "other"}
	for _, w := range refusals {
		all = append(all, w.name)
	}
	return all
}

// FailureReason names why a turn led to no slot, in one of a fixed set of words.
func FailureReason(err error) string {
	if _, ok := errors.AsType[*executor.MessageError](err); ok {
		return "message"
	}
	if chains.IsEngineFailure(err) {
		return "engine"
	}
	return named(err, []word{
		{engine.ErrDiffers, "differs"}, {chains.ErrAborted, "aborted"}, {worker.ErrOvertaken, "overtaken"}, {context.DeadlineExceeded, "time"}, {context.Canceled, "aborted"},
		{engine.ErrInvalidAttributes, "attributes"}, {budget.ErrExceeded, "size"}, {ledger.ErrBroken, "ledger"}, {slots.ErrTransaction, "transaction"},
	})
}

// countRefusal counts a subblock that this operator does not vote for.
func (s *Sequencer) countRefusal(err error) {
	s.metrics.SubblockRefused(RefusalReason(err))
	if message, ok := errors.AsType[*executor.MessageError](err); ok {
		s.metrics.MessageRefused(PlaceVerify, message.Chain, message.Rule)
	}
}
