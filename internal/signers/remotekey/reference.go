// Package remotekey signs with keys that other programs hold: Web3Signer, op-signer, and CometBFT's remote signers. A key file
// names such a key with a Reference. No signer is trusted: every signature is checked.
package remotekey

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

// The protocols of signers.
const (
	Web3Signer = "web3signer"
	OpSigner   = "op-signer"
	Privval    = "privval"
)

const (
	defaultTimeout = 2 * time.Second
	maxTimeout     = 10 * time.Second // several calls in a row must not wake the watchdog of consensus
	maxBytes       = 1 << 20          // of files and answers
)

// Reference is the content of a key file whose key is elsewhere. It has the public part, so a node starts without its signer.
type Reference struct {
	Signer    string `json:"signer"`
	URL       string `json:"url"`
	Address   string `json:"address,omitempty"`
	PublicKey string `json:"publicKey,omitempty"` // for Privval, in place of Address
	TLS       *TLS   `json:"tls,omitempty"`
	Timeout   string `json:"timeout,omitempty"`
	// LargeVotes says that a Privval signer reads requests above 1,024 bytes, on which tmkms 0.14 hangs up.
	LargeVotes bool `json:"largeVotes,omitempty"`
}

// TLS names PEM files: the signer's authority, and this client's certificate and key.
type TLS struct {
	CA   string `json:"ca,omitempty"`
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// Read is keyfile.Read for a file that may have a Reference. It connects to nobody.
func Read(path string, password keyfile.Password) (keys.Key, error) {
	secret, err := keyfile.Read(path, password)
	if !errors.Is(err, keyfile.ErrRemote) {
		return keys.Local(secret), err
	}
	data, err := input.File(path, maxBytes)
	if err != nil {
		return nil, err
	}
	var r Reference
	if err := input.JSON(data, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	key, err := r.Key()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

func (r *Reference) timeout() (time.Duration, error) {
	if r.Timeout == "" {
		return defaultTimeout, nil
	}
	d, err := time.ParseDuration(r.Timeout)
	if err != nil || d <= 0 || d > maxTimeout {
		return 0, fmt.Errorf("timeout %.40q: expected a duration such as 500ms, at most %s", r.Timeout, maxTimeout)
	}
	return d, nil
}

// checkHTTP refuses credentials in the URL, as errors quote it.
func (r *Reference) checkHTTP() error {
	switch u, err := url.Parse(r.URL); {
	case r.Signer != Web3Signer && r.Signer != OpSigner:
		return fmt.Errorf("signer %.40q: expected %s or %s for this key", r.Signer, Web3Signer, OpSigner)
	case r.PublicKey != "" || r.LargeVotes:
		return fmt.Errorf("publicKey and largeVotes are for %s: expected only the key's address", Privval)
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "":
		return errors.New("url: expected http[s]://<host>[:<port>][/<path>], without credentials or a query")
	case r.TLS != nil && u.Scheme != "https":
		return errors.New("tls has no effect: expected a url with https")
	case r.TLS != nil && r.Signer == OpSigner && (r.TLS.CA == "" || r.TLS.Cert == ""):
		return fmt.Errorf("tls: %s knows clients by their certificates: expected ca, cert and key", OpSigner)
	}
	return nil
}

func (r *Reference) publicKey() ([]byte, error) {
	key, err := hex.DecodeString(strings.TrimPrefix(r.PublicKey, "0x"))
	if err != nil {
		key, err = base64.StdEncoding.DecodeString(r.PublicKey)
	}
	if err != nil || len(key) != ed25519.PublicKeySize {
		return nil, errors.New("publicKey: expected the 32 bytes of an ed25519 public key, in hex or base64")
	}
	return key, nil
}

// config reads the client's certificate anew for each connection, so that it can be renewed without a restart.
func (t *TLS) config() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if t == nil {
		return cfg, nil
	}
	for _, path := range []string{t.CA, t.Cert, t.Key} {
		if path != "" && !filepath.IsAbs(path) {
			return nil, fmt.Errorf("%.80q: expected an absolute path", path)
		}
	}
	if t.CA != "" {
		authority, err := input.File(t.CA, maxBytes)
		if err != nil {
			return nil, err
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(authority) {
			return nil, fmt.Errorf("%s: expected a certificate in PEM", t.CA)
		}
	}
	if (t.Cert == "") != (t.Key == "") {
		return nil, errors.New("expected both cert and key, or neither")
	}
	if t.Cert == "" {
		return cfg, nil
	}
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
		return &pair, err
	}
	_, err := cfg.GetClientCertificate(nil)
	return cfg, err
}
