//go:build linux

package main

import (
	"context"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// listening are the local addresses of this process's TCP listeners, as /proc writes them.
func listening(t *testing.T) map[string]bool {
	t.Helper()
	own := map[string]bool{}
	fds, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(t, err)
	for _, fd := range fds {
		if to, err := os.Readlink(fd); err == nil {
			own[strings.TrimSuffix(strings.TrimPrefix(to, "socket:["), "]")] = true
		}
	}
	out := map[string]bool{}
	for _, file := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		text, err := os.ReadFile(file)
		if !os.IsNotExist(err) { // a kernel may lack IPv6
			require.NoError(t, err)
		}
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) > 9 && f[3] == "0A" && own[f[9]] { // 0A: it listens
				out[f[1]] = true
			}
		}
	}
	return out
}

// Whatever op-node serves is open to its own machine alone, unless an address was given for it.
func TestOpenToThisMachine(t *testing.T) {
	l1 := httptest.NewServer(nil)
	defer l1.Close()
	before := listening(t)
	for address, want := range map[string]string{"": "0100007F:", "--rpc.addr=0.0.0.0": "00000000:"} {
		args := append([]string{"op-node"}, mainnets(t, "--l1="+l1.URL, "--l1.beacon="+l1.URL, "--rpc.port=0", "--rpc.enable-admin",
			"--metrics.enabled", "--metrics.port=0", "--pprof.enabled", "--pprof.port=0", "--log.level=error")...)
		if address != "" {
			args = append(args, address, "--metrics.addr=0.0.0.0", "--pprof.addr=0.0.0.0")
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- run(ctx, args) }()
		opened := func() (out []string) {
			for at := range listening(t) {
				if !before[at] {
					out = append(out, at)
				}
			}
			return out
		}
		wait.Until(t, func() bool { return len(opened()) >= 3 }, "RPC, metrics and profiles")
		for _, at := range opened() {
			if !strings.HasPrefix(at, want) && !strings.HasPrefix(at, strings.Repeat("0", 32)) {
				t.Errorf("%q: it listens on %s", address, at)
			}
			require.False(t, address == "" && strings.HasPrefix(at, strings.Repeat("0", 32)), "open on all interfaces: %s", at)
		}
		cancel()
		<-done
	}
}
