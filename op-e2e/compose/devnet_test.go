package compose

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
)

// releasedLayout is layout.json as 012fd589 left it after `make devnet-up CHAINS=1 OPERATORS=1` and `make devnet-add-chain`.
const releasedLayout = `{"Chains":1,"Operators":1,"Followers":2,"Blobs":false,"PortBase":%d,"Project":"sharedseq","Tag":"dev",
"Artifacts":"","Monitoring":"/repo/ops","chainIds":[901,902],"operators":[{"number":1,"power":1,"nodeId":""}]}`

// fakeDocker has one container, which is healthy, and does all that it is told.
const fakeDocker = "#!/bin/sh\n[ $1 != ps ] || printf 'l1\\trunning\\tUp 3 minutes (healthy)\\n'\n"

// fakeNode answers for an operator that is alone, and for its clients.
type fakeNode struct{ head atomic.Int64 }

func (*fakeNode) Protocol() *client.Protocol { return &client.Protocol{Version: mark.Version} }

func (*fakeNode) Status() *client.Status {
	return &client.Status{Slot: 1000, SlotSeconds: 1, Chains: []client.ChainStatus{{ChainID: 901, Ready: true}, {ChainID: 902, Ready: true}}}
}

func (*fakeNode) GetTransactionCount(common.Address, string) hexutil.Uint64 { return 7 }

func (n *fakeNode) GetBlockByNumber(string, bool) *types.Header {
	return &types.Header{Number: big.NewInt(1), Difficulty: new(big.Int), Time: uint64(n.head.Load())}
}

// fakeDevnet is the directory of releasedLayout, with a node whose heads are on time at its ports.
func fakeDevnet(t *testing.T) (string, *fakeNode) {
	t.Helper()
	dir, node, server := t.TempDir(), new(fakeNode), gethrpc.NewServer()
	node.head.Store(time.Now().Add(time.Hour).Unix())
	require.NoError(t, server.RegisterName("eth", node))
	require.NoError(t, server.RegisterName("sharedseq", node))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "docker"), []byte(fakeDocker), 0o755))
	t.Setenv("PATH", dir)
	serve := func(port int) (int, error) {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return 0, err
		}
		s := httptest.NewUnstartedServer(server)
		s.Listener.Close()
		s.Listener = l
		s.Start()
		t.Cleanup(s.Close)
		return l.Addr().(*net.TCPAddr).Port, nil
	}
	for {
		port, err := serve(0)
		require.NoError(t, err)
		c := Config{PortBase: port - portOperators - portSequencer}
		_, first := serve(c.enginePort(1, 0))
		_, second := serve(c.enginePort(1, 1))
		if first == nil && second == nil && c.PortBase+portSpan <= 1<<16 { // else the neighbouring ports are taken
			require.NoError(t, writeFile(filepath.Join(dir, layoutFile), fmt.Appendf(nil, releasedLayout, c.PortBase)))
			return dir, node
		}
	}
}

func TestResume(t *testing.T) {
	dir, _ := fakeDevnet(t)
	there, err := Existing(dir)
	require.NoError(t, err)
	var out bytes.Buffer
	_, err = Up(t.Context(), dir, *there, &out)
	require.NoError(t, err)
	require.Contains(t, out.String(), "heads are on time")

	for want, change := range map[string]func(*Config){
		"CHAINS = 2 is there, not 1":     func(c *Config) { c.Chains = 1 },
		"OPERATORS = 1 is there, not 4":  func(c *Config) { c.Operators = 4 },
		"BLOCK_TIME = 1 is there, not 2": func(c *Config) { c.BlockTime = 2 },
	} {
		asked := *there
		change(&asked)
		_, err = Up(t.Context(), dir, asked, &out)
		require.ErrorContains(t, err, want+": a plain make devnet-up resumes it")
	}
	none, err := Existing(t.TempDir())
	require.NoError(t, err)
	require.Nil(t, none)
}

func TestOldHeads(t *testing.T) {
	dir, node := fakeDevnet(t)
	var out bytes.Buffer
	d, err := Open(t.Context(), dir, &out)
	require.NoError(t, err)
	d.slot = time.Millisecond
	require.NoError(t, d.Status(t.Context()))
	require.Contains(t, out.String(), "heads are on time")

	node.head.Store(time.Now().Add(-3 * time.Minute).Unix())
	require.NoError(t, d.Status(t.Context()))
	require.Contains(t, out.String(), "warning: heads are ")
	require.ErrorContains(t, d.awaitRunning(t.Context()), "have not moved")
	report, err := d.Smoke(t.Context())
	require.ErrorContains(t, err, "have not moved")
	require.GreaterOrEqual(t, report.BehindSeconds[0], int64(180))
	require.Contains(t, d.timekeeper(nil, 0).advice, "make devnet-up with BLOCK_TIME=2")
}

func TestBundleHasMarks(t *testing.T) {
	dir, _ := fakeDevnet(t)
	var out bytes.Buffer
	d, err := Open(t.Context(), dir, &out)
	require.NoError(t, err)
	require.NoError(t, d.Bundle(t.Context()))
	var args client.BundleArgs
	require.NoError(t, json.Unmarshal(out.Bytes(), &args))
	require.Len(t, args.Items, 3)
	for i, it := range args.Items {
		require.True(t, it.Relay || mark.In(it.Tx), "item %d", i)
	}
}
