package listen

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/httputil"
)

// Ports opens listeners. The zero value has no certificate.
type Ports struct {
	Callers
	tls     *tls.Config
	renewal *renewal
}

// WithTLS reads a certificate chain and its key, and again whenever their files change, until Close.
func WithTLS(certFile, keyFile string, l log.Logger) (Ports, error) {
	renewal, err := watchRenewals(certFile, keyFile, l)
	if err != nil {
		return Ports{}, err
	}
	return Ports{tls: &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: renewal.certificate}, renewal: renewal}, nil
}

// CertificateProblem says that the certificate expires soon, or cannot be renewed. It is "" if all is well, and names no file.
func (p Ports) CertificateProblem() string {
	if p.renewal == nil {
		return ""
	}
	return *p.renewal.problem.Load()
}

// CertificateExpired says that callers from other machines refuse the certificate by now.
func (p Ports) CertificateExpired(now time.Time) bool {
	return p.renewal != nil && now.After(p.renewal.pair.Load().Leaf.NotAfter)
}

// Close stops watching the certificate. Call it once.
func (p Ports) Close() {
	if p.renewal != nil {
		p.renewal.stop()
	}
}

// Listen opens a port. With a certificate, callers from other machines have to use TLS. Those on this machine need
// not: execution clients take no authority for their calls of op-node, and few certificates name the loopback.
func (p Ports) Listen(host string, port int, share Share) (net.Listener, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	l = &limited{TCPListener: l.(*net.TCPListener), Callers: p.Callers, share: share, bySource: map[netip.Prefix]int{}}
	if p.tls == nil {
		return l, nil
	}
	return secured{l, p.tls}, nil
}

// Server is a handler on a port.
type Server struct {
	Addr   string
	http   *http.Server
	cancel context.CancelFunc
}

// maxHeaders is in bytes, as Node's servers have it. Headers are held before any handler can count them, and Go's default is a
// megabyte for each connection.
const maxHeaders = 16 << 10

// Serve has the timeouts of upstream's servers, which take no listener.
func (p Ports) Serve(host string, port int, share Share, h http.Handler) (*Server, error) {
	l, err := p.Listen(host, port, share)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := httputil.DefaultTimeouts
	s := &Server{Addr: l.Addr().String(), cancel: cancel, http: &http.Server{
		Handler: p.refuseSurplus(h), ConnContext: withCaller, BaseContext: func(net.Listener) context.Context { return ctx },
		ReadTimeout: t.ReadTimeout, ReadHeaderTimeout: t.ReadHeaderTimeout, WriteTimeout: t.WriteTimeout, IdleTimeout: t.IdleTimeout,
		MaxHeaderBytes: maxHeaders, ErrorLog: slog.NewLogLogger(withoutHandshakes{log.Root().Handler()}, slog.LevelWarn),
	}}
	go func() { _ = s.http.Serve(l) }() // it ends with the listener
	return s, nil
}

// stopTime is how long cancelled requests have for their answers.
const stopTime = time.Second

// Stop closes the port and its connections.
func (s *Server) Stop(ctx context.Context) {
	s.cancel()
	ctx, cancel := context.WithTimeout(ctx, stopTime)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		_ = s.http.Close()
	}
}
