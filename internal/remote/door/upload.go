package door

import (
	"context"
	"io"
	"runtime"

	"golang.org/x/time/rate"
)

// A request has no seat while it arrives, as its sender may be slow. But hundreds of quick senders would keep as many goroutines
// runnable, and each call of a slot would wait behind them all. So large requests share a rate, and the rest waits in the kernel.

const (
	// uploadRate is in bytes a second, for each core. Parsing them would take a third of it.
	uploadRate = 16 << 20
	// uploadStep is how much a request is read at a time. Its first step is free.
	uploadStep = 16 << 10
)

func newUploads() *rate.Limiter {
	return rate.NewLimiter(rate.Limit(uploadRate*runtime.GOMAXPROCS(0)), roomSize)
}

// copyUpTo has a small buffer, since every connection may be waiting in it.
func (d *Door) copyUpTo(ctx context.Context, to io.Writer, from io.Reader, most int64) (copied int64, _ error) {
	buffer := make([]byte, min(most+1, 2<<10))
	for {
		step := min(most-copied, uploadStep)
		got, err := io.CopyBuffer(to, io.LimitReader(from, step), buffer)
		copied += got
		if err != nil || got < step || copied == most {
			return copied, err
		}
		now := d.cfg.Clock.Now()
		if wait := d.uploads.ReserveN(now, uploadStep).DelayFrom(now); wait > 0 {
			if err := d.cfg.Clock.SleepCtx(ctx, wait); err != nil {
				return copied, err
			}
		}
	}
}
