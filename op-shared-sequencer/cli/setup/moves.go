package setup

import (
	"fmt"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// A node that moves between sequencing alone and a set can give its chains two histories. So the checks of this file want each
// move asked for by name. --force is no such request, as every change of the settings needs it.

// onDisk is this run with the settings that op-node has now, on which the new ones depend.
func (r *run) onDisk() *run {
	before := *r
	env, _ := envfile.Read(r.config(nodeFile)) // a new node has none, and addNode reports a damaged file
	before.files = files{nodeFile: {env: env}}
	return &before
}

// wasInSet goes by op-node's settings, or by its keys if it has none.
func (r *run) wasInSet() bool {
	before := r.onDisk()
	if len(before.files[nodeFile].env) == 0 {
		return exists(cometbft.VoteKeyPath(config.ConsensusDir(r.dataInUse())))
	}
	return before.inSet()
}

// inSet goes by the settings after the operator's edits.
func (r *run) inSet() bool {
	return config.Rotation(r.nodeValue(flags.Rotation.Name)) == config.CometBFT
}

// checkLeaving keeps an operator, a follower or a sentry in its set.
func (r *run) checkLeaving() error {
	if r.Set != nil || r.inSet() || !r.wasInSet() {
		return nil
	}
	const manual = `"Back to one operator" in docs/adopting.md`
	if !r.Alone {
		return fmt.Errorf("this node is in a set, and would leave its chains by sequencing alone: leave out --from, so that init recalls the flags of its last run, "+
			"or give the set's flags again. To end the set, give --host '' after the first steps of %s", manual)
	}
	r.warn("this node leaves its set, which can resume without it and fork the chains. Before you start it, have every other operator retire its keys: see %s", manual)
	return nil
}

// checkJoining keeps a node from voting beside the solo operator, or without its last blocks.
func (r *run) checkJoining(past handover.Past, hasFirst bool) error {
	stoodBy := r.onDisk().nodeValue(flags.TakeOverFrom.Name)
	switch {
	case hasFirst || r.Set.HandOver:
		return nil
	case past == handover.SequencedAlone:
		return fmt.Errorf("this operator sequences alone, and a set would fork its chains: add --hand-over if a new set is to continue them. "+
			"If others sequence them already, stop op-node and move %s away", filepath.Join(r.dataInUse(), "ledger"))
	case stoodBy != "" && !r.exchanging():
		return fmt.Errorf("this node stands by for a hand-over from node %s, and without its card would vote too early: expected the card that its init --hand-over wrote. "+
			"For a set that takes no chains over, remove %s from %s", stoodBy, r.nodeVariable(flags.TakeOverFrom.Name), r.config(nodeFile))
	}
	return nil
}
