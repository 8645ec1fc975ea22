package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// How long the parts may take. All are several times what they take when nothing is wrong.
const (
	startTime = 2 * time.Minute
	roundTime = 4 * time.Minute
)

// headlineRounds are run of what the README shows. Two rounds can differ by half.
const headlineRounds = 3

// Chains is how many rollups a system has. Stock sequences each alone.
const Chains = 2

// accounts is how many senders there are: a block of many senders is what chains have.
const accounts = 100

// measurement measures a system whose senders have money. It has no figures if it does not apply.
type measurement func(ctx context.Context, s *system, senders []*sender) (figures, error)

// onClient compares op-nodes on the same unpatched client.
func (c *Config) onClient(ctx context.Context, r *Report) {
	client := c.unpatched()
	systems := append(c.sharedOn(client), c.stockOn(client))
	c.sideBySide(ctx, r, headlineRounds, systems, c.messages, c.empty, c.light)
	c.inTurn(ctx, r, 1, systems, c.saturate, c.bundles)
}

// onGeth compares systems that each have their own op-geth.
func (c *Config) onGeth(ctx context.Context, r *Report) {
	systems := append(c.sharedOn(devnet.Process), c.stockOn(devnet.Stock))
	c.sideBySide(ctx, r, headlineRounds, systems, c.messages, c.light)
	c.inTurn(ctx, r, 1, systems, c.saturate, c.bundles)
}

func (c *Config) lightAlone(ctx context.Context, r *Report) {
	c.sideBySide(ctx, r, 2, append(c.sharedOn(devnet.Process), c.stockOn(devnet.Stock)), c.light)
}

func (c *Config) bundlesAlone(ctx context.Context, r *Report) {
	c.inTurn(ctx, r, 2, c.sharedOn(devnet.Process), c.bundles)
}

// sideBySide is for loads that leave the machine mostly idle. Its speed varies by more than the systems differ, so they
// are measured in the same seconds.
func (c *Config) sideBySide(ctx context.Context, r *Report, rounds int, systems []programs, all ...measurement) {
	c.inGroups(ctx, r, rounds, systems, len(systems), all)
}

// inTurn is for loads that take the whole machine.
func (c *Config) inTurn(ctx context.Context, r *Report, rounds int, systems []programs, all ...measurement) {
	c.inGroups(ctx, r, rounds, systems, 1, all)
}

// inGroups reverses the order of the systems after each round, so that a machine that slows down favours none.
func (c *Config) inGroups(ctx context.Context, r *Report, rounds int, systems []programs, size int, all []measurement) {
	systems = slices.Clone(systems)
	for round := range cmp.Or(c.Rounds, c.pick(1, rounds)) {
		for group := range slices.Chunk(systems, size) {
			var names []string
			for _, p := range group {
				names = append(names, p.name())
			}
			what := fmt.Sprintf("%s, round %d", strings.Join(names, " beside "), round+1)
			c.attempt(ctx, r, what, time.Duration(size)*roundTime, func(ctx context.Context) error {
				return c.deployAll(ctx, group, func(running []funded) error { return c.measure(ctx, r, running, all) })
			})
		}
		slices.Reverse(systems)
	}
}

// funded is a system with its senders.
type funded struct {
	*system
	senders []*sender
}

// deployAll starts systems one after another, and runs f on all of them.
func (c *Config) deployAll(ctx context.Context, group []programs, f func([]funded) error) error {
	if len(group) == 0 {
		return f(nil)
	}
	return c.deploy(ctx, group[0], "", func(s *system) error {
		senders, err := fund(ctx, s, accounts)
		if err != nil {
			return err
		}
		return c.deployAll(ctx, group[1:], func(rest []funded) error { return f(slices.Insert(rest, 0, funded{s, senders})) })
	})
}

// measure takes each measurement of all systems at once.
func (c *Config) measure(ctx context.Context, r *Report, running []funded, all []measurement) error {
	var failed []error
	for _, m := range all {
		got, errs := make([]figures, len(running)), make([]error, len(running))
		var group sync.WaitGroup
		for i, s := range running {
			group.Go(func() { got[i], errs[i] = m(ctx, s.system, s.senders) })
		}
		group.Wait()
		for i, s := range running {
			if errs[i] != nil {
				failed = append(failed, fmt.Errorf("%s: %w", s.name, errs[i]))
			}
			if got[i] != nil {
				r.add(s.name, got[i])
				fmt.Fprintf(c.Out, "  %s: %s\n", s.name, strings.TrimPrefix(fmt.Sprint(got[i]), "map"))
			}
		}
	}
	return errors.Join(failed...)
}
