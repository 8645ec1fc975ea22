// Package longtask lets work that may take long, such as reading a store at startup, log its progress and stop early.
package longtask

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

// logEvery is also the time before the first line, so quick work logs nothing.
const logEvery = 3 * time.Second

// Begin returns a function to call before each step, with how much of the total is done. It fails once ctx has ended.
func Begin(ctx context.Context, l log.Logger, message string) func(done, total int) error {
	logged := time.Now()
	return func(done, total int) error {
		if time.Since(logged) >= logEvery {
			logged = time.Now()
			l.Info(message, "done", done, "total", total)
		}
		return ctx.Err()
	}
}
