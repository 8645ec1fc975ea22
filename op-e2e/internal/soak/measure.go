package soak

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
)

// Usage is what a process holds. op-reth has only descriptors.
type Usage struct {
	Heap        int `json:"heap"` // live bytes
	Goroutines  int `json:"goroutines"`
	Descriptors int `json:"descriptors"`
}

func (u Usage) plus(times int, v Usage) Usage {
	return Usage{u.Heap + times*v.Heap, u.Goroutines + times*v.Goroutines, u.Descriptors + times*v.Descriptors}
}

type process struct {
	name       string
	pid        func() int
	profiler   int  // port; 0 if it is no Go program
	hasFilters bool // those of visitors
}

// pair is the same process at both operators.
type pair struct {
	process
	visited, control Usage
}

type measurement struct {
	visitors, blocks int
	filters          int // abandoned, and not expired yet
	pairs            []pair
}

// measure also leaves the profiles beside the logs, under a label.
func (s *set) measure(ctx context.Context, label string) (_ *measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	m := &measurement{visitors: s.visitors, filters: s.tally.liveFilters()}
	m.blocks, err = s.blocks(ctx)
	if err != nil {
		return nil, err
	}
	for i, p := range s.operators[0].processes {
		var usages [2]Usage
		for k, o := range s.operators {
			usages[k], err = o.processes[i].usage(ctx, filepath.Join(s.logs, fmt.Sprintf("%s-of-%d-%s", p.name, k, label)))
			if err != nil {
				return nil, fmt.Errorf("measuring %s of operator %d: %w", p.name, k, err)
			}
		}
		m.pairs = append(m.pairs, pair{p, usages[0], usages[1]})
	}
	for _, e := range s.cluster.Exits() { // a restart would hide a leak
		if e.At.After(s.tally.began()) {
			return nil, fmt.Errorf("%s has ended by itself: %s", e.Process, e.Panic)
		}
	}
	return m, nil
}

func (p process) usage(ctx context.Context, file string) (u Usage, err error) {
	u.Descriptors, err = footprint.Descriptors(p.pid())
	if err != nil || p.profiler == 0 {
		return u, err
	}
	profiler := footprint.Profiler(p.profiler)
	u.Heap, err = profiler.Heap(ctx, file+".pprof")
	if err != nil {
		return u, err
	}
	u.Goroutines, err = profiler.Goroutines(ctx, file+".goroutines")
	return u, err
}
