package steadyclock

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const l1Slot = 12 * time.Second

// machine has a wall clock, a monotonic clock, and an L1 node.
type machine struct {
	*Clock
	t         *testing.T
	truth     time.Time
	monotonic time.Duration
	wrong     time.Duration // the wall clock's error
	lag       time.Duration // the L1 node's
	frozen    bool          // the L1 node's head stands still
	l1        time.Time
}

func newMachine(t *testing.T, wrong time.Duration) *machine {
	m := &machine{t: t, truth: time.Unix(1_800_000_000, 0), monotonic: time.Hour, wrong: wrong}
	m.start()
	m.run(l1Slot)
	return m
}

func (m *machine) start() {
	m.Clock = newClock(func() (time.Time, time.Duration) { return m.truth.Add(m.wrong), m.monotonic })
}

func (m *machine) run(d time.Duration) {
	for range d / time.Second {
		m.truth = m.truth.Add(time.Second)
		m.monotonic += time.Second
		if !m.frozen {
			m.l1 = m.truth.Add(-m.lag - 3*time.Second).Truncate(l1Slot)
		}
		m.SawL1(m.l1)
	}
}

func (m *machine) isOff(want time.Duration) {
	m.t.Helper()
	require.Equal(m.t, want, m.Now().Sub(m.truth))
}

// Steps of any length and direction, beside an L1 node that may lag, stop and return.
func TestWrongStepsAreNotFollowed(t *testing.T) {
	for _, seed := range testflags.Seeds(200) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		m := newMachine(t, 0)
		for range 20 {
			m.lag = time.Duration(rng.IntN(2)) * 5 * time.Minute
			m.frozen = false
			m.run(l1Slot)
			m.wrong = time.Duration(1-2*rng.IntN(2)) * time.Duration(400+rng.IntN(1e6)) * time.Second
			for i := range rng.IntN(300) {
				m.frozen = i > 12 && rng.IntN(2) == 0
				m.run(time.Second)
				require.Equal(t, m.truth, m.Now(), "seed %d", seed)
				require.Equal(t, Status{Step: m.wrong}, m.Status(), "seed %d", seed)
			}
			m.wrong = 0
			require.Zero(t, m.Status(), "seed %d", seed)
		}
	}
}

func TestContradictedStepOutlastsL1(t *testing.T) {
	m := newMachine(t, 0)
	m.wrong = time.Hour
	m.run(l1Slot)
	m.frozen = true
	m.run(10 * patience)
	m.isOff(0)
}

func TestCorrectionsAreFollowed(t *testing.T) {
	for _, wrong := range []time.Duration{time.Hour, -time.Hour, time.Minute, -10 * time.Second} {
		m := newMachine(t, wrong)
		m.isOff(wrong)
		require.Equal(t, wrong < 0, m.behindSoon())
		m.wrong = 0
		m.run(l1Slot)
		m.isOff(0)
		require.Zero(t, m.Status())
	}
}

// behindSoon says whether L1's next block is from the future.
func (m *machine) behindSoon() (behind bool) {
	for range l1Slot / time.Second {
		m.run(time.Second)
		behind = behind || m.Status().BehindL1
	}
	return behind
}

// The monotonic clock of a suspended machine stands still.
func TestSuspend(t *testing.T) {
	for _, lag := range []time.Duration{0, 5 * time.Minute} {
		m := newMachine(t, 0)
		m.truth = m.truth.Add(time.Hour)
		m.lag = lag
		m.isOff(-time.Hour)
		m.run(time.Second)
		m.isOff(0)
	}
}

// L1 cannot judge a step if its head stands still, or if both times fit its blocks.
func TestUndecidedStepsWait(t *testing.T) {
	for step, frozen := range map[time.Duration]bool{20 * time.Minute: true, -20 * time.Minute: true, 5 * time.Second: false} {
		m := newMachine(t, 0)
		m.frozen = frozen
		m.wrong = step
		m.isOff(0)
		m.run(patience - time.Second)
		m.isOff(0)
		m.run(time.Second)
		m.isOff(step)
	}
}

func TestSmallStepsPass(t *testing.T) {
	m := newMachine(t, 0)
	m.wrong = maxSlew
	m.isOff(maxSlew)
	m.wrong += maxSlew + 1
	m.isOff(maxSlew)
}

func TestRestart(t *testing.T) {
	for name, c := range map[string]struct {
		before, after, want time.Duration
		boot                string
	}{
		"while the clock is wrong":    {0, time.Hour, 0, "first"},
		"while it is behind":          {0, -time.Hour, 0, "first"},
		"to correct the clock":        {time.Hour, 0, 0, "first"},
		"of the machine, wrong clock": {0, time.Hour, time.Hour, "second"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "clock")
			m := newMachine(t, c.before)
			require.NoError(t, (&File{clock: m.Clock, path: path, boot: "first"}).Save())
			m.wrong = c.after
			m.run(time.Minute)
			m.start()
			require.NoError(t, (&File{clock: m.Clock, path: path, boot: c.boot}).Load())
			m.isOff(c.want)
			m.run(2 * patience)
			m.isOff(c.want)
			m.wrong = 0
			m.run(l1Slot)
			m.isOff(0)
		})
	}
}

func TestDamagedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "clock")
	require.NoError(t, os.WriteFile(path, []byte("{"), 0o600))
	m := newMachine(t, 0)
	f := NewFile(m.Clock, path)
	require.ErrorContains(t, f.Load(), path)
	m.isOff(0)
	require.NoError(t, f.Save())
	require.NoError(t, f.Load())
}

func TestShiftWall(t *testing.T) {
	now := time.Now()
	shifted := shiftWall(now, -time.Hour)
	require.Equal(t, now.UnixNano()-int64(time.Hour), shifted.UnixNano())
	require.Zero(t, shifted.Sub(now), "the monotonic reading has moved")
	require.Equal(t, now.Unix()+3600, shiftWall(now.Round(0), time.Hour).Unix())

	c := New()
	c.epoch = c.epoch.Add(-time.Hour)
	before, held, after := time.Now(), c.Now(), time.Now()
	require.WithinRange(t, held, before, after)
	require.InDelta(t, before.Unix()-3600, held.Unix(), 60)
}
