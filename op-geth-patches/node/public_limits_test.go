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

package node

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// heavyAPI has calls that run until a test ends them, and answers of any size.
type heavyAPI struct {
	running, most atomic.Int64
	end           chan struct{}
}

func (a *heavyAPI) Call() {
	defer a.running.Add(-1)
	if now := a.running.Add(1); now > a.most.Load() {
		a.most.Store(now)
	}
	<-a.end
}

func (*heavyAPI) GetBlockReceipts(size int) string { return strings.Repeat("a", size) }

func startHeavy(t *testing.T) (*Node, *heavyAPI) {
	stack, err := New(&Config{HTTPHost: "127.0.0.1", WSHost: "127.0.0.1", HTTPTimeouts: rpc.HTTPTimeouts{WriteTimeout: time.Hour}})
	require.NoError(t, err)
	api := &heavyAPI{end: make(chan struct{})}
	stack.RegisterAPIs([]rpc.API{{Namespace: "eth", Service: api}})
	require.NoError(t, stack.Start())
	t.Cleanup(func() { stack.Close() })
	return stack, api
}

func (n *Node) publicLimits() *publicLimits { return n.http.httpConfig.recorder.(*publicLimits) }

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, time.Minute, time.Millisecond)
}

func TestHeavyCallsTakePlaces(t *testing.T) {
	stack, api := startHeavy(t)
	cores := cap(stack.publicLimits().places["eth_call"].running)
	answers := make(chan error)
	for _, url := range []string{stack.HTTPEndpoint(), stack.WSEndpoint()} {
		client, err := rpc.Dial(url)
		require.NoError(t, err)
		defer client.Close()
		for range cores {
			go func() { answers <- client.Call(nil, "eth_call") }()
		}
		require.NoError(t, client.Call(nil, "eth_getBlockReceipts", 1), "another kind has its own places")
	}
	eventually(t, func() bool { return api.running.Load() == int64(cores) })
	for range cores {
		refusal := <-answers
		require.EqualError(t, refusal, "too many calls are running: try again")
		require.Equal(t, codeLimitExceeded, refusal.(rpc.Error).ErrorCode())
	}
	close(api.end)
	for range cores {
		require.NoError(t, <-answers)
	}
	require.LessOrEqual(t, api.most.Load(), int64(cores))
}

func TestUnreadAnswersTakeRoom(t *testing.T) {
	stack, _ := startHeavy(t)
	limits := stack.publicLimits()
	const large = 32 << 20 // more than a connection's buffers take
	limits.mu.Lock()
	limits.room = large
	limits.mu.Unlock()
	client, err := rpc.Dial(stack.HTTPEndpoint())
	require.NoError(t, err)
	ask := func(size int) error {
		return client.CallContext(context.Background(), nil, "eth_getBlockReceipts", size)
	}

	idle, err := net.Dial("tcp", strings.TrimPrefix(stack.HTTPEndpoint(), "http://"))
	require.NoError(t, err)
	request, _ := http.NewRequest(http.MethodPost, stack.HTTPEndpoint(),
		strings.NewReader(fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"eth_getBlockReceipts","params":[%d]}`, large+1)))
	request.Header.Set("Content-Type", "application/json")
	require.NoError(t, request.Write(idle))
	response, err := http.ReadResponse(bufio.NewReader(idle), request)
	require.NoError(t, err)
	start := make([]byte, 64)
	response.Body.Read(start)
	require.Contains(t, string(start), `"result":"aaa`, "one answer may have any size")

	require.EqualError(t, ask(large/2), "this node holds too many large answers: try again")
	require.NoError(t, ask(smallAnswer/2))
	idle.Close()
	eventually(t, func() bool { return ask(large/2) == nil })
}
