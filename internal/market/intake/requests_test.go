package intake

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func unlimited(string, int) error { return nil }

func request(b *sequence.Bundle) []byte {
	var items []string
	for _, it := range b.Items {
		items = append(items, fmt.Sprintf(`{"chainId":901,"tx":"%#x"}`, it.Transaction))
	}
	return fmt.Appendf(nil, `{"jsonrpc":"2.0","id":1,"method":"test_size","params":[{"items":[%s]}]}`, strings.Join(items, ","))
}

// server counts the bytes that get past the allowance.
type server struct {
	*Requests
	parsed atomic.Int64
}

func (s *server) post(body io.Reader) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		s.parsed.Add(n)
	})).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", body))
	return w
}

func (s *server) status(body []byte) int { return s.post(bytes.NewReader(body)).Code }

func TestFloodOfLargeRequests(t *testing.T) {
	flood := request(bundle(t, 120<<10, stranger, stranger, stranger, stranger))
	paying := request(bundle(t, 120<<10, payer, payer, payer, payer))
	smaller := request(bundle(t, 50<<10, stranger))
	bubble.Test(t, func(t *testing.T) {
		s := &server{Requests: NewRequests(paid(30_000_000), time.Now, unlimited)}
		began := time.Now()
		var strangers sync.WaitGroup
		var admitted atomic.Int64
		for i := range 60 {
			strangers.Go(func() {
				if s.status(flood) == http.StatusOK {
					admitted.Add(int64(len(flood)))
				}
			})
			time.Sleep(100 * time.Millisecond)
			if i%20 != 19 {
				continue
			}
			sent := time.Now()
			require.Equal(t, http.StatusOK, s.status(paying))
			require.Equal(t, http.StatusOK, s.status(make([]byte, 2*envelope.MaxEncoded+1000)))
			require.Equal(t, sent, time.Now(), "neither has waited")
			require.Equal(t, http.StatusOK, s.status(smaller))
			require.Less(t, time.Since(sent), 300*time.Millisecond, "a newcomer passes larger requests")
		}
		strangers.Wait()
		require.Greater(t, admitted.Load(), int64(maxRequest))
		require.LessOrEqual(t, float64(admitted.Load()), maxRequest+time.Since(began).Seconds()*requestsPerSecond)
		require.Zero(t, s.waiting.Load())
	})
}

func TestRefusedRequestsAreNotParsed(t *testing.T) {
	const size = 100 << 10
	paying := request(bundle(t, size, payer))
	bubble.Test(t, func(t *testing.T) {
		s := &server{Requests: NewRequests(paid(size), still, unlimited)} // credit for two requests, nearly
		require.Equal(t, http.StatusRequestEntityTooLarge, s.status(make([]byte, maxRequest+1)))
		require.Equal(t, http.StatusRequestEntityTooLarge, s.post(io.MultiReader(bytes.NewReader(make([]byte, maxRequest+1)))).Code)
		require.Equal(t, http.StatusOK, s.status(make([]byte, maxRequest)))

		for name, body := range map[string]io.Reader{
			"a stranger's":           bytes.NewReader(request(bundle(t, size, stranger))),
			"without a length":       io.MultiReader(bytes.NewReader(make([]byte, size))),
			"a payer's, and padding": bytes.NewReader(append(bytes.Clone(paying), bytes.Repeat([]byte(`"0",`), size)...)),
		} {
			w := s.post(body)
			require.Equal(t, http.StatusTooManyRequests, w.Code, name)
			require.Contains(t, w.Body.String(), `"code":-32005`)
		}
		require.EqualValues(t, maxRequest, s.parsed.Load())

		require.Equal(t, http.StatusOK, s.status(paying))
		require.Equal(t, http.StatusTooManyRequests, s.status(paying), "its credit is used up")
	})
}

func TestWaitingRequestsAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		in := NewRequests(paid(0), still, unlimited)
		body := make([]byte, maxRequest)
		var answered atomic.Int64
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				_ = in.admit(t.Context(), "", body, time.Second)
				answered.Add(1)
			})
			synctest.Wait()
		}
		require.EqualValues(t, 10-maxWaiting/maxRequest, answered.Load())
		all.Wait()
	})
}

// BenchmarkRefusal is what a stranger's largest bundle costs once the allowance is gone.
func BenchmarkRefusal(b *testing.B) {
	s := &server{Requests: NewRequests(paid(0), still, unlimited)}
	s.httpWait = 0
	s.status(make([]byte, maxRequest))
	flood := request(bundle(b, 120<<10, stranger, stranger, stranger, stranger))
	for b.Loop() {
		require.Equal(b, http.StatusTooManyRequests, s.status(flood))
	}
}
