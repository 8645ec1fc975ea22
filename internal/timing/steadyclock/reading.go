package steadyclock

import (
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// layout is that of time.Time, which TestShiftWall checks. ext is the monotonic reading, if there is one.
type layout struct {
	_   uint64
	ext int64
	_   *time.Location
}

// shiftWall is t.Add(d) for the wall reading alone. Package time can only move both, and every timeout that spans a step
// would then be off by it.
func shiftWall(t time.Time, d time.Duration) time.Time {
	shifted := t.Add(d)
	if shifted != shifted.Round(0) { //nolint:revive,staticcheck // only == tells whether there is a monotonic reading
		(*layout)(unsafe.Pointer(&shifted)).ext = (*layout)(unsafe.Pointer(&t)).ext
	}
	return shifted
}

// sinceBoot reads the monotonic clock that all processes of the machine share.
func sinceBoot() time.Duration {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts) // fails only for an unknown clock
	return time.Duration(ts.Nano())
}

// bootID is empty where the system has none.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
