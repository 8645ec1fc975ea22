package cluster

import (
	"bufio"
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// TestMain also is the child process of TestClock, which answers each line with its wall clock and its monotonic one.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "tell-time" {
		began := time.Now()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(time.Now().Unix(), int64(time.Since(began).Seconds()))
		}
		return
	}
	os.Exit(m.Run())
}

// This fails when a new Go version has other machine code in time.now. Chaos runs would then leave clocks out.
func TestClock(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "own-clock")
	c, err := copyWithClock(self, program)
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		require.ErrorContains(t, err, "cannot be moved")
		return
	}
	require.NoError(t, err)
	child := exec.CommandContext(t.Context(), program, "tell-time")
	in, err := child.StdinPipe()
	require.NoError(t, err)
	out, err := child.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())
	defer child.Wait()
	defer in.Close()
	for i, offset := range []int{0, 3600, -3600, 0} {
		if i > 0 {
			require.NoError(t, c.set(child.Process.Pid, offset))
		}
		var wall, monotonic int64
		fmt.Fprintln(in)
		_, err = fmt.Fscanln(out, &wall, &monotonic)
		require.NoError(t, err)
		require.InDelta(t, time.Now().Unix()+int64(offset), wall, 600)
		require.InDelta(t, 0, monotonic, 600)
	}
}

// fakeL1 has 100 blocks.
type fakeL1 struct{}

type fakeBlock struct {
	Number hexutil.Uint64 `json:"number"`
}

func (fakeL1) BlockNumber() hexutil.Uint64 { return 100 }

func (fakeL1) GetBlockByNumber(n rpc.BlockNumber, _ bool) fakeBlock {
	if n < 0 {
		return fakeBlock{100}
	}
	return fakeBlock{hexutil.Uint64(n)}
}

func TestProviderBehind(t *testing.T) {
	server := rpc.NewServer()
	require.NoError(t, server.RegisterName("eth", fakeL1{}))
	l1 := httptest.NewServer(server)
	defer l1.Close()
	p, err := newProvider(l1.URL)
	require.NoError(t, err)
	defer p.Close()
	c, err := rpc.DialContext(t.Context(), p.URL)
	require.NoError(t, err)
	defer c.Close()
	behind := defect{head: func() uint64 { return 60 }}
	p.defect.Store(&behind)

	var head hexutil.Uint64
	require.NoError(t, c.Call(&head, "eth_blockNumber"))
	require.EqualValues(t, 60, head)
	var batch []rpc.BatchElem
	got := make([]*fakeBlock, 4)
	for i, block := range []string{"latest", "finalized", "0x3c", "0x3d"} {
		batch = append(batch, rpc.BatchElem{Method: "eth_getBlockByNumber", Args: []any{block, false}, Result: &got[i]})
	}
	require.NoError(t, c.BatchCall(batch))
	require.Equal(t, []*fakeBlock{{60}, {40}, {60}, nil}, got)

	over, end := context.WithCancel(t.Context())
	end()
	p.spoil(over, behind)
	require.NoError(t, c.Call(&head, "eth_blockNumber"))
	require.EqualValues(t, 100, head)
}
