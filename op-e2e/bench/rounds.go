package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// How long the parts may take. All are several times what they take when nothing is wrong.
const (
	startTime = 2 * time.Minute
	roundTime = 4 * time.Minute
)

// Chains is how many rollups a system has. Stock sequences each alone.
const Chains = 2

// accounts is how many senders there are: a block of many senders is what chains have.
const accounts = 100

// measurement measures a system whose senders have money. It has no figures if it does not apply.
type measurement func(ctx context.Context, s *system, senders []*sender) (figures, error)

// onClient compares op-nodes on the same unpatched client.
func (c *Config) onClient(ctx context.Context, r *Report) {
	client := c.unpatched()
	c.inTurn(ctx, r, 2, append(c.sharedOn(client), c.stockOn(client)), c.messages, c.empty, c.light, c.saturate, c.bundles)
}

// onGeth compares systems that each have their own op-geth.
func (c *Config) onGeth(ctx context.Context, r *Report) {
	c.inTurn(ctx, r, 1, append(c.sharedOn(devnet.Process), c.stockOn(devnet.Stock)), c.messages, c.light, c.saturate, c.bundles)
}

func (c *Config) lightAlone(ctx context.Context, r *Report) {
	c.inTurn(ctx, r, 2, append(c.sharedOn(devnet.Process), c.stockOn(devnet.Stock)), c.light)
}

func (c *Config) bundlesAlone(ctx context.Context, r *Report) {
	c.inTurn(ctx, r, 2, c.sharedOn(devnet.Process), c.bundles)
}

// inTurn reverses the order of the systems after each round, so that a machine that slows down favours none.
func (c *Config) inTurn(ctx context.Context, r *Report, rounds int, systems []programs, all ...measurement) {
	for round := range cmp.Or(c.Rounds, c.pick(1, rounds)) {
		for _, p := range systems {
			c.attempt(ctx, r, fmt.Sprintf("%s, round %d", p.name(), round+1), roundTime, func(ctx context.Context) error {
				return c.deploy(ctx, p, "", func(s *system) error { return c.measure(ctx, r, s, all) })
			})
		}
		slices.Reverse(systems)
	}
}

func (c *Config) measure(ctx context.Context, r *Report, s *system, all []measurement) error {
	senders, err := fund(ctx, s, accounts)
	if err != nil {
		return err
	}
	var failed []error
	for _, m := range all {
		got, err := m(ctx, s, senders)
		failed = append(failed, err)
		if got != nil {
			r.add(s.name, got)
			fmt.Fprintf(c.Out, "  %s\n", strings.TrimPrefix(fmt.Sprint(got), "map"))
		}
	}
	return errors.Join(failed...)
}
