package main

import (
	"os"
	"syscall"
)

// collector returns the settings of Go's garbage collector for a lane. Compilers and tests are short-lived, and with the
// defaults a quarter of their time goes into collecting. What the user has set stays.
func collector(l lane) []string {
	if os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	if l == building {
		return []string{"GOGC=off", "GOMEMLIMIT=2GiB"}
	}
	return []string{"GOGC=400", "GOMEMLIMIT=3GiB"}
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
