package service

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const tipsEvery = time.Minute

// tipWatch knows the chains on which envelopes pay another minimum tip than this node's client asks of bundles.
type tipWatch struct {
	wrong sync.Map // of string, by chain
}

// run compares until ctx ends.
func (w *tipWatch) run(ctx context.Context, l *lane.Lane, own func() []client.Tips) {
	for clock.SystemClock.SleepCtx(ctx, tipsEvery) == nil {
		if _, _, err := l.Key(); err != nil { // it takes no envelopes
			w.wrong.Clear()
		} else if fees := l.Fees(); fees != nil && fees.MinTips != nil {
			w.compare(fees.MinTips, own())
		}
	}
}

func (w *tipWatch) compare(agreed map[uint64]uint64, own []client.Tips) {
	for _, t := range own {
		chain, tip := uint64(t.ChainID), t.Minimum.ToInt()
		if tip.IsUint64() && tip.Uint64() == agreed[chain] {
			w.wrong.Delete(sequence.ChainID(chain))
			continue
		}
		w.wrong.Store(sequence.ChainID(chain), fmt.Sprintf("the minimum tip of chain %d is %d wei here, and %d for encrypted bundles: change the client's, "+
			"or run op-shared-sequencer operators propose params %s%[1]d=%[2]d", chain, tip, agreed[chain], protocol.MinTip))
	}
}
