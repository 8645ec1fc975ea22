package ration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

// Requests name these addresses, and go through no network.
const alice, bob, carol, loopback = "192.0.2.1:1", "192.0.2.2:1", "192.0.2.3:1", "127.0.0.1:1"

type service struct {
	places  *Places
	end     chan struct{}
	running atomic.Int64
}

func (*service) Returns(size int) string            { return strings.Repeat("a", size) }
func (*service) GetFilterChanges(size int) string   { return strings.Repeat("a", size) }
func (*service) SendRawTransaction(size int) string { return strings.Repeat("a", size) }
func (*service) Fails(size int) error               { return errors.New(strings.Repeat("a", size)) }

func (*service) Reverts(size int) error {
	return &gethrpc.JsonError{Code: 3, Data: strings.Repeat("a", size)}
}

func (s *service) Runs(ctx context.Context) error {
	return s.places.Do(ctx, func() error {
		s.running.Add(1)
		defer s.running.Add(-1)
		<-s.end
		return nil
	})
}

type world struct {
	*service
	server *gethrpc.Server
}

const most = 16 * SmallAnswer

func newWorld(t *testing.T, terms Terms) world {
	w := world{&service{places: NewPlaces("calls", 4, 100, terms), end: make(chan struct{})}, gethrpc.NewServer()}
	require.NoError(t, w.server.RegisterName("eth", w.service))
	w.server.SetRecorder(NewAnswers(most, terms).Recorder(nil))
	return w
}

// slowReader takes its answer at the world's end.
type slowReader struct {
	*httptest.ResponseRecorder
	end chan struct{}
}

func (r slowReader) Write(answer []byte) (int, error) {
	n, err := r.ResponseRecorder.Write(answer)
	<-r.end
	return n, err
}

// post sends a batch of equal calls, and returns when nothing more happens. The result says how many have been refused so far.
func (w world) post(from string, calls int, method string, params ...any) (refused func() int) {
	text, _ := json.Marshal(params)
	call := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"eth_%s","params":%s}`, method, text)
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("["+strings.Repeat(call+",", calls-1)+call+"]"))
	r.Header.Set("Content-Type", "application/json")
	r.RemoteAddr = from
	out := httptest.NewRecorder()
	go w.server.ServeHTTP(slowReader{out, w.end}, r)
	synctest.Wait()
	return func() int {
		synctest.Wait()
		return strings.Count(out.Body.String(), fmt.Sprintf(`"id":1,"error":{"code":%d`, client.CodeBusy))
	}
}

func TestEveryAnswerCounts(t *testing.T) {
	for _, method := range []string{"returns", "fails", "reverts"} {
		bubble.Test(t, func(t *testing.T) {
			const large, small = most/8 - 100, SmallAnswer - 100
			w := newWorld(t, Terms{})
			require.Equal(t, 2, w.post(alice, 6, method, large)(), "an address has half")
			require.Equal(t, 1, w.post(alice, 1, method, large)(), "also over several connections")
			require.Equal(t, 2, w.post(bob, 6, method, large)())
			require.Equal(t, 1, w.post(carol, 1, method, large)(), "all have the whole")
			require.Equal(t, 2, w.post(carol, 10, method, small)(), "small ones have half as much again")
			require.Zero(t, w.post(carol, 10, method, 500)())
			require.Zero(t, w.post(carol, 1, "getFilterChanges", most)(), "it cannot be asked for again")
			require.Zero(t, w.post(carol, 1, "sendRawTransaction", most)(), "it has been sent")
			close(w.end)
			synctest.Wait()
			require.Equal(t, 1, w.post(loopback, 9, method, large)(), "what was taken counts no more")
		})
	}
}

func TestPlaces(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Terms{})
		for range 10 {
			w.post(alice, 1, "runs")
		}
		require.EqualValues(t, 4, w.running.Load())
		batch := w.post(carol, 1000, "runs")
		time.Sleep(patience - time.Second)
		require.Zero(t, batch())
		patient := w.post(carol, 1, "runs")
		time.Sleep(time.Second)
		require.Equal(t, 1000, batch(), "only its first call waits")
		close(w.end)
		require.Zero(t, patient())
		require.Empty(t, w.places.of)
		for range w.places.refused.Range {
			t.Error("a request that has ended is remembered")
		}
	})
}

func TestWhoHasFewestCallsIsNext(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Terms{})
		defer close(w.end)
		for range 50 {
			w.post(alice, 1, "runs")
		}
		newcomer := w.post(bob, 1, "runs")
		w.places.queue.Leave() // as one of alice's would
		time.Sleep(patience)
		require.Zero(t, newcomer())
		require.EqualValues(t, 5, w.running.Load())
	})
}

func TestUsersOfAProxyShareNoLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, Terms{Proxied: true})
		defer close(w.end)
		for range 4 {
			w.post(alice, 1, "runs")
		}
		require.EqualValues(t, 4, w.running.Load())
		require.Zero(t, w.post(alice, 8, "returns", most/8-100)())
	})
}
