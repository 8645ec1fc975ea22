package preflight

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// soloData finds the data of a set under a solo operator's settings. init writes those, as op-node then refuses to start.
func (c *checker) soloData(s *config.SharedSequencer) {
	if s.Rotation != config.Solo {
		return
	}
	c.setsParameters(s)
	if s.LeaveSet {
		return
	}
	switch inSet, err := c.inSet(s); {
	case err != nil:
		c.unchecked("whether %s has the data of a set (%s): op-node refuses to sequence alone on that", s.DataDir, err)
	case inSet:
		c.add(Finding{Starts: true}, "%s has the data of a set, on which op-node does not sequence alone: expected the set's settings, or --%s after the steps of "+
			`"Back to one operator" in docs/adopting.md`, s.DataDir, flags.LeaveSet.Name)
	}
}

func (c *checker) inSet(s *config.SharedSequencer) (bool, error) {
	consensus := config.ConsensusDir(s.DataDir)
	led, err := ledger.OpenReadOnly(filepath.Join(s.DataDir, "ledger"), c.log)
	if errors.Is(err, ledger.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return handover.InSet(nil, consensus)
	}
	if err != nil {
		return false, err
	}
	defer led.Close()
	return handover.InSet(led, consensus)
}
