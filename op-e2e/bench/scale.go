package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// scale measures whole devnets of many chains with light traffic, derivation included.
func (c *Config) scale(ctx context.Context, r *Report) {
	for _, n := range []int{c.pick(2, 12), c.mostChains()} {
		for _, p := range c.sharedOn(devnet.Process) {
			c.manyChains(ctx, r, p, n, "--chains")
		}
	}
}

// dependencySets compares chains in one dependency set with as many that each have their own.
func (c *Config) dependencySets(ctx context.Context, r *Report) {
	ours := c.sharedOn(devnet.Process)[0]
	c.manyChains(ctx, r, ours, c.mostChains(), "--chains")
	ours.sequencer = "each in its own dependency set"
	c.manyChains(ctx, r, ours, c.mostChains(), "--dependency-sets")
}

func (c *Config) mostChains() int { return c.pick(4, 29) }

func (c *Config) manyChains(ctx context.Context, r *Report, p programs, n int, flag string) {
	c.attempt(ctx, r, fmt.Sprintf("%s, %d chains", p.sequencer, n), 3*roundTime, func(ctx context.Context) error {
		return c.devnetOf(ctx, p, flag, chainIDs(n), func(s *system) error { return c.scaleRun(ctx, s, r) })
	})
}

// devnetOf runs f on what `devnet up` starts with the chains in a flag. That program is beside op-node.
func (c *Config) devnetOf(ctx context.Context, p programs, flag string, chains []uint64, f func(*system) error) error {
	dir := filepath.Join(c.large.root, "devnet")
	defer os.RemoveAll(dir)
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	child, err := devnet.StartChild("devnet", filepath.Join(filepath.Dir(p.node), "devnet"), []string{
		"up", "--free-ports", "--datadir=" + dir, flag + "=" + protocol.ChainList(chains), fmt.Sprint("--load=", lightRate),
	}, func(line string) {
		if strings.HasPrefix(line, "devnet: ") {
			fail(errors.New(line))
		}
	})
	if err != nil {
		return err
	}
	defer child.Kill()
	var at *devnet.Endpoints
	if err := devnet.WaitFor(ctx, "the devnet to start", func(context.Context) (bool, error) {
		at, err = devnet.ReadEndpoints(dir)
		return err == nil, nil
	}); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	s, urls := &system{name: p.sequencer, chains: chains, pids: func() []int { return []int{child.PID()} }}, map[uint64]string{}
	for chain, e := range at.Chains {
		urls[chain] = e.RPC
	}
	defer s.hangUp()
	if err := s.connect(ctx, urls); err != nil {
		return err
	}
	return f(s)
}

// safeAge is that of the oldest safe head, in seconds.
func (s *system) safeAge(ctx context.Context) (age float64, _ error) {
	for chain, c := range s.eth {
		h, err := c.HeaderByNumber(ctx, big.NewInt(int64(rpc.SafeBlockNumber)))
		if err != nil {
			return 0, fmt.Errorf("safe head of chain %d: %w", chain, err)
		}
		age = max(age, math.Round(behind(h).Seconds()))
	}
	return age, nil
}

func (c *Config) scaleRun(ctx context.Context, s *system, r *Report) error {
	n, seconds := len(s.chains), c.pick(4, 30)
	generator.Sleep(ctx, time.Duration(seconds)*time.Second/2) // until the blocks of its start are derived
	before, err1 := s.safeAge(ctx)
	var after float64
	var aging errgroup.Group // beside the window, which ends with reading all its blocks
	aging.Go(func() (err error) {
		generator.Sleep(ctx, time.Duration(seconds)*time.Second)
		after, err = s.safeAge(ctx)
		return err
	})
	w, err2 := s.during(ctx, "", seconds)
	if err := errors.Join(err1, err2, aging.Wait()); err != nil {
		return err
	}
	out := Scale{
		Sequencer: s.name, SafeAge: [2]float64{before, after},
		Chains: n, Busy: n, Rate: int(math.Round(w.rate / float64(n))), Seconds: seconds, Slots: int(w.blocks) / n, Missed: w.missed, Late: report.SpreadOf(w.late).P99,
		CPU: sig(w.cpuPer(w.blocks) * float64(n)), CPUPerChain: sig(w.cpuPer(w.blocks)), Memory: sig(w.used.Memory),
	}
	r.Scale = append(r.Scale, out)
	fmt.Fprintf(c.Out, "  %+v\n", out)
	return nil
}

// stageSums are the sums of the histogram of stages, in seconds, and how many slots they are of.
type stageSums struct {
	seconds    map[string]float64
	slots      float64
	lostRounds float64
}

// stages reads what the stages of all slots took so far from op-node's metrics. Without a URL there are no stages.
func stages(ctx context.Context, url string) (*stageSums, error) {
	if url == "" {
		return new(stageSums), nil
	}
	text, err := get(ctx, url+"/metrics")
	if err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	const name = metrics.Namespace + "_slot_stage_seconds"
	f := families[name]
	if f == nil {
		return nil, fmt.Errorf("metrics: %s has no %s", url, name)
	}
	out := &stageSums{seconds: map[string]float64{}}
	for _, m := range families[metrics.Namespace+"_rotation_rounds"].GetMetric() { // a set has it
		out.lostRounds += m.Histogram.GetSampleSum()
	}
	for _, m := range f.Metric {
		for _, l := range m.Label {
			if l.GetName() == "stage" {
				out.seconds[l.GetValue()] = m.Histogram.GetSampleSum()
			}
		}
		out.slots = max(out.slots, float64(m.Histogram.GetSampleCount()))
	}
	return out, nil
}
