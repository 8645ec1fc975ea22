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

// upload reads one request, which may come in many frames.
type upload struct {
	*Door
	unpaced int64 // bytes since its last turn
}

// copyUpTo has a small buffer, since every connection may be waiting in it.
func (u *upload) copyUpTo(ctx context.Context, to io.Writer, from io.Reader, most int64) (copied int64, _ error) {
	buffer := make([]byte, min(most+1, 2<<10))
	for {
		if err := u.pace(ctx); err != nil {
			return copied, err
		}
		step := min(most-copied, uploadStep)
		got, err := io.CopyBuffer(to, io.LimitReader(from, step), buffer)
		copied += got
		u.unpaced += got
		if err != nil || got < step || copied == most {
			return copied, err
		}
	}
}

// pace waits for the request's turn, if it has read a step since its last one.
func (u *upload) pace(ctx context.Context) error {
	if u.unpaced < uploadStep {
		return nil
	}
	now := u.cfg.Clock.Now()
	wait := u.uploads.ReserveN(now, int(u.unpaced)).DelayFrom(now)
	u.unpaced = 0
	if wait == 0 {
		return nil
	}
	return u.cfg.Clock.SleepCtx(ctx, wait)
}
