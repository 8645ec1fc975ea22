package engine_test

import (
	"bufio"
	"encoding/json"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func init() {
	if os.Getenv("RETH") != "" {
		fronts = append(fronts, front{"reth", (*rig).reth})
	}
}

// reth replaces the rig's node by the op-reth whose path is in RETH.
func (r *rig) reth() engine.Engine {
	r.t.Helper()
	require.NoError(r.t, r.node.Close())
	r.process = true
	dir := r.test.TempDir()
	// Without a filter its pool takes no transaction that executes a message.
	filter := httptest.NewServer(enginetest.Answers{"interop_checkAccessList": "null", "admin_getFailsafeEnabled": "false"})
	r.test.Cleanup(filter.Close)
	node := reth.Node{
		Chain: filepath.Join(dir, "genesis.json"), DataDir: filepath.Join(dir, "data"), JWTFile: filepath.Join(dir, "jwt.hex"),
		Public: reth.Loopback(0), Auth: reth.Loopback(0), Modules: []string{"eth", "web3", "txpool", "miner"}, Filter: filter.URL,
	}
	genesis, err := json.Marshal(r.chain.Genesis)
	require.NoError(r.t, err)
	require.NoError(r.t, os.WriteFile(node.Chain, genesis, 0o600))
	require.NoError(r.t, os.WriteFile(node.JWTFile, []byte(hexutil.Encode(jwtSecret[:])), 0o600))

	cmd := exec.CommandContext(ctxFor(r.test), os.Getenv("RETH"), slices.Concat([]string{"node"}, node.Flags(), reth.DevFlags())...)
	output, err := cmd.StdoutPipe()
	require.NoError(r.t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(r.t, cmd.Start())
	var (
		lines   []string // belongs to the reader until it closes listens
		listens = make(chan map[bool]string, 1)
	)
	go func() {
		defer close(listens)
		found := map[bool]string{}
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			lines = append(lines, scanner.Text())
			if addr, auth := reth.Listens(scanner.Text()); addr != "" {
				found[auth] = "ws://" + addr
				if len(found) == 2 {
					listens <- found
				}
			}
		}
	}()
	r.test.Cleanup(func() {
		cmd.Process.Kill()
		<-listens
		cmd.Wait()
		if r.test.Failed() {
			r.test.Logf("op-reth's log ends with:\n%s", strings.Join(lines[max(0, len(lines)-5):], "\n"))
		}
	})
	urls, ok := <-listens
	require.True(r.t, ok, "op-reth has ended at its start")
	r.auth = urls[true]
	r.public = urls[false]
	return r.stock()
}
