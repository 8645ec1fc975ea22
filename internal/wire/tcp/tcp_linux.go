package tcp

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// limitResending is needed beside keep-alive, which sends no probe while data is unacknowledged.
func limitResending(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		// A sandbox may lack the option, and the connection works without it.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(maxSilence.Milliseconds()))
	})
}

// Descriptors is how many files the process may have open now, up to 65,536: each connection takes memory too.
func Descriptors() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return usualDescriptors
	}
	return int(min(limit.Cur, usualDescriptors))
}
