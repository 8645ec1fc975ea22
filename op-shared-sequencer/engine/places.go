package engine

import (
	"context"
	"sync"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// passivePlaces is how many sessions users' simulations may have in one engine. op-geth keeps eight, and then ends the
// oldest, which is usually the slot's. Slots need three: their own, one that is being discarded, and a replay.
const passivePlaces = 5

// Open leaves no session behind if ctx ends first. A Passive one waits for a place.
func (c *Client) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (Session, error) {
	vacate, err := c.takePlace(ctx)
	if err != nil {
		return nil, c.wrap("open on "+parent.String(), err)
	}
	s, err := seeThrough(ctx, func(ctx context.Context) (*clientSession, error) {
		s, err := c.open(ctx, parent, attrs)
		if err != nil {
			vacate()
			return nil, err
		}
		s.vacate = vacate
		return s, nil
	}, func(ctx context.Context, s *clientSession) {
		_ = s.Discard(ctx) // otherwise it expires
	})
	if err != nil {
		return nil, c.wrap("open on "+parent.String(), err)
	}
	return s, nil
}

// sessionLife is when op-geth ends a session that nobody has discarded.
const sessionLife = 2 * time.Minute

// takePlace returns a function that gives the place back, and may be called again.
func (c *Client) takePlace(ctx context.Context) (vacate func(), _ error) {
	if ctx.Err() != nil || !IsPassive(ctx) {
		return func() {}, context.Cause(ctx)
	}
	select {
	case c.places <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	release := sync.OnceFunc(func() { <-c.places })
	expiry := time.AfterFunc(sessionLife, release)
	return func() {
		expiry.Stop()
		release()
	}, nil
}

// seeThrough makes a call that goes on if ctx ends, up to the timeout of all calls. An engine runs what it has received, whether
// or not anybody waits. undo gets a result that has come too late.
func seeThrough[T any](ctx context.Context, call func(context.Context) (T, error), undo func(context.Context, T)) (none T, _ error) {
	type outcome struct {
		result T
		err    error
	}
	done := make(chan outcome)
	go func() {
		detached := context.WithoutCancel(ctx)
		result, err := call(detached)
		select {
		case done <- outcome{result, err}:
		case <-ctx.Done():
			if err == nil && undo != nil {
				undo(detached, result)
			}
		}
	}()
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
