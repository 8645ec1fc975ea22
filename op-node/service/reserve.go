package service

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const reserveSize = 64 << 20

// keepReserve lets a solo operator go on for a while with a full disk. Upstream's sequencer does, in the room that its
// client's database has allocated ahead.
func (sh *shared) keepReserve() {
	for {
		text := ""
		if whole, err := durable.KeepReserve(sh.cfg.DataDir, reserveSize); err != nil {
			_ = sh.troubles.Written(durable.ReserveFile, err)
		} else {
			if !whole {
				text = "it is full, and blocks stop when the reserve is used up"
			}
			sh.troubles.Report(trouble.Disk, durable.ReserveFile, text)
		}
		if sh.clock.SleepCtx(sh.running, 2*time.Second) != nil {
			return
		}
	}
}
