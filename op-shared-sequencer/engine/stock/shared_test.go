package stock

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

const roundTrip = 10 * time.Millisecond

type questions struct {
	asked []string
	at    time.Time
}

// sharingClient serves a request in sequence. It fails at "bad", and hangs at "slow".
type sharingClient struct {
	shared[questions]
	requests atomic.Int64
}

func newSharingClient() *sharingClient {
	c := new(sharingClient)
	c.ask = func(ctx context.Context, q *questions) error {
		c.requests.Add(1)
		q.at = time.Now()
		time.Sleep(roundTrip)
		switch {
		case slices.Contains(q.asked, "slow"):
			<-ctx.Done()
			return ctx.Err()
		case slices.Contains(q.asked, "bad"):
			return errors.New("bad")
		}
		return nil
	}
	return c
}

func (c *sharingClient) user(ctx context.Context, question string) (*questions, error) {
	return c.do(ctx, func(q *questions) { q.asked = append(q.asked, question) })
}

func TestUsersShareRequests(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c, began := newSharingClient(), time.Now()
		_, err := c.user(t.Context(), "alone")
		require.NoError(t, err)
		require.Equal(t, roundTrip, time.Since(began))

		var users sync.WaitGroup
		for range 100 {
			users.Go(func() {
				came := time.Now()
				answered, err := c.user(t.Context(), "one of many")
				if assert.NoError(t, err) {
					assert.False(t, answered.at.Before(came), "the head was asked for before its user came")
				}
				assert.LessOrEqual(t, time.Since(came), 2*roundTrip)
			})
			time.Sleep(roundTrip / 10)
		}
		users.Wait()
		require.LessOrEqual(t, c.requests.Load(), int64(13))
	})
}

func TestOneUsersReadFailsNoOthers(t *testing.T) {
	for _, trouble := range []string{"bad", "slow", "leaves"} {
		bubble.Test(t, func(t *testing.T) {
			c := newSharingClient()
			var users sync.WaitGroup
			honest := func() {
				came := time.Now()
				_, err := c.user(t.Context(), "good")
				if assert.NoError(t, err, trouble) {
					assert.LessOrEqual(t, time.Since(came), shareTime+2*roundTrip, trouble)
				}
			}
			users.Go(honest) // the next two share a request behind it
			synctest.Wait()
			users.Go(honest)
			users.Go(func() {
				ctx, leave := context.WithCancel(t.Context())
				defer leave()
				if trouble == "leaves" {
					time.AfterFunc(roundTrip*3/2, leave)
				}
				_, err := c.user(ctx, trouble)
				assert.Error(t, err, trouble)
			})
			time.Sleep(2 * roundTrip)
			users.Go(honest)
			users.Wait()
		})
	}
}
