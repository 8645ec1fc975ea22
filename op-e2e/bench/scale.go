package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
)

// scale measures sets of more and more chains, of which two have light traffic.
func (c *Config) scale(ctx context.Context, r *Report) {
	for _, n := range []int{Chains, c.pick(4, 29)} {
		c.attempt(ctx, r, fmt.Sprintf("%d chains", n), roundTime, func(ctx context.Context) error {
			s, err := c.startEmbedded(ctx, chainIDs(n))
			if err != nil {
				return err
			}
			return errors.Join(c.scaleRun(ctx, s, r), s.close(context.WithoutCancel(ctx)))
		})
	}
}

func (c *Config) scaleRun(ctx context.Context, s *system, r *Report) error {
	senders, err := fund(ctx, s, 1)
	if err != nil {
		return err
	}
	n, seconds := len(s.chains), c.pick(4, 10)
	w, _, err := s.lightly(ctx, senders, seconds)
	if err != nil {
		return err
	}
	out := Scale{
		Chains: n, Busy: Chains, Rate: lightRate, Seconds: seconds, Slots: int(w.blocks) / n, Missed: w.missed, Late: report.SpreadOf(w.late).P99,
		CPU: sig(w.cpuPer(w.blocks) * float64(n)), CPUPerChain: sig(w.cpuPer(w.blocks)), Memory: sig(w.used.Memory), Stages: w.stages,
	}
	r.Scale = append(r.Scale, out)
	fmt.Fprintf(c.Out, "  %+v\n", out)
	return nil
}

// stageSums are the sums of the histogram of stages, in seconds, and how many slots they are of.
type stageSums struct {
	seconds map[string]float64
	slots   float64
}

// stages reads what the stages of all slots took so far from op-node's metrics. Without a URL there are no stages.
func stages(ctx context.Context, url string) (*stageSums, error) {
	if url == "" {
		return new(stageSums), nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	defer res.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(res.Body)
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	const name = metrics.Namespace + "_slot_stage_seconds"
	f := families[name]
	if f == nil {
		return nil, fmt.Errorf("metrics: %s has no %s", url, name)
	}
	out := &stageSums{seconds: map[string]float64{}}
	for _, m := range f.Metric {
		stage := label(m, "stage")
		out.seconds[stage] = m.Histogram.GetSampleSum()
		out.slots = max(out.slots, float64(m.Histogram.GetSampleCount()))
	}
	return out, nil
}

func label(m *dto.Metric, name string) string {
	for _, l := range m.Label {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}
