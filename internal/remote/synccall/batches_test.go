package synccall_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// These are op-node's defaults.
const rateLimit, rateBurst = 100, 400

type unobserved struct{}

func (unobserved) Refused(string, overload.Class) {}
func (unobserved) Budget(string, float64)         {}

// door stands between a gateway and its users.
type door struct {
	mu sync.Mutex
	// visitor is the address that users seem to have. The loopback, which they really have, has no rate limit.
	visitor string
	// onRetry runs before a user gets the status 429.
	onRetry func()
}

func (d *door) set(visitor string, onRetry func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.visitor, d.onRetry = visitor, onRetry
}

func (d *door) before(gateway http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		d.mu.Lock()
		visitor, onRetry := d.visitor, d.onRetry
		d.mu.Unlock()
		if visitor != "" {
			r.RemoteAddr = visitor
		}
		if onRetry == nil {
			gateway.ServeHTTP(out, r)
			return
		}
		answer := httptest.NewRecorder()
		gateway.ServeHTTP(answer, r)
		if answer.Code == http.StatusTooManyRequests {
			onRetry()
		}
		maps.Copy(out.Header(), answer.Header())
		out.WriteHeader(answer.Code)
		answer.Body.WriteTo(out)
	})
}

const stranger = "192.0.2.1:1000"

// reply is one of a batch.
type reply struct {
	Result json.RawMessage
	Error  *struct{ Code int }
}

func (r reply) retried() bool { return r.Error != nil && r.Error.Code == client.CodeRate }

func (r reply) String() string { return fmt.Sprint(string(r.Result), r.Error) }

func (n *node) batch(chain uint64, requests ...request) (status int, replies []reply) {
	var calls []object
	for i, r := range requests {
		calls = append(calls, object{"jsonrpc": "2.0", "id": i, "method": r[0], "params": r[1:]})
	}
	url := n.url
	if chain != chainA {
		url = n.rollups[chain].HTTPEndpoint()
	}
	response := must(http.Post(url, "application/json", bytes.NewReader(must(json.Marshal(calls))))) //nolint:bodyclose // below
	defer response.Body.Close()
	require.NoError(n.t, json.NewDecoder(response.Body).Decode(&replies))
	require.Len(n.t, replies, len(requests))
	return response.StatusCode, replies
}

// spendAllowance leaves the stranger so many requests.
func (n *node) spendAllowance(left int) {
	n.clock.AdvanceTime(rateBurst / rateLimit * time.Second)
	status, _ := n.batch(chainA, slices.Repeat([]request{plainRead}, rateBurst-left)...)
	require.Equal(n.t, http.StatusOK, status)
}

// catchUp makes empty blocks until the chains are level with the clock.
func (n *node) catchUp() {
	for int64(n.rollups[chainB].head.Time) < n.clock.Now().Unix() {
		n.seal()
	}
	n.clock.AdvanceTime(max(0, time.Unix(int64(n.rollups[chainB].head.Time), 0).Sub(n.clock.Now())))
}

var (
	plainRead  = request{"eth_getBalance", common.Address{9}, "latest"}
	remoteRead = request{"eth_call", object{"to": counts}, "latest"}
)

func TestBatchWithADeadNeighbour(t *testing.T) {
	n := newNode(t, 0)
	statusOf := func(requests ...request) int {
		status, replies := n.batch(chainA, requests...)
		for i, r := range requests {
			require.Equal(t, r[0] == "eth_call", replies[i].retried(), "%v: %v", r, replies[i])
		}
		return status
	}
	neighbour := n.rollups[chainB].wires
	n.catchUp()
	neighbour.suffer(ailments{away: true})
	n.clock.AdvanceTime(time.Duration(n.rollups[chainB].Rollup.BlockTime+9) * time.Second)
	require.Equal(t, http.StatusTooManyRequests, statusOf(plainRead, remoteRead), "a short trouble")
	n.clock.AdvanceTime(time.Second)
	require.Equal(t, http.StatusOK, statusOf(plainRead, remoteRead), "the chain's block is ten seconds overdue")
	require.Equal(t, http.StatusTooManyRequests, statusOf(remoteRead, remoteRead), "there is no good answer to lose")

	neighbour.suffer(ailments{})
	n.catchUp()
	_, replies := n.batch(chainA, plainRead, remoteRead)
	require.Nil(t, replies[1].Error)

	// Only its RPC is down now, and each page asks something else.
	neighbour.suffer(ailments{away: true})
	began := n.clock.Now()
	for i := range 12 {
		read, lasted := request{"eth_call", object{"to": counts, "data": common.Hash{byte(i)}}, "0x1"}, n.clock.Since(began)
		require.Equal(t, lasted >= 10*time.Second, statusOf(read, plainRead) == http.StatusOK, "after %s", lasted)
		n.clock.AdvanceTime(time.Second)
		n.catchUp()
	}
}

func TestRateLimit(t *testing.T) {
	n := newNode(t, 0)
	n.door.set(stranger, nil)
	n.spendAllowance(0)
	status, replies := n.batch(chainA, slices.Repeat([]request{plainRead, plainRead, plainRead, remoteRead}, rateLimit/2)...)
	require.Equal(t, http.StatusOK, status)
	require.False(t, slices.ContainsFunc(replies, reply.retried), "a batch overdraws the quota")

	status, replies = n.batch(chainA, plainRead, remoteRead)
	require.Equal(t, http.StatusTooManyRequests, status)
	require.True(t, replies[0].retried() && replies[1].retried())
	require.NoError(t, n.gateway.Client().Call(nil, "eth_call", remoteRead[1:]...), "the refusal has taken a second, and so repaid the rest")
}

// These are rounds of TestGatewayIsLikeOneChain.

func (o *twins) drawBatch() (requests []request) {
	for range 2 + o.rng.Intn(12) {
		requests = append(requests, o.drawRead([]string{"eth_call"}, slices.Concat(remoteApps, homeApps)))
	}
	return slices.Insert(requests, o.rng.Intn(len(requests)), plainRead)
}

// likeEthers repeats a batch after the status 429, and requires the oracle's answers. It returns how many calls got none.
func (o *twins) likeEthers(requests []request) (failed int) {
	o.t.Helper()
	_, want := o.batch(single, requests...)
	status, got := o.batch(chainA, requests...)
	for waited := 0; status != http.StatusOK; waited += 2 {
		require.Equal(o.t, http.StatusTooManyRequests, status)
		require.Less(o.t, waited, 10, "good answers have waited for a lasting trouble: %v", got)
		o.clock.AdvanceTime(2 * time.Second)
		status, got = o.batch(chainA, requests...)
	}
	for i, r := range requests {
		if got[i].retried() {
			require.Contains(o.t, remoteApps, r[1].(object)["to"])
			failed++
		} else {
			require.Equal(o.t, want[i].String(), got[i].String(), "%v", r)
		}
	}
	return failed
}

func (o *twins) batches() {
	require.Zero(o.t, o.likeEthers(o.drawBatch()))
	o.tell("chain B is down")
	o.rollups[chainB].wires.suffer(ailments{away: true})
	o.likeEthers(o.drawBatch())
	o.heal(chainB)
	require.Zero(o.t, o.likeEthers(o.drawBatch()))
}

func (o *twins) rateLimited() {
	o.tell("the users have a rate limit")
	o.door.set(stranger, nil)
	defer o.door.set("", nil)
	o.spendAllowance(o.rng.Intn(100))
	for range 10 {
		r := o.drawRead(anyRead, slices.Concat(remoteApps, homeApps))
		if !o.answeredOrRetried(r) {
			_, err := o.ask(chainA, r)
			require.ErrorContains(o.t, err, "429 Too Many", "ethers goes by the status")
			o.clock.AdvanceTime(time.Duration(o.rng.Intn(300)) * time.Millisecond)
		}
	}
	require.Zero(o.t, o.likeEthers(o.drawBatch()))
}
