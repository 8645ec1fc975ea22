// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/internal/reexec"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// withHungReader starts geth with a full pipe as its output. The reader's end is returned.
func withHungReader(t *testing.T, args ...string) (*exec.Cmd, *os.File) {
	reader, pipe, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { reader.Close() })
	defer pipe.Close()
	for pipe.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err == nil; {
		_, err = pipe.Write(make([]byte, 4096))
	}
	args = append([]string{"geth-test", "--datadir", t.TempDir(), "--dev", "--ipcdisable"}, args...)
	geth := &exec.Cmd{Path: reexec.Self(), Args: args, Stdout: pipe, Stderr: pipe}
	require.NoError(t, geth.Start())
	t.Cleanup(func() {
		geth.Process.Kill()
		geth.Wait()
	})
	return geth, reader
}

// Stage: all
func TestNodeNeedsNoReaderOfItsLog(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	free.Close()
	geth, reader := withHungReader(t, "--http", "--http.port", fmt.Sprint(free.Addr().(*net.TCPAddr).Port))
	node, err := rpc.Dial("http://" + free.Addr().String())
	require.NoError(t, err)
	require.Eventually(t, func() bool { return node.Call(nil, "eth_chainId") == nil }, 2*time.Minute, 50*time.Millisecond)

	require.NoError(t, reader.Close())
	require.ErrorContains(t, node.Call(nil, "eth_isLogged"), "does not exist")
	require.NoError(t, geth.Process.Signal(os.Interrupt))
	require.NoError(t, geth.Wait(), "the reader's end is not its own")
}

// Stage: all
func TestFailingNodeEndsWithoutItsReader(t *testing.T) {
	geth, _ := withHungReader(t, "--rpc.tracememory", "0")
	require.EqualError(t, geth.Wait(), "exit status 1")
}
