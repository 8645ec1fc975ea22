package bubble

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// With synctest.Test this crashes the race detector.
func TestTimersFireAtOnce(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Test(t, func(*testing.T) {
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				for range 1000 {
					<-time.After(0)
				}
			})
		}
		all.Wait()
	})
	require.Equal(t, before, runtime.GOMAXPROCS(0))
}
