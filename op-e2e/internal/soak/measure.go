package soak

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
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

var (
	heapLine       = regexp.MustCompile(`(?m)^# HeapAlloc = (\d+)`)
	goroutinesLine = regexp.MustCompile(`^goroutine profile: total (\d+)`)
)

func (p process) usage(ctx context.Context, file string) (u Usage, _ error) {
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.pid()))
	u.Descriptors = len(open)
	if err != nil || p.profiler == 0 {
		return u, err
	}
	// It takes a second collection to empty the pools of buffers.
	if _, err := p.profile(ctx, "heap?gc=1", file+".pprof"); err != nil {
		return u, err
	}
	u.Heap, err = p.figure(ctx, "heap?gc=1&debug=1", os.DevNull, heapLine)
	if err != nil {
		return u, err
	}
	u.Goroutines, err = p.figure(ctx, "goroutine?debug=1", file+".goroutines", goroutinesLine)
	return u, err
}

func (p process) figure(ctx context.Context, query, file string, line *regexp.Regexp) (int, error) {
	text, err := p.profile(ctx, query, file)
	if err != nil {
		return 0, err
	}
	found := line.FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("the profile %s has no line like %s", query, line)
	}
	return strconv.Atoi(string(found[1]))
}

func (p process) profile(ctx context.Context, query, file string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/debug/pprof/%s", p.profiler, query), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	return data, os.WriteFile(file, data, 0o644)
}
