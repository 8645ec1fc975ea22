// Package progress keeps a long start from being silent.
package progress

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// Show prints the latest step every ten seconds, until stop is called. A quick start prints nothing.
func Show(w io.Writer) (step func(string), stop func()) {
	var latest atomic.Value
	latest.Store("preparing the genesis")
	began := time.Now()
	printer := generator.Start(context.Background(), nil, generator.Flow{Every: 10 * time.Second, Send: func(_ context.Context, i int) error {
		if i > 0 {
			fmt.Fprintf(w, "%s (%v)\n", latest.Load(), time.Since(began).Round(time.Second))
		}
		return nil
	}})
	return func(text string) { latest.Store(text) }, printer.Stop
}
