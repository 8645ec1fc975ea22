package wait

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

// failing is a test that notes why it has failed.
type failing struct {
	testing.TB
	why string
}

func (f *failing) Errorf(format string, args ...any) { f.why = fmt.Sprintf(format, args...) }
func (f *failing) FailNow()                          { runtime.Goexit() }

func TestOnlyAHangFails(t *testing.T) {
	for name, await := range map[string]func(testing.TB, time.Duration){
		"Until": func(t testing.TB, takes time.Duration) {
			at := time.Now().Add(takes)
			Until(t, func() bool { return time.Now().After(at) }, "event %d", 7)
		},
		"Next": func(t testing.TB, takes time.Duration) { Next(t, time.After(takes), "event %d", 7) },
	} {
		bubble.Test(t, func(t *testing.T) {
			await(t, pace.Hung()-time.Second)
			f := &failing{TB: t}
			go await(f, pace.Hung()+time.Second)
			time.Sleep(2 * pace.Hung())
			synctest.Wait()
			require.Contains(t, f.why, "event 7", name)
		})
	}
}
