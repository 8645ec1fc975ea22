package progress

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLongStartIsNotSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		step, stop := Show(&out)
		time.Sleep(11 * time.Second)
		step("one")
		step("two")
		time.Sleep(20 * time.Second)
		stop()
		time.Sleep(time.Minute)
		require.Equal(t, "preparing the genesis (10s)\ntwo (20s)\ntwo (30s)\n", out.String())
	})
}
