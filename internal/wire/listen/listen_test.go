package listen

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

type counter struct{ calls atomic.Int32 }

func (c *counter) Call() int32 { return c.calls.Add(1) }

func guarded(t testing.TB) (h http.Handler, admin *counter) {
	server, admin := gethrpc.NewServer(), new(counter)
	t.Cleanup(server.Stop)
	require.NoError(t, errors.Join(server.RegisterName("admin", admin), server.RegisterName("open", new(counter))))
	return ByMethod([]string{"open_"}, server, Authenticated([32]byte{1}, "advice", server)), admin
}

func request(h http.Handler, verb, body string, header http.Header) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(verb, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	maps.Copy(r.Header, header)
	h.ServeHTTP(w, r)
	return w
}

const (
	openCall  = `{"jsonrpc":"2.0","id":1,"method":"open_call"}`
	adminCall = `{"jsonrpc":"2.0","id":1,"method":"admin_call"}`
)

func FuzzNoAdministrationWithoutToken(f *testing.F) {
	for _, body := range []string{
		adminCall, "[" + openCall + "," + adminCall + "]", openCall + adminCall, adminCall + openCall, " [null," + adminCall + "]", "[" + openCall + "]" + adminCall,
		`{"jsonrpc":"2.0","method":"admin_call"}`, `{"jsonrpc":"2.0","id":1,"method":"admin_call","METHOD":"open_call"}`,
		`{"jsonrpc":"2.0","id":1,"method":"open_call","method":"\u0061dmin_call"}`, `{"jsonrpc":"2.0","id":1,"method":"admin_call","method":1}`,
	} {
		f.Add(body)
	}
	h, admin := guarded(f)
	f.Fuzz(func(t *testing.T, body string) {
		for _, verb := range []string{http.MethodPost, http.MethodGet, http.MethodOptions} {
			request(h, verb, body, nil)
			require.Zero(t, admin.calls.Load())
		}
	})
}

func TestWhoMayCallWhat(t *testing.T) {
	h, admin := guarded(t)
	token := func(secret byte) http.Header {
		header := http.Header{}
		require.NoError(t, node.NewJWTAuth([32]byte{secret})(header))
		return header
	}
	batch := func(n int) string { return "[" + strings.Repeat(openCall+",", n-1) + openCall + "]" }
	for i, c := range []struct {
		body   string
		header http.Header
		want   string
	}{
		{openCall, nil, `"result":1}`}, {batch(maxBatch), nil, `"result":1001}]`}, {batch(maxBatch + 1), nil, "advice"},
		{adminCall, nil, "advice"}, {adminCall, token(2), "signature is invalid"}, {adminCall, token(1), `"result":1}`},
		{"", http.Header{"Upgrade": {"websocket"}}, "advice"}, {strings.Repeat(" ", maxRequest+1), nil, "at most"},
	} {
		require.Contains(t, request(h, http.MethodPost, c.body, c.header).Body.String(), c.want, "case %d", i)
	}
	require.EqualValues(t, 1, admin.calls.Load())
}

// afar makes its connections seem to come from another machine.
type afar struct{ net.Listener }

type farConn struct{ net.Conn }

func (farConn) RemoteAddr() net.Addr {
	return caller{TCPAddr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}}
}

func (a afar) Accept() (net.Conn, error) {
	c, err := a.Listener.Accept()
	return farConn{c}, err
}

func TestTLS(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	renew := func() (status func(url string) int) {
		cert, key, err := SelfSigned([]string{"127.0.0.1"}, time.Now())
		require.NoError(t, errors.Join(err, os.WriteFile(certFile, cert, 0o600), os.WriteFile(keyFile, key, 0o600)))
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(cert)
		client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
		return func(url string) int {
			answer, err := client.Get(url)
			if err != nil {
				return 0
			}
			defer answer.Body.Close()
			return answer.StatusCode
		}
	}
	_, err := WithTLS(certFile, keyFile, log.Root())
	require.ErrorIs(t, err, fs.ErrNotExist)
	status := renew()
	ports, err := WithTLS(certFile, keyFile, log.Root())
	require.NoError(t, err)
	defer ports.Close()
	ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	near, err := ports.Serve("127.0.0.1", 0, Private, ok)
	require.NoError(t, err)
	defer near.Stop(t.Context())
	silent, err := net.Dial("tcp", near.Addr) // it holds up nobody
	require.NoError(t, err)
	defer silent.Close()
	require.Equal(t, http.StatusOK, status("http://"+near.Addr))
	require.Equal(t, http.StatusOK, status("https://"+near.Addr))

	far := httptest.NewUnstartedServer(ok)
	far.Listener = secured{afar{far.Listener}, ports.tls}
	far.Start()
	defer far.Close()
	require.NotEqual(t, http.StatusOK, status(far.URL))
	require.Equal(t, http.StatusOK, status("https://"+far.Listener.Addr().String()))

	renewed := renew()
	wait.Until(t, func() bool { return renewed("https://"+near.Addr) == http.StatusOK })
	require.Zero(t, status("https://"+near.Addr))
}
