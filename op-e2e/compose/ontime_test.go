package compose

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimekeeper(t *testing.T) {
	const s, slot = time.Second, 2 * time.Second
	type d = time.Duration
	for name, c := range map[string]struct {
		age           func(since d) d // negative: no answer
		glance, await string          // what they say or fail with
		fails         bool
	}{
		"on time":     {age: func(d) d { return 0 }, glance: "on time", await: "on time"},
		"catching up": {age: func(t d) d { return max(time.Hour-t/2, 0) }, glance: "catching up: on time in about", await: "on time"},
		"busy for a while": {
			age:    func(t d) d { return max(min(20*s+t/2, 80*s-t), 0) },
			glance: "falling behind", await: "on time",
		},
		"restarting": {age: func(t d) d { return min(t-time.Minute, 0) }, glance: "refused", await: "on time"},
		"falling behind": {
			age:    func(t d) d { return 61*s + t/3 },
			glance: "falling behind, by 4s in the last 10s: advice", await: "heads are 1m32s old and falling behind, by 30s in the last 1m30s: advice", fails: true,
		},
		"staying behind": {age: func(d) d { return 3 * time.Minute }, glance: "not catching up: advice", await: "3m0s old and not catching up: advice", fails: true},
		"standing still": {age: func(t d) d { return time.Minute + t }, glance: "have not moved for 10s", await: "have not moved for 1m30s", fails: true},
		"gone":           {age: func(d) d { return -1 }, glance: "refused", await: "refused", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var said string
				start := time.Now()
				k := &timekeeper{
					slot: slot, advice: "advice", say: func(format string, args ...any) { said = fmt.Sprintf(format, args...) },
					oldest: func(context.Context) (time.Time, error) {
						age := c.age(time.Since(start))
						if age < 0 {
							return time.Time{}, errors.New("refused")
						}
						return time.Now().Add(-age).Truncate(slot), nil
					},
				}
				line, err := k.glance(t.Context())
				require.Contains(t, fmt.Sprint(line, err), c.glance)

				start = time.Now()
				age, err := k.await(t.Context())
				if c.fails {
					require.ErrorContains(t, err, c.await)
					return
				}
				require.NoError(t, err)
				require.Contains(t, said, c.await)
				require.LessOrEqual(t, age, onTimeSlots*slot)
			})
		})
	}
}
