package devnet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/documented"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// op-geth that is started for a single operator, as op-node/README.md says, has no port for peers: --port 0
// alone would be a random one, on all interfaces. Its subscriptions are wherever HTTP is.
func TestGethWithoutPeersListensNowhere(t *testing.T) {
	t.Parallel()
	bin, dir := documented.Geth(t), t.TempDir()
	genesis, err := json.Marshal(enginetest.NewChain(901, 1).Genesis)
	require.NoError(t, err)
	file, jwt := filepath.Join(dir, "genesis.json"), filepath.Join(dir, "jwt")
	require.NoError(t, os.WriteFile(file, genesis, 0o600))
	require.NoError(t, os.WriteFile(jwt, []byte(strings.Repeat("11", 32)), 0o600))
	for _, c := range []struct {
		args  []string
		peers bool
	}{
		{[]string{"--nodiscover", "--maxpeers=0", "--port=0"}, false},
		{[]string{"--nodiscover", "--port=0"}, true},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		data := filepath.Join(dir, strconv.FormatBool(c.peers))
		cmd := exec.CommandContext(ctx, bin, append([]string{
			"--datadir=" + data, "--networkid=901", "--override.genesis=" + file, "--syncmode=full", "--gcmode=full", "--state.scheme=path", "--cache=16",
			"--ipcdisable", "--http", "--http.port=0", "--authrpc.port=0", "--authrpc.jwtsecret=" + jwt,
		}, c.args...)...)
		cmd.Env = append(os.Environ(), "GETH_HTTP_WS=true")
		log, err := cmd.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		lines := bufio.NewScanner(log)
		var public string
		for lines.Scan() && !strings.Contains(lines.Text(), "auth=true") { // the Engine API comes last
			if m := regexp.MustCompile(`endpoint=(\S+) +auth=false`).FindStringSubmatch(lines.Text()); m != nil {
				public = m[1]
			}
		}
		socket, err := rpc.Dial("ws://" + public)
		require.NoError(t, err)
		require.NoError(t, socket.Call(nil, "eth_chainId"))
		require.ErrorContains(t, socket.Call(nil, "web3_clientVersion"), "does not exist")
		socket.Close()
		open := openTo(t, cmd.Process.Pid)
		cancel()
		for lines.Scan() { //nolint:revive // until it has ended
		}
		_ = cmd.Wait()
		require.Equal(t, c.peers, open, "%v", c.args)
	}
}

// openTo says whether a process listens by TCP on any address but loopback.
func openTo(t *testing.T, pid int) bool {
	t.Helper()
	proc := filepath.Join("/proc", strconv.Itoa(pid))
	fds, err := filepath.Glob(filepath.Join(proc, "fd", "*"))
	require.NoError(t, err)
	own := map[string]bool{}
	for _, fd := range fds {
		if to, err := os.Readlink(fd); err == nil {
			own[strings.TrimSuffix(strings.TrimPrefix(to, "socket:["), "]")] = true
		}
	}
	listens := false
	for _, name := range []string{"tcp", "tcp6"} {
		text, err := os.ReadFile(filepath.Join(proc, "net", name))
		if !errors.Is(err, os.ErrNotExist) { // a kernel may lack IPv6
			require.NoError(t, err)
		}
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) < 10 || f[3] != "0A" || !own[f[9]] { // 0A: it listens
				continue
			}
			listens = true
			if !strings.HasPrefix(f[1], "0100007F:") && !strings.HasPrefix(f[1], "00000000000000000000000001000000:") {
				return true
			}
		}
	}
	require.True(t, listens, "it serves RPC")
	return false
}
