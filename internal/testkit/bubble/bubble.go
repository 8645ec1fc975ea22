// Package bubble runs tests on a fake clock, as testing/synctest does.
package bubble

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

var (
	mu      sync.Mutex
	running int // bubbles
	procs   int // GOMAXPROCS before them
)

// Test is synctest.Test, on one processor under the race detector. Go gives all timers of a bubble one context of the
// detector, and crashes if two threads fire them at once (go.dev/issue/78156). Races are found all the same.
func Test(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceDetector {
		count(1)
		defer count(-1)
	}
	synctest.Test(t, f)
}

func count(change int) {
	mu.Lock()
	defer mu.Unlock()
	if running == 0 {
		procs = runtime.GOMAXPROCS(1)
	}
	if running += change; running == 0 {
		runtime.GOMAXPROCS(procs)
	}
}
