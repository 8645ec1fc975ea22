package rpc

import (
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

func TestLargeBundlesNeedAllowanceOrCredit(t *testing.T) {
	const size = 100 << 10
	still := func() time.Time { return time.Unix(1, 0) }
	book := credit.NewBook(still)
	e := serve(t, Config{SlotSeconds: 1, Credit: book, Now: still}, bundlepool.DefaultConfig(chainA))
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	nonce := uint64(0)
	send := func(bytes int) error {
		nonce++
		raw, err := types.MustSignNewTx(key, types.LatestSignerForChainID(chainA.ID().ToBig()), &types.DynamicFeeTx{
			Nonce: nonce, Gas: 2_000_000, To: &common.Address{1}, GasFeeCap: big.NewInt(1e9), Data: make([]byte, bytes),
		}).MarshalBinary()
		require.NoError(t, err)
		_, err = e.client.SendBundle(t.Context(), args(Transaction(chainA, raw)))
		return err
	}
	for range (512 << 10) / size {
		require.NoError(t, send(size))
	}
	nonce--
	require.NoError(t, send(size), "the last one again")
	require.Equal(t, CodePoolFull, ErrorCode(send(size)))
	require.NoError(t, send(0))

	book.Earn(credit.Work{crypto.PubkeyToAddress(key.PublicKey): size * 3 / 2})
	require.NoError(t, send(size))
	require.ErrorContains(t, send(size), "credit does not cover")
}

func TestLargeRequestsCountForTheirAddress(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		still := func() time.Time { return began }
		api, err := NewAPI(Config{SlotSeconds: 1, Credit: credit.NewBook(still), Now: still, Rate: 10, Burst: 40}, nil, nil, nil, nil, nil)
		require.NoError(t, err)
		server := api.LargeRequests(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		post := func(from string) int {
			r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Repeat(" ", 1<<20))), httptest.NewRecorder()
			r.RemoteAddr = from
			server.ServeHTTP(w, r)
			return w.Code
		}
		require.Equal(t, http.StatusOK, post("192.0.2.1:1"), "although it is more than the burst")
		require.NoError(t, api.limits.admit("192.0.2.1:1", costSimulate, began), "its method is admitted too")
		require.Equal(t, http.StatusTooManyRequests, post("192.0.2.1:1"))
		require.Equal(t, http.StatusOK, post("192.0.2.2:1"))
	})
}

// The middleware takes over a socket's connection, which upstream's handler has wrapped for its logs and metrics.
func TestSocketsWorkBehindLargeRequests(t *testing.T) {
	status := &fakeStatus{status: &Status{Slot: 3}}
	api, err := NewAPI(Config{SlotSeconds: 1, Credit: credit.NewBook(time.Now)}, nil, nil, status, new(fakeAgreement), nil)
	require.NoError(t, err)
	server := httptest.NewServer(newHandler(t, api, oprpc.WithWebsocketEnabled(), oprpc.WithMiddleware(api.LargeRequests)))
	defer server.Close()
	socket, err := Dial(t.Context(), strings.Replace(server.URL, "http", "ws", 1))
	require.NoError(t, err)
	defer socket.Close()
	got, err := socket.Status(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 3, got.Slot)
}
