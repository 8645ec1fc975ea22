package supervise

import "syscall"

// childAttributes keep Ctrl-C from stopping all programs at once, and a killed supervisor from leaving them behind.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
