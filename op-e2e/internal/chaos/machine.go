package chaos

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// scratch is where the processes keep their data: in memory if there is room, so that the two sides do not wait for
// each other's writes. No fault here depends on what a disk has synced.
func scratch() string {
	const shared, needed = "/dev/shm", 4 << 30
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") == "" && syscall.Statfs(shared, &fs) == nil && fs.Bavail*uint64(fs.Bsize) > needed {
		return shared
	}
	return os.TempDir()
}

// The machine is overloaded while it has on average so many runnable threads for each core, over loadSamples.
const (
	overload    = 5
	loadSamples = 20
	loadPoll    = 250 * time.Millisecond
)

// machine notes when it is too busy for any sequencer to keep time.
type machine struct {
	limit int // of runnable threads for each core

	mu         sync.Mutex
	overloaded []time.Time // the ends of such spans of loadSamples
}

func (m *machine) watch() generator.Flow {
	sum := 0
	return generator.Flow{Every: loadPoll, Send: func(_ context.Context, i int) error {
		text, err := os.ReadFile("/proc/loadavg")
		if err != nil {
			return err
		}
		var average float64
		var runnable int
		if _, err := fmt.Sscanf(string(text), "%f %f %f %d/", &average, &average, &average, &runnable); err != nil {
			return err
		}
		sum += runnable
		if i%loadSamples < loadSamples-1 {
			return nil
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if sum >= m.limit*loadSamples*runtime.NumCPU() {
			m.overloaded = append(m.overloaded, time.Now())
		}
		sum = 0
		return nil
	}}
}

func (m *machine) overloads() []time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.overloaded)
}

// await polls until nothing is missing, or the time is over. It returns what is missing then. Time in which the machine
// is overloaded does not count, up to twice the limit.
func (m *machine) await(ctx context.Context, limit time.Duration, missing func() []string) []string {
	limit = pace.Of(limit)
	began, before := time.Now(), len(m.overloads())
	for {
		out := missing()
		lost := min(time.Duration(len(m.overloads())-before)*loadSamples*loadPoll, 2*limit)
		if len(out) == 0 || time.Since(began) > limit+lost || !generator.Sleep(ctx, time.Second) {
			return out
		}
	}
}

// Machine is for other tests of liveness, which judge as a run does.
type Machine struct {
	*generator.Generator
	load machine
}

// WatchMachine begins to note overloads. It notes none where the load is unknown.
func WatchMachine(ctx context.Context) *Machine {
	m := &Machine{load: machine{limit: overload}}
	m.Generator = generator.Start(ctx, func(error) {}, m.load.watch())
	return m
}

// Overloaded says that what was due at some time tells nothing.
func (m *Machine) Overloaded(at time.Time) bool {
	return check.Overloaded(m.load.overloads(), at, pace.Of)
}
