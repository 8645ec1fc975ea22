package sequencer

import (
	"context"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Names that have moved.
//
// Deprecated: use what they forward to.
//
//revive:disable:exported
type (
	BlockReport    = slots.BlockReport
	Committed      = slots.Committed
	CommittedBlock = slots.CommittedBlock
	Listener       = slots.Listener
	Observer       = slots.Observer
	Span           = slots.Span
	Stage          = slots.Stage
	SlotReport     = slots.Report
	Chain          = chains.Config
	ChainState     = chains.Status
	ChainStatus    = chains.Status
	Controller     = chains.Controller
	History        = chains.History
	Parts          = chains.Parts
	Clock          = clock.Clock
)

// Names that have moved.
//
// Deprecated: use what they forward to.
const (
	DelayHandOver   = slots.DelayHandOver
	DelayLedger     = slots.DelayLedger
	DelayRun        = slots.DelayRun
	StageAgree      = slots.StageAgree
	StageAttributes = slots.StageAttributes
	StageBundles    = slots.StageBundles
	StageCut        = slots.StageCut
	StageDeliver    = slots.StageDeliver
	StageFill       = slots.StageFill
	StageHandOver   = slots.StageHandOver
	StageIndex      = slots.StageIndex
	StageInsert     = slots.StageInsert
	StageLog        = slots.StageLog
	StageOpen       = slots.StageOpen
	StageRelays     = slots.StageRelays
	StageSeal       = slots.StageSeal
	StageVerify     = slots.StageVerify
)

// Names that have moved.
//
// Deprecated: use what they forward to.
var (
	ErrAttributes = slots.ErrAttributes
	ErrBundle     = slots.ErrBundle
	ErrNotReady   = slots.ErrNotReady
	ErrOmission   = slots.ErrOmission
	ErrOutOfPlace = slots.ErrOutOfPlace
	ErrPlace      = slots.ErrPlace
	ErrResult     = slots.ErrResult
	ErrTooEarly   = slots.ErrTooEarly
	ErrNoSlot     = dryrun.ErrNoSlot
	EngineFault   = chains.NameEngineFault
)

// Hindrances are the reasons why a chain cannot be built on.
//
// Deprecated: use chains.Causes.
var Hindrances = func() (names [len(chains.Causes)]string) {
	for i, cause := range chains.Causes {
		names[i] = string(cause)
	}
	return names
}()

// Keep reconciles all chains once.
//
// Deprecated: use Reconcile.
func (s *Sequencer) Keep(ctx context.Context) { s.Reconcile(ctx) }

// States says how each chain is doing.
//
// Deprecated: use Status.
func (s *Sequencer) States() []chains.Status { return s.Status() }
