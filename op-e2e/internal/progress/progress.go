// Package progress keeps a long start from being silent.
package progress

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// Show prints the latest step every ten seconds, until stop is called. A quick start prints nothing.
func Show(w io.Writer) (step func(string), stop func()) {
	var latest atomic.Value
	latest.Store("preparing the genesis")
	began, tick, done := time.Now(), time.NewTicker(10*time.Second), make(chan struct{})
	var printer sync.WaitGroup
	printer.Go(func() {
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				fmt.Fprintf(w, "%s (%v)\n", latest.Load(), time.Since(began).Round(time.Second))
			case <-done:
				return
			}
		}
	})
	return func(text string) { latest.Store(text) }, func() { close(done); printer.Wait() }
}
