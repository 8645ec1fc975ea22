package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// DefaultPoll is the time between two requests of WaitBundle.
const DefaultPoll = 100 * time.Millisecond

// maxPoll is the longest time between two requests, after the server has refused some as too many.
const maxPoll = 5 * time.Second

// latestPatience is how long WaitBundle waits for the blocks of an executed bundle. This operator's engine
// of a chain may be down while the others go on.
const latestPatience = 5 * time.Second

// WaitBundle waits until the bundle is not pending any more. It may be executed or safe, or failed,
// expired or undone, which is not an error here. After WaitBundle has returned an executed bundle, its
// chains' op-geths have its blocks as latest. If they do not have them 5 s after the next slot has begun,
// or when the context ends, BundleStatus.Latest is false.
func (c *Client) WaitBundle(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	var executed *BundleStatus
	var complete time.Time // when the bundle's slot was last known to be under construction
	s, err := c.wait(ctx, hash, func(s *BundleStatus) bool {
		if s.State != Executed || s.Latest == nil || *s.Latest {
			executed = nil
			return s.State != Pending
		}
		if executed == nil || c.underConstruction(ctx, s.Slot) {
			complete = time.Now()
		}
		executed = s
		return time.Since(complete) >= latestPatience
	})
	if executed != nil && (ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)) {
		return executed, nil //nolint:nilerr // the bundle is executed, which is all that can be said in time
	}
	return s, err
}

// underConstruction says whether a slot can still get subblocks. The operator decides that by its own clock.
func (c *Client) underConstruction(ctx context.Context, slot *hexutil.Uint64) bool {
	s, err := c.Status(ctx)
	return err == nil && slot != nil && s.Slot <= *slot
}

// WaitBundleFinal waits until the bundle has a final state: safe, failed, expired, undone, cancelled or
// replaced.
func (c *Client) WaitBundleFinal(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	return c.wait(ctx, hash, func(s *BundleStatus) bool { return s.State.Final() })
}

func (c *Client) wait(ctx context.Context, hash common.Hash, done func(*BundleStatus) bool) (*BundleStatus, error) {
	var last *BundleStatus
	state, delay, dropped := Pending, c.poll, false
	for {
		s, err := c.BundleStatus(ctx, hash)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			// The connection has the context's deadline, too, and may reach it first.
			err = fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
		}
		// Servers close connections that are idle, also just when a request is under way.
		if dropped = !dropped && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)); dropped {
			continue
		}
		switch {
		case ErrorCode(err) == CodeRate:
			delay = min(2*delay, maxPoll)
		case err != nil:
			return nil, fmt.Errorf("waiting for bundle %s: %w", hash, err)
		case done(s):
			return s, nil
		default:
			last, state, delay = s, s.State, c.poll
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return last, fmt.Errorf("waiting for bundle %s, which is %s: %w", hash, state, ctx.Err())
		}
	}
}
