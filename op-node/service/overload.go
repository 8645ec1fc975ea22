package service

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// sheddingFor is how long after a refusal a lane still counts as overloaded.
const sheddingFor = 10 * time.Second

// shedding connects the gate to the sequencer, and tells the operator of its refusals.
type shedding struct {
	*env
	overload.Observer // the metrics
	gate              *overload.Gate

	mu      sync.Mutex
	refused map[string]time.Time // lately, by lane
}

func newShedding(e *env) *shedding {
	s := &shedding{env: e, Observer: e.metrics.Gate(), refused: map[string]time.Time{}}
	var lanes []string
	for _, id := range e.cfg.Chains {
		lanes = append(lanes, id.String())
	}
	s.gate = overload.New(e.clock, runtime.GOMAXPROCS(0), lanes, s)
	return s
}

// Refused implements overload.Observer.
func (s *shedding) Refused(lane string, of overload.Class) {
	s.Observer.Refused(lane, of)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused[lane] = s.clock.Now()
}

// follow has the gate's budgets follow the slots.
func (s *shedding) follow(ctx context.Context, status func() []chains.Status, engines map[sequence.ChainID]engine.Engine) {
	byName := map[string]engine.Engine{}
	for id, e := range engines {
		byName[id.String()] = e
	}
	s.gate.Run(ctx, overload.Sequencer{
		Chains: func() []overload.Chain { return pressureOf(status(), s.clock.Now()) },
		Probe: func(ctx context.Context, chain string) error {
			_, err := byName[chain].BlockByHash(ctx, common.Hash{31: 1}) // no cache has it, and no disk is read for long
			if errors.Is(err, engine.ErrNotFound) {
				return nil
			}
			return err
		},
	})
}

func pressureOf(all []chains.Status, now time.Time) (out []overload.Chain) {
	for _, c := range all {
		due := time.Unix(int64(c.Head.Time+c.BlockTime), 0)
		out = append(out, overload.Chain{
			Name: c.Chain.String(), Working: c.Working, Apart: c.LeftOut || !c.Member,
			Late: now.Sub(due) > limits.OverdueAfter && wantsTime(c.Reason.Cause),
		})
	}
	return out
}

// wantsTime is false for a chain that would be no sooner with more of the processor.
func wantsTime(why chains.Cause) bool {
	switch why {
	case chains.NoDriver, chains.SwitchedOff, chains.NotMember, chains.Starting, chains.NoHead, chains.SafeLag, chains.Contradicted, chains.Unfit:
		return false
	}
	return true
}

// report keeps a trouble for each lane that has lately refused a request.
func (s *shedding) report(ctx context.Context) {
	for s.clock.SleepCtx(ctx, time.Second) == nil {
		for lane, sheds := range s.lanes() {
			text := ""
			if sheds {
				text = fmt.Sprintf("this node refuses some requests to %s, so that blocks stay on time: add cores, or send readers to replicas", laneText(lane))
			}
			switch changed := s.troubles.Report(trouble.Overload, lane, text); {
			case changed && sheds:
				s.log.Warn("Requests are refused, so that blocks stay on time", "lane", lane)
			case changed:
				s.log.Info("Requests are no longer refused", "lane", lane)
			}
		}
	}
}

// lanes says which lanes shed, and names each once more when it has ended.
func (s *shedding) lanes() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	sheds := map[string]bool{}
	for lane, at := range s.refused {
		sheds[lane] = s.clock.Since(at) < sheddingFor
		if !sheds[lane] {
			delete(s.refused, lane)
		}
	}
	return sheds
}

func laneText(lane string) string {
	if lane == overload.Common {
		return "its sharedseq RPC"
	}
	return "chain " + lane
}
