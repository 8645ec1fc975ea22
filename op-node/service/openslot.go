package service

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/solo"
)

// openSlotDir has the log of the rotation solo. It is also that log's name in troubles.
const openSlotDir = "open-slot"

type osDisk struct{ durable.OS }

func (osDisk) Open(path string) (io.ReadCloser, error) { return os.Open(path) }

func (r *records) readOpenSlot() (*solo.Log, error) {
	_, last, _ := r.ledger.Last()
	written := func(err error) error { return r.troubles.Written(openSlotDir, err) }
	return solo.OpenLog(osDisk{}, filepath.Join(r.cfg.DataDir, openSlotDir), last, written)
}

// makeSolo makes the rotation of an operator that is alone.
func (r *records) makeSolo(m rotation.Machine) (rotation.Rotation, error) {
	if err := errors.Join(os.MkdirAll(filepath.Join(r.cfg.DataDir, openSlotDir), 0o700), durable.OS{}.SyncDir(r.cfg.DataDir)); err != nil {
		return nil, fmt.Errorf("making the directory for unsealed slots: %w", err)
	}
	wal, err := r.readOpenSlot()
	if err != nil {
		return nil, err
	}
	return solo.NewDurable(m, wal, r.clock, r.log), nil
}

// checkNoOpenSlot refuses to join a set with subblocks that this operator has confirmed alone: the set would drop them.
func (r *records) checkNoOpenSlot() error {
	wal, err := r.readOpenSlot()
	if err != nil || wal.Len() == 0 {
		return err
	}
	return fmt.Errorf("%s has confirmed subblocks that are in no block yet: start once with --%s %s, or move that directory away to give them up",
		filepath.Join(r.cfg.DataDir, openSlotDir), flags.Rotation.Name, config.Solo)
}
