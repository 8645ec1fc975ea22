package cometbft

import (
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// evidenceJudge is CometBFT's evidence pool with cometbft-patches. Without them CometBFT judges a block's evidence itself.
type evidenceJudge interface{ Judge(types.Evidence) error }

// checkEvidence says why the evidence in the block that CometBFT asks about is false. Evidence that this node cannot verify is no
// reason: one operator could then have it refuse all honest leaders. As in vouched, this goroutine has the lock of CometBFT's state.
func (a *app) checkEvidence(s *agreed.State) error {
	list := a.consensus.Load().ProposalBlock.Evidence.Evidence
	if err := s.CheckEvidence(a.cfg.Genesis.Set, list); err != nil || a.judge == nil || s.NextVersion() >= protocol.V3 {
		return err
	}
	// The set may have earlier releases, which stop at a block whose evidence is not valid by their own records.
	for _, ev := range list {
		if err := a.judge.Judge(ev); err != nil {
			return err
		}
	}
	return nil
}
