package listen

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

type secured struct {
	net.Listener
	config *tls.Config
}

func (s secured) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	from, to := c.RemoteAddr().(caller).IP, c.LocalAddr().(*net.TCPAddr).IP
	if !from.IsLoopback() && !from.Equal(to) {
		return tls.Server(c, s.config), nil
	}
	// The first byte is awaited by the connection's own goroutine, under the server's deadline.
	return &either{c, sync.OnceValue(func() net.Conn {
		const handshake = 0x16
		plain := buffered{c, bufio.NewReaderSize(c, 16)}
		if first, err := plain.in.Peek(1); err == nil && first[0] == handshake {
			return tls.Server(plain, s.config)
		}
		return plain
	})}, nil
}

// either speaks TLS if its caller does.
type either struct {
	net.Conn
	chosen func() net.Conn
}

func (e *either) Read(p []byte) (int, error)  { return e.chosen().Read(p) }
func (e *either) Write(p []byte) (int, error) { return e.chosen().Write(p) }

type buffered struct {
	net.Conn
	in *bufio.Reader
}

func (b buffered) Read(p []byte) (int, error) { return b.in.Read(p) }

// withoutHandshakes keeps strangers and port checks from filling the log.
type withoutHandshakes struct{ slog.Handler }

func (h withoutHandshakes) Handle(ctx context.Context, r slog.Record) error {
	if strings.Contains(r.Message, "TLS handshake error") {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// SelfSigned makes a certificate for host names and IP addresses, and its key, in PEM. It is no authority: who trusts it
// trusts this server alone.
func SelfSigned(names []string, now time.Time) (cert, key []byte, _ error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: "op-node " + rand.Text()}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true,
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	if cert, err = x509.CreateCertificate(rand.Reader, c, c, private.Public(), private); err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), err
}
