package audit

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A wallet's transaction runs after the bundles, although it may have come earlier and pay more.
func TestWalletsHaveTheirOwnOrder(t *testing.T) {
	for wallets, want := range map[bool]int{true: 0, false: 1} {
		later := bundle(2, chainA, call(chainA, 2, 0, 1000))
		later.MayRevert = true
		w := newWorld(t)
		w.slotWith([]sequence.Step{bundle(1, chainA, call(chainA, 1, 0, 10)), later}, "bundles.order=auction")
		w.records[0].Subblocks[0].Steps[1].Sync = wallets // which needs the version that the slot has now
		seen := Seen{{hash: common.Hash{1}}: time.Unix(9, 0), {hash: common.Hash{2}}: time.Unix(1, 0)}
		r := w.audit(Config{Seen: seen})
		require.EqualValues(t, 2, r.Leaders[0].Bundles)
		require.Len(t, r.Outbid, want)
		require.EqualValues(t, want, r.Leaders[0].BundleArrival.Inverted)
	}
}
