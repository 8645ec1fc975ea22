package latency

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Comparison is the latency of bundles in sets that make certificates, and in sets at protocol version 1, which make none.
type Comparison struct {
	Without Spread  `json:"without"`
	With    Spread  `json:"with"`
	Ratio   float64 `json:"ratio"` // of the medians
}

// Print writes the comparison for people.
func (c *Comparison) Print(w io.Writer) error {
	_, err := fmt.Fprintf(w, "without certificates  %4d bundles   p50 %6.1f ms   p99 %6.1f ms\n"+
		"with certificates     %4d bundles   p50 %6.1f ms   p99 %6.1f ms   p50 is %.2f times that without\n",
		c.Without.Samples, c.Without.P50, c.Without.P99, c.With.Samples, c.With.P50, c.With.P99, c.Ratio)
	return err
}

// CompareCertificates measures four new devnets, in an order in which a machine that gets slower favours neither kind. It
// sends no intents, which version 1 lacks.
func CompareCertificates(ctx context.Context, cfg Config) (*Comparison, error) {
	if cfg.Devnet.Operators < 2 {
		return nil, errors.New("an operator that is alone makes no certificates: expected 2 or more")
	}
	cfg.Devnet.Dir, cfg.Devnet.RemoveDir = "", false // a directory keeps its protocol version
	cfg.Senders *= 2                                 // where in a subblock a bundle arrives decides most of its latency, so a median takes many
	bundles := map[uint64][]time.Duration{}
	for _, version := range []uint64{protocol.V1, protocol.Highest(), protocol.Highest(), protocol.V1} {
		cfg.Devnet.Protocol = version
		m := &measurement{cfg: cfg, noIntents: true}
		rep, err := m.report(ctx)
		if err == nil && rep.Failed > 0 {
			err = fmt.Errorf("%d bundles were not executed", rep.Failed)
		}
		if err != nil {
			return nil, fmt.Errorf("protocol version %d: %w", version, err)
		}
		bundles[version] = append(bundles[version], m.bundles...)
	}
	c := &Comparison{Without: spread(bundles[protocol.V1]), With: spread(bundles[protocol.Highest()])}
	c.Ratio = c.With.P50 / c.Without.P50
	return c, nil
}
