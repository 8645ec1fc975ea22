package testflags

import (
	"flag"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
)

func TestFlags(t *testing.T) {
	beforeLevel, beforeSeed := level, seed
	t.Cleanup(func() { level, seed = beforeLevel, beforeSeed })

	require.NoError(t, flag.Set("log", "debug"))
	require.True(t, Log(t).Enabled(t.Context(), log.LevelDebug))
	require.False(t, Log(t).Enabled(t.Context(), log.LevelTrace))

	require.NoError(t, flag.Set("seed", "7"))
	require.True(t, OneSeed())
	require.Equal(t, int64(7), Seed(t, 3))
	require.Equal(t, []int64{7}, Seeds(3))

	require.Error(t, flag.Set("log", "loud"))
	require.Error(t, flag.Set("seed", "seven"))
}

func TestLogAfterTheEnd(t *testing.T) {
	var l log.Logger
	t.Run("ends", func(t *testing.T) { l = Log(t) })
	l.Log(log.LevelCrit, "nobody reads this, and it does not panic")
}

func TestShort(t *testing.T) {
	before, beforeSeed := testing.Short(), seed
	t.Cleanup(func() {
		seed = beforeSeed
		require.NoError(t, flag.Set("test.short", strconv.FormatBool(before)))
	})
	seed = nil
	require.Equal(t, int64(3), Seed(t, 3))
	require.NoError(t, flag.Set("test.short", "false"))
	require.Equal(t, []int64{0, 1, 2}, Seeds(3))
	for short, want := range map[bool][]int{false: {0, 1, 10, 11}, true: {0, 1, 1, 2}} {
		require.NoError(t, flag.Set("test.short", strconv.FormatBool(short)))
		require.Equal(t, want, []int{len(Seeds(0)), len(Seeds(1)), len(Seeds(10)), len(Seeds(11))})
		require.Equal(t, short, len(Cases([]int{1, 2})) == 1)
		skips := &skipping{TB: t}
		Long(skips)
		require.Equal(t, short, skips.skipped)
	}
}

type skipping struct {
	testing.TB
	skipped bool
}

func (s *skipping) Skip(...any) { s.skipped = true }
