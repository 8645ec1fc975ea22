package main

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
)

// runtimeSettings returns the settings of Go's runtime for a lane. What the user has set stays.
//
// Compilers and tests are short-lived, and with the defaults a quarter of their time goes into collecting garbage. Where
// several processes fill the machine, each loses another tenth to threads that look for work.
func runtimeSettings(l lane) []string {
	if os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT")+os.Getenv("GOMAXPROCS") != "" {
		return nil
	}
	env := []string{"GOGC=400", "GOMEMLIMIT=3GiB"}
	if l == building {
		env = []string{"GOGC=off", "GOMEMLIMIT=2GiB"}
	}
	if cores := runtime.GOMAXPROCS(0); l != timed {
		env = append(env, fmt.Sprintf("GOMAXPROCS=%d", max(1, cores/2)), fmt.Sprintf("GOFLAGS=%s -p=%d", os.Getenv("GOFLAGS"), cores))
	}
	return env
}

// tempInMemory points TMPDIR at memory, if it is not set and there is room: tests write and sync many small files.
// The function that it returns removes what they have left.
func tempInMemory() (remove func()) {
	const memory, room, noExec = "/dev/shm", 8 << 30, 8
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") != "" || syscall.Statfs(memory, &fs) != nil || fs.Flags&noExec != 0 || float64(fs.Bavail)*float64(fs.Bsize) < room {
		return func() {}
	}
	dir, err := os.MkdirTemp(memory, "")
	if err != nil {
		return func() {}
	}
	_ = os.Chmod(dir, 0o777|os.ModeSticky) // apt downloads as another user
	_ = os.Setenv("TMPDIR", dir)
	return func() { _ = os.RemoveAll(dir) }
}
