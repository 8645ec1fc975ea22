package service

import (
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
)

// warnOfCadences logs the chains that have no common slot. They may share a set, so the status has that only as a note.
func warnOfCadences(l log.Logger, chains cadence.Chains) {
	for id := range chains {
		for _, text := range chains.Advice(id) {
			l.Warn("Two chains cannot run work together", "reason", text)
		}
	}
}
