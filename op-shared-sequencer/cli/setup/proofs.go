package setup

import "github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"

// provenBlocks are those whose proofs an op-geth keeps with KeepProofs: 30 days at one a second.
const provenBlocks = 30 * 24 * 60 * 60

func (r *run) proofSettings(s *settings) {
	if r.NoChallenger || r.isSentry() {
		s.set(flags.NoChallenger.Name, true)
	}
}

func (r *run) gethProofSettings(s *settings) {
	if r.KeepProofs {
		s.set("gcmode", "archive") // which indexes the two histories
		s.set("history.state", provenBlocks)
		s.set("history.trienode", provenBlocks)
	}
}

// explainProofs names what KeepProofs cannot do.
func (r *run) explainProofs() {
	if !r.KeepProofs {
		return
	}
	for _, c := range r.Chains {
		if c.Engine != "" {
			r.warn("--keep-proofs does not change your own client of chain %d: give it the flags in docs/fault-proofs.md", c.ID)
		} else if r.Reth == "" {
			r.note("the op-geth of chain %d keeps wallets' proofs of the blocks that it executes from now on. op-challenger's kona-host needs --op-reth", c.ID)
		}
	}
}
