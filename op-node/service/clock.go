package service

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/steadyclock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	clockFile = "clock"
	// maxBlockLead is how far a chain's head may be ahead of the clock, besides its block time.
	maxBlockLead = 2 * time.Second
)

// clockWatch keeps the clock's file, shows it L1's heads, and reports its troubles.
type clockWatch struct {
	*env
	file *steadyclock.File
}

// loadClock continues the time of the last run.
func loadClock(e *env) *clockWatch {
	w := &clockWatch{e, steadyclock.NewFile(e.clock, filepath.Join(e.cfg.DataDir, clockFile))}
	if err := w.file.Load(); err != nil {
		w.log.Warn("Starting with the wall clock's time", "err", err)
	}
	return w
}

func (w *clockWatch) run(ctx context.Context, l1 *l1Access, status func() []chains.Status) {
	for w.clock.SleepCtx(ctx, time.Second) == nil {
		if head := l1.rpc.Head(); head != nil {
			w.clock.SawL1(time.Unix(int64(head.Time), 0))
		}
		_ = w.troubles.Written(clockFile, w.file.Save())
		all := status()
		w.reportAhead(all)
		for what, text := range clockTroubles(w.clock.Now(), w.clock.Status(), all) {
			switch changed := w.troubles.Report(trouble.Clock, what, text); {
			case changed && text != "":
				w.log.Warn("Trouble with the clock", "reason", text)
			case changed:
				w.log.Info("Trouble with the clock is over", "what", what)
			}
		}
	}
}

// reportAhead names the chains whose owners have put them ahead of the clock.
func (w *clockWatch) reportAhead(all []chains.Status) {
	for _, c := range all {
		text := ""
		if c.Member && c.Ahead {
			text = fmt.Sprintf("chain %s is ahead of the clock, and gets no blocks until %s: its batcher key has posted blocks with future timestamps, "+
				"or its genesis is that late. The other chains go on. Tell its owner", c.Chain, unixText(c.Head.Time))
		}
		if w.troubles.Report(trouble.ChainAhead, c.Chain.String(), text) && text != "" {
			w.log.Warn("Chain is ahead of the clock", "reason", text)
		}
	}
}

// clockTroubles returns a text for each trouble, empty if it is absent.
func clockTroubles(now time.Time, s steadyclock.Status, all []chains.Status) map[string]string {
	texts := map[string]string{"step": "", "l1": "", "blocks": ""}
	if s.Step != 0 {
		direction := "ahead"
		if s.Step < 0 {
			direction = "back"
		}
		texts["step"] = fmt.Sprintf("this machine's clock has jumped %s by %s, which L1 does not confirm: the sequencer keeps its earlier time. Check NTP", direction, s.Step.Abs().Round(time.Second))
	}
	if s.BehindL1 {
		texts["l1"] = "the clock is behind the time of L1's newest block, so blocks are late: check NTP"
	}
	var newest uint64
	for _, c := range all {
		if c.Member && !c.Ahead && time.Unix(int64(c.Head.Time), 0).Sub(now) > time.Duration(c.BlockTime)*time.Second+maxBlockLead {
			newest = max(newest, c.Head.Time)
		}
	}
	if newest != 0 {
		texts["blocks"] = "the newest block is ahead of the clock: check NTP. If the clock is right, blocks resume at " + unixText(newest)
	}
	return texts
}
