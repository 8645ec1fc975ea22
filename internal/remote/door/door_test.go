package door

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// Requests name these addresses, and go through no network.
const alice, bob, loopback = "192.0.2.1:1", "192.0.2.2:1", "127.0.0.1:1"

type service struct{ calls atomic.Int64 }

func (s *service) GetBalance(param *json.RawMessage) int {
	s.calls.Add(1)
	return 1
}

// Call takes so many milliseconds.
func (s *service) Call(ms time.Duration) int {
	s.calls.Add(1)
	time.Sleep(ms * time.Millisecond)
	return 1
}

func (s *service) SendRawTransaction(_ string, ms time.Duration) int { return s.Call(ms) }

func (*service) Status() int { return 1 }

func (*service) Remote(ctx context.Context) string {
	return gethrpc.PeerInfoFromContext(ctx).RemoteAddr
}

type unobserved struct{}

func (unobserved) Refused(string, overload.Class) {}
func (unobserved) Budget(string, float64)         {}

// world has three seats.
type world struct {
	*Door
	*service
	server *gethrpc.Server
}

func newWorld(t testing.TB, rate float64) world {
	gate := overload.New(clock.SystemClock, 1, []string{"901"}, unobserved{})
	w := world{New(Config{Gate: gate, Clock: clock.SystemClock, Credit: credit.NewBook(time.Now), Rate: rate}), new(service), gethrpc.NewServer()}
	for _, namespace := range []string{"eth", "sharedseq", "health"} {
		require.NoError(t, w.server.RegisterName(namespace, w.service))
	}
	w.server.SetBatchLimits(maxBatch, 0)
	w.server.SetRecorder(w.Recorder(overload.Common, ration.NewAnswers(ration.MaxHeld, ration.Terms{}).Recorder(nil)))
	return w
}

func call(method string, params ...any) string {
	text, _ := json.Marshal(append([]any{}, params...))
	return fmt.Sprintf(`{"jsonrpc":"2.0","id":7,"method":%q,"params":%s}`, method, text)
}

func batch(n int, call string) string { return "[" + strings.Repeat(call+",", n-1) + call + "]" }

var read = call("eth_getBalance")

func (w world) upload(from, path string, body io.Reader) *httptest.ResponseRecorder {
	r, out := httptest.NewRequest(http.MethodPost, path, body), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	r.RemoteAddr = from
	w.Handler(w.server).ServeHTTP(out, r)
	return out
}

func (w world) post(from, body string) *httptest.ResponseRecorder {
	return w.upload(from, "/", strings.NewReader(body))
}

// occupy takes all seats, and the one by which a class may overtake.
func (w world) occupy(t *testing.T, of overload.Class) (leave func()) {
	var seated []*overload.Visit
	for range 3 {
		seated = append(seated, w.cfg.Gate.Visit("", ""))
		require.NoError(t, seated[len(seated)-1].Enter(t.Context(), of, 0))
	}
	return func() {
		for _, v := range seated {
			v.Leave()
		}
	}
}

func TestEveryCallCounts(t *testing.T) {
	for name, body := range map[string]string{
		"a batch that is too long": batch(maxBatch+1, read),
		"unknown methods":          batch(60, call("eth_none")),
		"bad params":               batch(60, call("eth_call", "x")),
		"notifications":            batch(60, `{"jsonrpc":"2.0","method":"eth_getBalance"}`),
		"hidden calls":             batch(200, strings.Replace(read, "method", "METHOD", 1)),
		"calls behind checks":      batch(200, `{"jsonrpc":"2.0","id":1,"method":"health_status","\u006dethod":"eth_getBalance"}`),
	} {
		bubble.Test(t, func(t *testing.T) {
			w, began := newWorld(t, 10), time.Now()
			w.post(alice, body)
			w.post(alice, read)
			require.GreaterOrEqual(t, time.Since(began), time.Second, name)
			require.LessOrEqual(t, float64(w.calls.Load()), 10*(burstTime+time.Since(began)).Seconds()+20, name)
		})
	}
	bubble.Test(t, func(t *testing.T) {
		w, began := newWorld(t, 10), time.Now()
		for range 51 {
			w.post(alice, "[0,0,0]")
		}
		require.Equal(t, time.Second, time.Since(began), "what is no call at all")
	})
}

func TestQuota(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, began := newWorld(t, 10), time.Now()
		require.NotContains(t, w.post("[::ffff:192.0.2.1]:2", batch(100, read)).Body.String(), "error", "a batch gets a whole answer")
		require.NotContains(t, w.post("[2001:db8::1]:1", batch(100, read)).Body.String(), "error")
		for _, free := range []string{bob, "[2001:db8:0:1::1]:1", loopback, loopback, "trusted:" + alice, "trusted:" + alice} {
			require.Equal(t, http.StatusOK, w.post(free, batch(100, read)).Code, free)
		}
		require.Equal(t, http.StatusOK, w.post(alice, call("health_status")).Code)
		require.Equal(t, began, time.Now())

		refused := w.post(alice, read)
		require.Equal(t, http.StatusTooManyRequests, refused.Code)
		require.JSONEq(t, `{"jsonrpc":"2.0","id":7,"error":{"code":-32005,"message":"too many requests of 192.0.2.1/32: it may make 10 calls a second: slow down",
			"data":{"kind":"rate","code":-38113}}}`, refused.Body.String())
		require.Equal(t, http.StatusTooManyRequests, w.post("[2001:db8::2]:1", read).Code, "one user's network")
		time.Sleep(3 * time.Second)
		require.Equal(t, http.StatusOK, w.post(alice, read).Code)
	})
}

func TestRefusalIsOneThatLibrariesRetry(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		leave := w.occupy(t, overload.Paid)
		const fault = `"error":{"code":-32005,"message":"this node is overloaded, and has not run the request: send it again in a second, or use another node","data":{"kind":"rate","code":-38113}}}`
		for body, want := range map[string]string{
			read: `{"jsonrpc":"2.0","id":7,` + fault,
			"[" + read + `,{"id":"b","method":"eth_call"}]`: `[{"jsonrpc":"2.0","id":7,` + fault + `,{"jsonrpc":"2.0","id":"b",` + fault + "]",
			batch(1000, read): `{"jsonrpc":"2.0","id":null,` + fault,
			batch(1000, "{}"): `{"jsonrpc":"2.0","id":null,` + fault,
			"{":               `{"jsonrpc":"2.0","id":null,` + fault,
		} {
			refused := w.post(alice, body)
			require.Equal(t, http.StatusTooManyRequests, refused.Code)
			require.Equal(t, "01", refused.Header().Get("Retry-After"))
			require.JSONEq(t, want, refused.Body.String())
		}
		require.Zero(t, w.calls.Load())
		require.Equal(t, http.StatusOK, w.upload(alice, "/eth/901/", strings.NewReader(read)).Code, "another lane")
		forged := `{"jsonrpc":"2.0","id":1,"method":"sharedseq_status","METHOD":"eth_call","params":[1]}`
		require.Contains(t, w.post(loopback, forged).Body.String(), "overloaded")
		var strangers sync.WaitGroup
		for _, check := range []string{"", call("sharedseq_status"), call("health_status")} {
			require.Equal(t, http.StatusOK, w.post(loopback, check).Code, "the operator's checks need no free seat")
			strangers.Go(func() { assert.Equal(t, http.StatusOK, w.post(alice, check).Code, "checks outlast reads and sends") })
		}
		time.Sleep(4500 * time.Millisecond)
		leave()
		strangers.Wait()
	})
}

func TestSendsOfThoseWhoPayAreRefusedLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		send := func(gas uint64, earned uint64) string {
			key, _ := crypto.GenerateKey()
			w.cfg.Credit.EarnFor(credit.Sends, crypto.PubkeyToAddress(key.PublicKey), earned)
			raw, _ := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(901)), &types.LegacyTx{Gas: gas}).MarshalBinary()
			return call("eth_sendRawTransaction", fmt.Sprintf("%#x", raw), 100)
		}
		var refused atomic.Int64
		for i := range 1000 { // all behind one proxy, and three times what fits
			go func() {
				if w.post(fmt.Sprint("127.0.0.1:", i), send(16_000_000, 21_000)).Code != http.StatusOK {
					refused.Add(1)
				}
			}()
			time.Sleep(10 * time.Millisecond)
			if i > 200 && i%100 == 99 {
				go func() {
					began := time.Now()
					assert.Equal(t, http.StatusOK, w.post("127.0.0.1:2000", send(50_000, 21_000)).Code)
					assert.Less(t, time.Since(began), 300*time.Millisecond)
				}()
			}
		}
		time.Sleep(time.Minute)
		require.Greater(t, refused.Load(), int64(500))
	})
}

func TestOperatorsChecksWaitBehindNoStrangers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		require.NoError(t, w.server.RegisterName("sharedseq", slowStatus{}))
		status := func(from string, ms int) string { return w.post(from, call("sharedseq_status", ms)).Body.String() }
		status(loopback, 100) // as if it had been preempted, which makes its next one look dear
		var strangers sync.WaitGroup
		for i := range 3000 {
			strangers.Go(func() { status(fmt.Sprintf("[2001:db8:%x::1]:1", i), 10) })
		}
		synctest.Wait()
		began := time.Now()
		require.Contains(t, status(loopback, 1), `"result"`)
		require.Less(t, time.Since(began), time.Second)
		strangers.Wait()
		require.Less(t, time.Since(began), 6*time.Second, "nor do theirs pile up")
	})
}

func TestLargeReadsWaitAmongSimulations(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		defer w.occupy(t, overload.Simulation)()
		for _, small := range []string{read, call("sharedseq_status")} {
			require.Equal(t, http.StatusOK, w.post(alice, batch(10, small)).Code, "it overtakes them")
			require.Equal(t, http.StatusTooManyRequests, w.post(alice, batch(100, small)).Code)
		}
	})
}

func TestLargeUploadsShareARate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, began := newWorld(t, 0), time.Now()
		const seconds = 2
		junk := strings.Repeat("x", 1<<20)
		var uploads sync.WaitGroup
		for range (roomSize + seconds*int(w.uploads.Limit())) / len(junk) {
			uploads.Go(func() { w.post(alice, junk) })
		}
		synctest.Wait()
		require.Equal(t, http.StatusOK, w.post(bob, read).Code)
		require.Zero(t, time.Since(began), "a small request does not wait")
		uploads.Wait()
		require.InDelta(t, seconds, time.Since(began).Seconds(), 0.2)
	})
}

type slowStatus struct{}

func (slowStatus) Status(ms time.Duration) int {
	time.Sleep(ms * time.Millisecond)
	return 1
}

func TestLongBatchHoldsNobodyUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		for range 3 {
			go w.post(alice, batch(100, call("eth_call", 100)))
		}
		synctest.Wait()
		began := time.Now()
		require.Equal(t, http.StatusOK, w.post(bob, call("eth_call", 0)).Code)
		require.LessOrEqual(t, time.Since(began), 100*time.Millisecond)
		time.Sleep(time.Minute)
	})
}

type stalledReader struct {
	*httptest.ResponseRecorder
	end chan struct{}
}

func (r stalledReader) Write([]byte) (int, error) {
	<-r.end
	return 0, io.ErrClosedPipe
}

func TestSlowReadersHaveNoSeats(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, end := newWorld(t, 0), make(chan struct{})
		defer close(end)
		for range 10 {
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(read))
			r.Header.Set("Content-Type", "application/json")
			go w.Handler(w.server).ServeHTTP(stalledReader{httptest.NewRecorder(), end}, r)
		}
		synctest.Wait()
		require.Equal(t, http.StatusOK, w.post(bob, read).Code)
	})
}

func padded(size int) string { return read + strings.Repeat(" ", size-len(read)) }

func TestUnfinishedRequestsMakeWay(t *testing.T) {
	for name, address := range map[string]func(int) string{
		"one address":    func(int) string { return alice },
		"many addresses": func(i int) string { return fmt.Sprintf("198.51.100.%d:1", i) },
	} {
		bubble.Test(t, func(t *testing.T) {
			w, most := newWorld(t, 0), []byte(padded(maxRequest-1))
			rest, finish := io.Pipe()
			var served atomic.Int64
			var uploads sync.WaitGroup
			for i := range 20 {
				uploads.Go(func() {
					if w.upload(address(i), "/", io.MultiReader(bytes.NewReader(most), rest)).Code == http.StatusOK {
						served.Add(1)
					}
				})
				time.Sleep(time.Second) // for its bytes to arrive
			}
			synctest.Wait()
			held := 0
			for b := range w.room.waiting {
				held += b.size
			}
			require.LessOrEqual(t, held, roomSize+20*free, name)
			require.Equal(t, http.StatusOK, w.post(bob, padded(4<<20)).Code, name)
			finish.Close()
			uploads.Wait()
			require.EqualValues(t, 5, served.Load(), name)
			require.Zero(t, w.room.total, name)
			require.Empty(t, w.room.byCaller, name)
		})
	}
}

func TestRequestsThatRunKeepTheirRoom(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		require.True(t, w.room.begin("").reserve(roomSize+free))
		require.Contains(t, w.post(bob, padded(modest+1)).Body.String(), "too many large requests")
		require.Equal(t, http.StatusOK, w.post(bob, padded(modest)).Code)
		require.True(t, w.room.begin("").reserve(modest))
		for w.room.begin("").reserve(free + 1000) {
		}
		require.Equal(t, http.StatusOK, w.post(bob, padded(free)).Code)
	})
}

func TestLargestRequest(t *testing.T) {
	w := newWorld(t, 0)
	server := httptest.NewServer(w.Handler(w.server))
	defer server.Close()
	for size, want := range map[int]int{maxRequest: http.StatusOK, maxRequest + 1: http.StatusRequestEntityTooLarge, 4 * maxRequest: http.StatusRequestEntityTooLarge} {
		for _, body := range []io.Reader{strings.NewReader(padded(size)), io.MultiReader(strings.NewReader(padded(size)))} {
			answer, err := server.Client().Post(server.URL, "application/json", body)
			require.NoError(t, err)
			require.NoError(t, answer.Body.Close())
			require.Equal(t, want, answer.StatusCode, size)
		}
	}
}

func FuzzScan(f *testing.F) {
	for _, seed := range []string{read, batch(3, call("eth_sendRawTransaction", "0x02"+strings.Repeat("f8", 100))), `"method"`, `[{"id":`, ""} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		class, counted := scan(request)
		require.True(t, counted > 0 || class == overload.Check)
		require.False(t, pays(credit.NewBook(time.Now), request))
		out := httptest.NewRecorder()
		refuse(out, http.StatusTooManyRequests, overload.ErrBusy, request)
		require.True(t, json.Valid(out.Body.Bytes()))
		require.Less(t, out.Body.Len(), 300+16*len(request))
	})
}

func TestBodyKeepsItsBytes(t *testing.T) {
	rng := rand.New(rand.NewSource(1))
	for range 200 {
		b, want := newRoom().begin(""), make([]byte, rng.Intn(1<<rng.Intn(18))+1)
		rng.Read(want)
		for part := range slices.Chunk(want, 1+rng.Intn(1<<rng.Intn(16))) {
			_, _ = b.Write(part)
		}
		b.peek()
		got := b.handOver()
		require.True(t, bytes.Equal(want, got))
	}
}
