package bench

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// lightRate is how many transactions a second a chain with light traffic gets.
const lightRate = 10

// light measures blocks with a few transfers.
func (c *Config) light(ctx context.Context, s *system, senders []*sender) (figures, error) {
	w, latency, err := s.lightly(ctx, senders[:1], c.pick(6, 40))
	if err != nil {
		return nil, err
	}
	got := figures{LightCPU: w.cpuPer(w.blocks), LightP50: latency.P50, LightP99: latency.P99, LightMemory: w.used.Memory}
	if seal, ok := w.stages[string(slots.StageSeal)]; ok {
		got[LightSeal] = seal
	}
	return got, nil
}

// empty measures blocks without transactions.
func (c *Config) empty(ctx context.Context, s *system, _ []*sender) (figures, error) {
	w, err := s.during(ctx, "empty", c.pick(6, 20))
	if err != nil {
		return nil, err
	}
	return figures{EmptyCPU: w.cpuPer(w.blocks)}, nil
}

// lightly sends light traffic to the first two chains. Latency is from sending a transfer until its block is the head.
func (s *system) lightly(ctx context.Context, senders []*sender, seconds int) (_ *window, latency report.Spread, _ error) {
	txs, err := signLoad(senders, s.chains[:Chains], lightRate*(warmUp+seconds), transfers)
	if err != nil {
		return nil, latency, err
	}
	var sent map[common.Hash]time.Time
	w, err := s.underAll(ctx, "light", seconds, func() (err error) {
		sent, err = s.trickle(ctx, txs)
		return err
	})
	if err != nil {
		return nil, latency, err
	}
	if err := s.flush(ctx, senders, txs); err != nil {
		return nil, latency, err
	}
	var took []time.Duration
	for tx, at := range sent {
		seen, err := s.heads.await(ctx, tx)
		if err != nil {
			return nil, latency, err
		}
		took = append(took, seen.Sub(at))
	}
	return w, report.SpreadOf(took), nil
}

// trickle sends transactions one by one at the light rate, and returns when each was sent.
func (s *system) trickle(ctx context.Context, txs load) (map[common.Hash]time.Time, error) {
	const every = time.Second / lightRate
	sent := map[common.Hash]time.Time{}
	var mu sync.Mutex
	var flows []generator.Flow
	for chain, list := range txs {
		flows = append(flows, generator.Flow{Open: true, Count: len(list), Every: every, Send: func(ctx context.Context, i int) error {
			_, part := math.Modf(float64(i) * math.Phi) // spreads them evenly over all moments of a slot
			generator.Sleep(ctx, time.Duration(part*float64(every)))
			mu.Lock()
			sent[list[i].Hash()] = time.Now()
			mu.Unlock()
			return send(ctx, s.clients[chain], list[i:i+1])
		}})
	}
	return sent, generator.Run(ctx, flows...)
}
