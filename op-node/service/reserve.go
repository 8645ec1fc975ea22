package service

import (
	"context"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const reserveSize = 64 << 20

// keepReserve lets a solo operator go on for a while with a full disk. Upstream's sequencer does, in the room that its
// client's database has allocated ahead.
func (r *records) keepReserve(ctx context.Context) {
	for {
		text := ""
		if whole, err := durable.KeepReserve(r.cfg.DataDir, reserveSize); err != nil {
			_ = r.troubles.Written(durable.ReserveFile, err)
		} else {
			if !whole {
				text = "it is full, and blocks stop when the reserve is used up"
			}
			r.troubles.Report(trouble.Disk, durable.ReserveFile, text)
		}
		if r.clock.SleepCtx(ctx, 2*time.Second) != nil {
			return
		}
	}
}
