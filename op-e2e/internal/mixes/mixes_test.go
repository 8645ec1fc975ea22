package mixes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

var testAccounts = sync.OnceValue(newAccounts)

func testWorld() *world {
	return &world{
		accounts: testAccounts(), chains: []uint64{901, 902}, heavy: map[uint64]*types.Receipt{901: {}, 902: {}},
		included: func(common.Hash) bool { return false }, purses: map[purseOf]*purse{},
	}
}

func testSender(f Flow, url string) *sender {
	return newSender(f, testWorld(), url, rand.New(rand.NewPCG(1, 1)))
}

func TestASeedGivesTheSameMix(t *testing.T) {
	again := Draw(7)
	require.Equal(t, Draw(7), again)
	require.NotEqual(t, Draw(7).Flows, Draw(8).Flows)
	for _, f := range Draw(7).Flows {
		first, second := testSender(f, ""), testSender(f, "")
		require.Equal(t, first.body(0), second.body(0), f.Kind)
	}
}

func TestTwentySeedsDrawAllKindsPathsAndManners(t *testing.T) {
	seen := map[any]bool{}
	for seed := uint64(1); seed <= 20; seed++ {
		for _, f := range Draw(seed).Flows {
			require.Less(t, f.From, f.To)
			seen[f.Kind], seen[f.Path], seen[f.Manner], seen[f.Socket] = true, true, true, true
		}
	}
	for _, k := range kinds {
		require.True(t, seen[k.name], k.name)
	}
	for _, want := range []any{root, gateway, session, orderly, hangsUp, readsSlow, unfinished, headless, true, false} {
		require.True(t, seen[want], want)
	}
}

func TestCallsAreJSON(t *testing.T) {
	for _, k := range kinds {
		for _, path := range k.paths {
			body := testSender(Flow{Kind: k.name, Path: path, Size: 0.5, Batch: 20}, "").body(0)
			require.Equal(t, k.name != "broken JSON", json.Valid(body), "%s at %s", k.name, path)
		}
	}
}

func TestAPayerRepeatsItsTransactionUntilItIsIncluded(t *testing.T) {
	w := testWorld()
	nonce := func() uint64 {
		tx := new(types.Transaction)
		require.NoError(t, tx.UnmarshalBinary(w.paying(w.payers[0], devnet.Tx{Chain: 901})))
		return tx.Nonce()
	}
	require.Equal(t, []uint64{0, 0}, []uint64{nonce(), nonce()})
	w.included = func(common.Hash) bool { return true }
	require.Equal(t, []uint64{1, 2}, []uint64{nonce(), nonce()})
}

func TestRequestsComeFromTheFlowsAddresses(t *testing.T) {
	for _, socket := range []bool{false, true} {
		ctx, allSeen := context.WithCancel(t.Context())
		var mu sync.Mutex
		seen := map[string]bool{}
		note := func(r *http.Request, body []byte) {
			mu.Lock()
			defer mu.Unlock()
			seen[fmt.Sprint(r.URL.Path, " ", r.Header.Get(caller.Header), " ", json.Valid(body))] = true
			if len(seen) == 3 {
				allSeen()
			}
		}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !socket {
				if body, err := io.ReadAll(r.Body); err == nil {
					note(r, body)
				}
			} else if conn, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
				defer conn.Close()
				if _, body, err := conn.ReadMessage(); err == nil {
					note(r, body)
				}
			}
		}))
		f := Flow{Kind: "reads", Path: gateway, Chain: 1, Socket: socket, Rate: 500, LastRate: 500, Addresses: 3, FirstAddress: 5}
		tally := testSender(f, node.URL).run(ctx, time.Minute)
		allSeen()
		node.Close()
		require.GreaterOrEqual(t, tally.Sent, int64(3))
		mu.Lock()
		require.Equal(t, map[string]bool{"/eth/902 198.19.0.5 true": true, "/eth/902 198.19.0.6 true": true, "/eth/902 198.19.0.7 true": true}, seen)
		mu.Unlock()
	}
}

func TestAnswersAreCounted(t *testing.T) {
	s := new(sender)
	require.NoError(t, s.count(200, strings.NewReader(`{"jsonrpc":"2.0","id":1,"result":"0x"}`)))
	require.NoError(t, s.count(200, strings.NewReader(`[{"jsonrpc":"2.0","id":1,"error":{"code":-32601}}]`)))
	require.NoError(t, s.count(200, strings.NewReader(`{"jsonrpc":"2.0","id":1,"error":{"code":-32005}}`)))
	require.NoError(t, s.count(429, strings.NewReader("")))
	require.Equal(t, []int64{1, 1, 2}, []int64{s.served.Load(), s.failed.Load(), s.refused.Load()})
}

func TestFailed(t *testing.T) {
	grown := func(mb float64) target.Health {
		return target.Health{Latest: 3, Growth: []target.Growth{{Process: "op-node", MB: 10}, {Process: "client 901", MB: mb}}}
	}
	rep := Report{{Mix: Mix{Seed: 1}, Health: grown(500)}}
	require.Empty(t, rep.Failed())
	rep = append(rep, &Result{Mix: Mix{Seed: 2}, Health: grown(501)}, &Result{Mix: Mix{Seed: 3}, Health: target.Health{SetAside: true}})
	require.Equal(t, "seed 2: client 901 has grown by 501 MB: expected at most 500; seed 3: a chain was set aside as slow", rep.Failed())
	require.Contains(t, rep[1].String(), "seed 2: FAILS")
}
