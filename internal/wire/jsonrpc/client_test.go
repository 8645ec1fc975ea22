package jsonrpc

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

type service struct {
	hung     chan struct{}
	released chan struct{}
	calls    atomic.Int32
}

func (*service) Echo(v json.RawMessage) json.RawMessage { return v }
func (*service) Text(v json.RawMessage) string          { return string(v) }
func (*service) Nothing()                               {}
func (*service) Fail() error                            { return &rpc.JsonError{Code: 3, Message: "reverted", Data: "0x01"} }

func (s *service) Hang(ctx context.Context) {
	s.calls.Add(1)
	s.hung <- struct{}{}
	<-ctx.Done()
}

func (s *service) Await(ctx context.Context) {
	select {
	case <-s.released:
	case <-ctx.Done():
	}
}

// server is go-ethereum's. Its connections can be cut.
type server struct {
	net.Listener
	service
	addr  string
	conns chan *serverConn
}

func (s *server) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	accepted := &serverConn{Conn: c}
	s.conns <- accepted
	return accepted, nil
}

func serve(t testing.TB, transport string) *server {
	s := &server{service: service{hung: make(chan struct{}, 1), released: make(chan struct{})}, conns: make(chan *serverConn, 100)}
	handler := rpc.NewServer()
	handler.SetBatchLimits(100, 0)
	require.NoError(t, handler.RegisterName("test", &s.service))
	t.Cleanup(handler.Stop)
	if transport == "ws" {
		web := httptest.NewUnstartedServer(handler.WebsocketHandler(nil))
		s.Listener, web.Listener = web.Listener, s
		web.Start()
		t.Cleanup(web.Close)
		s.addr = "ws" + strings.TrimPrefix(web.URL, "http")
		return s
	}
	dir, err := os.MkdirTemp("", "ipc") //nolint:usetesting // a test's own directory can be too long for a socket
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s.addr = filepath.Join(dir, "s")
	s.Listener, err = net.Listen("unix", s.addr)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	go func() { _ = handler.ServeListener(s) }()
	return s
}

func (s *server) clients(t testing.TB) (ours, theirs Client) {
	ours, err := Dial(t.Context(), s.addr, Options{})
	require.NoError(t, err)
	t.Cleanup(ours.Close)
	theirs, err = rpc.Dial(s.addr)
	require.NoError(t, err)
	t.Cleanup(theirs.Close)
	return ours, theirs
}

func onBoth(t *testing.T, test func(t *testing.T, s *server)) {
	for _, transport := range []string{"ws", "ipc"} {
		t.Run(transport, func(t *testing.T) { test(t, serve(t, transport)) })
	}
}

func payload(txs int) *eth.ExecutionPayload {
	rng := rand.New(rand.NewSource(1))
	p := &eth.ExecutionPayload{
		StateRoot: eth.Bytes32{1}, LogsBloom: eth.Bytes256{2}, GasLimit: 3, ExtraData: []byte{4}, BaseFeePerGas: eth.Uint256Quantity{5, 6},
		Withdrawals: &types.Withdrawals{}, BlobGasUsed: new(eth.Uint64Quantity), WithdrawalsRoot: &common.Hash{7},
	}
	for range txs {
		tx := make([]byte, 120)
		rng.Read(tx)
		p.Transactions = append(p.Transactions, tx)
	}
	return p
}

func TestSameAsGoEthereum(t *testing.T) {
	calls := func() []rpc.BatchElem {
		attrs := &eth.PayloadAttributes{Withdrawals: &types.Withdrawals{}, EIP1559Params: &eth.Bytes8{1}, MinBaseFee: new(uint64), NoTxPool: true}
		var all []rpc.BatchElem
		for _, c := range [][2]any{
			{payload(3000), new(*eth.ExecutionPayload)}, {attrs, new(eth.PayloadAttributes)},
			{[]any{nil, (*common.Hash)(nil), (*eth.PayloadAttributes)(nil)}, new([]*common.Hash)},
			{map[common.Address][]common.Hash{{1}: {{2}}}, new(map[common.Address][]common.Hash)},
			{rpc.BlockNumberOrHashWithHash(common.Hash{1}, false), new(rpc.BlockNumberOrHash)},
			{(*hexutil.Big)(common.Big257), new(*hexutil.Big)}, {"a \"b\"\n\\ü", new(string)},
			{map[string]hexutil.Uint{"pending": 7}, new(struct{ Pending hexutil.Uint })},
		} {
			all = append(all, rpc.BatchElem{Method: "test_echo", Args: c[:1], Result: c[1]}, rpc.BatchElem{Method: "test_text", Args: c[:1], Result: new(string)})
		}
		for _, method := range []string{"test_nothing", "test_fail", "test_unknown", "test_echo"} {
			all = append(all, rpc.BatchElem{Method: method, Result: new(*types.Header)})
		}
		return all
	}
	onBoth(t, func(t *testing.T, s *server) {
		ours, theirs := s.clients(t)
		want, batch, single := calls(), calls(), calls()
		require.NoError(t, theirs.BatchCallContext(t.Context(), want))
		require.NoError(t, ours.BatchCallContext(t.Context(), batch))
		var wg sync.WaitGroup
		for i, c := range single {
			wg.Go(func() { single[i].Error = ours.CallContext(t.Context(), c.Result, c.Method, c.Args...) })
		}
		wg.Wait()
		for i := range want {
			require.Equal(t, want[i], batch[i])
			require.Equal(t, want[i], single[i])
		}

		tooMany := make([]rpc.BatchElem, 101)
		for i := range tooMany {
			tooMany[i].Method = "test_nothing"
		}
		require.NoError(t, ours.BatchCallContext(t.Context(), tooMany))
		require.ErrorContains(t, tooMany[0].Error, "batch too large")
		require.ErrorIs(t, tooMany[100].Error, rpc.ErrMissingBatchResponse)
	})
}

// A call that gets no answer ends with its context, its connection or its client, and is not repeated.
func TestCallsEnd(t *testing.T) {
	onBoth(t, func(t *testing.T, s *server) {
		c, _ := s.clients(t)
		hang := func(ctx context.Context, end func()) error {
			failed := make(chan error)
			go func() { failed <- c.CallContext(ctx, nil, "test_hang") }()
			<-s.hung
			require.NoError(t, c.CallContext(t.Context(), nil, "test_nothing"))
			end()
			return <-failed
		}
		ctx, cancel := context.WithCancel(t.Context())
		require.ErrorIs(t, hang(ctx, cancel), context.Canceled)
		require.Empty(t, c.(*client).conn.Load().waiting)

		err := hang(t.Context(), func() { (<-s.conns).Close() })
		require.Error(t, err)
		_, answered := errors.AsType[rpc.Error](err)
		require.False(t, answered)

		require.ErrorIs(t, hang(t.Context(), c.Close), rpc.ErrClientQuit)
		require.ErrorIs(t, c.CallContext(t.Context(), nil, "test_nothing"), rpc.ErrClientQuit)
		require.EqualValues(t, 3, s.calls.Load())
	})
}

// What parse takes, the standard library reads in the same way.
func FuzzParse(f *testing.F) {
	f.Add(uint64(1), []byte(`{"a":["0x01",null,1e3,"\"]"]}`))
	f.Add(uint64(1<<63), []byte(`1},{"id":null,"error":{"code":-1,"message":"x"}`))
	f.Fuzz(func(t *testing.T, id uint64, result []byte) {
		_, _ = parse(result)
		text, err := json.Marshal([]map[string]any{{"jsonrpc": "2.0", "id": id, "result": json.RawMessage(result)}})
		if err != nil {
			return
		}
		var want []message
		require.NoError(t, json.Unmarshal(text, &want))
		got, err := parse(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}

// BenchmarkClients sends a block there and back. The times include the server's, which is the same for both.
func BenchmarkClients(b *testing.B) {
	ours, theirs := serve(b, "ws").clients(b)
	p := payload(1500)
	var took [2]time.Duration
	for b.Loop() {
		for i, c := range []Client{ours, theirs} {
			began := time.Now()
			require.NoError(b, c.CallContext(b.Context(), new(eth.ExecutionPayload), "test_echo", p))
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[0])/float64(took[1]), "ours/go-ethereum")
}
