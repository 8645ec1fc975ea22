package service

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// records are the ledger, and what L1 has contradicted of it.
type records struct {
	*env
	closers
	ledger  *ledger.Ledger
	journal *contradiction.Journal
}

func (r *records) open(ctx context.Context) (err error) {
	if r.ledger, err = openLedger(ctx, filepath.Join(r.cfg.DataDir, "ledger"), r.log, ledger.WithMetrics(r.metrics, r.clock.Now), ledger.WithSummaries()); err != nil {
		return err
	}
	r.closers = append(r.closers, r.ledger.Close)
	if err := r.checkSolo(); err != nil {
		return err
	}
	r.warnOfSoloSlots()
	r.journal, err = contradiction.Open(r.cfg.DataDir, r.ledger.Slots, r.clock.Now)
	return err
}

// openLedger opens the ledger in a directory. If the ledger is corrupt, the error says what to do.
func openLedger(ctx context.Context, dir string, l log.Logger, opts ...ledger.Option) (*ledger.Ledger, error) {
	// Locking completes or discards a snapshot fetch that was interrupted.
	data, err := durable.LockDir(durable.OS{}, filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer data.Close()
	led, err := ledger.OpenContext(ctx, dir, l, opts...)
	if errors.Is(err, ledger.ErrCorrupt) {
		return nil, corruptLedger(dir, err)
	}
	return led, err
}

func corruptLedger(dir string, err error) error {
	return fmt.Errorf("%w. Move %s away and start again: the blocks are still in op-geth, and what the operators agreed on is "+
		"in the consensus directory (docs/backup.md, \"A corrupt ledger\")", err, dir)
}

// checkSolo refuses to sequence alone on the data of a set, unless the operator asks for it: solo is the default, so
// forgetting the set's flags would fork the chains. After its first slot alone the data is no longer a set's.
func (r *records) checkSolo() error {
	if r.cfg.Rotation != config.Solo || r.cfg.LeaveSet {
		return nil
	}
	inSet, err := handover.InSet(r.ledger, config.ConsensusDir(r.cfg.DataDir))
	if !inSet {
		return err
	}
	return fmt.Errorf("%s has the data of a set, and the rotation %s would fork its chains: start with --%s %s, or once with --%s after the steps of \"Back to one operator\" in docs/adopting.md",
		r.cfg.DataDir, config.Solo, flags.Rotation.Name, config.CometBFT, flags.LeaveSet.Name)
}

// warnOfSoloSlots names the cause before a set rejects this operator's proposals. It is no error, since all operators may
// have copies of one ledger.
func (r *records) warnOfSoloSlots() {
	if _, _, some := r.ledger.Last(); !some || r.cfg.Rotation == config.Solo {
		return
	}
	if votes, err := r.ledger.Agreement(); err == nil && len(votes) == 0 {
		r.log.Error("The ledger ends with a slot that this operator made alone, so the set will not agree with it: stop op-node, and move the ledger away",
			"ledger", filepath.Join(r.cfg.DataDir, "ledger"), "see", "docs/adopting.md#from-one-operator-to-several")
	}
}

// endHeight is sequencer.Deps.EndHeight. The ledger may still have slots of a set that this operator has left.
func (r *records) endHeight(agreement []byte) uint64 {
	a, err := cometbft.DecodeAgreement(agreement)
	if err != nil || r.cfg.Rotation == config.Solo || a.Set.ID() != r.cfg.Agreement.Operators.ID() {
		return 0
	}
	return a.Height
}
