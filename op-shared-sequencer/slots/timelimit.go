package slots

import (
	"time"

	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/timelimit"
)

// noteTimeLimits tells the chains how much gas their delivered blocks have had time for.
func (sl *Slot) noteTimeLimits() {
	planner, interval := sl.env.voted().planner, sl.interval()
	late := sl.clock.Since(time.Unix(int64(sl.Time), 0)) > interval/2
	for _, b := range sl.blocks {
		if !b.delivered.Load() {
			continue
		}
		payload := b.envelope.ExecutionPayload
		room := planner.Room(sl.costs.Chains[b.ID], interval)
		noted := timelimit.Block{Used: uint64(payload.GasUsed), Limit: uint64(payload.GasLimit), Room: room, Late: late}
		if _, elasticity, _ := eip1559.DecodeJovianExtraData(payload.ExtraData); elasticity > 0 { // it reads Holocene's too
			noted.Target = noted.Limit / elasticity
		}
		b.Blocks.Add(noted)
	}
}
