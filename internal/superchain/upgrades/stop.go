package upgrades

import (
	"maps"
	"slices"
	"sync"
)

// Stop says which blocks of one chain a node must leave alone, because of its risks. The zero value has none.
type Stop struct {
	mu    sync.Mutex
	risks map[string][]Risk // by source
}

// Set replaces what a source has said before.
func (s *Stop) Set(source string, risks []Risk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.risks == nil {
		s.risks = map[string][]Risk{}
	}
	s.risks[source] = risks
}

// Building says why the node must neither build a block with this timestamp nor vote for it. It is empty if it may.
func (s *Stop) Building(timestamp uint64) string { return s.why(timestamp, Ahead, Certain, Unfit) }

// Deriving says why it must neither derive nor import such a block.
func (s *Stop) Deriving(timestamp uint64) string { return s.why(timestamp, Ahead, Certain) }

func (s *Stop) why(timestamp uint64, levels ...Level) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, source := range slices.Sorted(maps.Keys(s.risks)) {
		for _, r := range s.risks[source] {
			if timestamp >= r.From && slices.Contains(levels, r.Level) {
				return r.Text
			}
		}
	}
	return ""
}
