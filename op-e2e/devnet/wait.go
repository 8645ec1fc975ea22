package devnet

import (
	"context"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

// pollInterval is how often a condition is checked. Conditions are local calls.
const pollInterval = 50 * time.Millisecond

// lookTime bounds one check.
const lookTime = 5 * time.Second

// WaitFor polls until the condition holds. An error of the condition does not end the wait: a
// part may be restarting. If ctx ends first, the last error is part of WaitFor's.
func WaitFor(ctx context.Context, what string, cond func(context.Context) (bool, error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var last error
	for {
		ok, err := once(ctx, cond)
		if ok && err == nil {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			if last != nil {
				return fmt.Errorf("waiting for %s: %w (last seen: %w)", what, context.Cause(ctx), last)
			}
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		case <-tick.C:
		}
	}
}

// once checks a condition with a bound: a service that is being restarted may never answer.
func once(ctx context.Context, cond func(context.Context) (bool, error)) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, pace.Of(lookTime))
	defer cancel()
	return cond(ctx)
}

// Within gives f some time.
func Within(ctx context.Context, limit time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return f(ctx)
}

// now is the present second. L1 and the chains live in real time.
func now() uint64 { return uint64(time.Now().Unix()) }
