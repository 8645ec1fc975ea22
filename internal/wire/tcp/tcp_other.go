//go:build !linux

package tcp

import "syscall"

func limitResending(_, _ string, _ syscall.RawConn) error { return nil }

// Descriptors is how many files the process is assumed to be allowed.
func Descriptors() int { return usualDescriptors }
