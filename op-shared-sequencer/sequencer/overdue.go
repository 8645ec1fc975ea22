package sequencer

import "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"

// AtRisk is chains.Chain.AtRisk, for any chain ID.
func (s *Sequencer) AtRisk(chain sequence.ChainID, block uint64) error {
	if c := s.attendance.Chain(chain); c != nil {
		return c.AtRisk(block)
	}
	return nil
}
