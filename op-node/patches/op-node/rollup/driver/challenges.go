package driver

import (
	"context"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
)

// trackChallenges puts a chain with Alt-DA under an altda.Tracker.
func trackChallenges(cfg *rollup.Config, given AltDAIface) AltDAIface {
	if da, real := given.(*altda.DA); real && cfg.AltDAEnabled() {
		return altda.Track(da)
	}
	return given
}

// resetToFinalized has every reset of a chain with challenges resume at the finalized block, because any later one may be from
// a batch that is dropped. Upstream counts back from the unsafe head, and keeps such blocks if derivation lags or the challenge came late.
func (s *Driver) resetToFinalized(da AltDAIface) {
	tracker, tracked := da.(*altda.Tracker)
	if !tracked || !tracker.HasChallenges() || s.SyncDeriver.SyncCfg.FollowSourceEnabled() {
		return
	}
	s.SyncDeriver.Engine.AmendReset = func(_ context.Context, heads *sync.FindHeadsResult) error {
		heads.Safe = heads.Finalized
		return nil
	}
}
