package service

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequencer"
)

// storeCheckEvery spaces the reads of a ledger's segment, and of some blocks of each message history.
const storeCheckEvery = 2 * time.Second

// checkStores looks for damage in the old data that a start has not read.
func (sh *shared) checkStores(ctx context.Context) {
	for sh.clock.SleepCtx(ctx, storeCheckEvery) == nil {
		switch _, err := sh.records.ledger.CheckNext(); {
		case errors.Is(err, ledger.ErrCorrupt):
			sh.fatal(corruptLedger(filepath.Join(sh.cfg.DataDir, "ledger"), err))
			return
		case err != nil:
			sh.log.Warn("A segment of the ledger has no summary, so the next start reads all of it", "err", err)
		}
		if err := sh.messages.history.CheckNext(); err != nil {
			sh.log.Warn("Message history could not be checked", "err", err)
		}
	}
}

// retentionUsed says for each store how far back it reaches, as a share of how far it should. A full store has about 1.
func (s *statusSource) retentionUsed() map[string]float64 {
	var longestBlockTime uint64
	for _, id := range s.cfg.Chains {
		longestBlockTime = max(longestBlockTime, s.all.Nodes[id.ID()].Rollup.BlockTime)
	}
	unsafeFor := replaceableFor(s.all.Nodes, s.cfg.Chains) // no batch is later than this
	last, _, _ := s.records.ledger.Last()
	used := map[string]float64{"ledger": 0, "messages": s.messages.history.RetentionUsed()}
	if stats := s.records.ledger.Stats(); stats.Records > 0 && stats.Oldest < last {
		kept := max(sequencer.DefaultConfig().Retention*longestBlockTime+unsafeFor, departedFor)
		used["ledger"] = float64(last-stats.Oldest) / float64(kept)
	}
	if comet := s.agreement.comet; comet != nil {
		stored, least := comet.StoredHeights()
		unsafe := unsafeFor / shortestBlockTime(s.all) * uint64(s.core.Rules().Subblocks)
		used["consensus"] = float64(stored) / float64(max(least, unsafe, 1))
	}
	return used
}
