package preflight

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// forwardTarget is where a client sends its transactions.
type forwardTarget struct {
	url    string // empty: it keeps them
	caFile string // empty: it trusts the system's authorities
}

var (
	rethForwardURL = regexp.MustCompile(`(?m)^\s*--rollup\.sequencer=(\S+)`)
	rethCAFile     = regexp.MustCompile(`(?m)^export SSL_CERT_FILE=(.+)$`)
)

// forwarding calls the nodes to which the clients forward, with the certificates that they trust. op-node starts in any case.
func (c *checker) forwarding(ctx context.Context, cfg *config.Config) {
	if c.opts.ClientsDir == "" {
		return
	}
	for _, chain := range cfg.SharedSequencer.Chains {
		to, err := readForwardTarget(c.opts.ClientsDir, chain, cfg.SharedSequencer.Engines[chain].Public != "")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.warn("chain %s: where its client forwards transactions is unknown: %s", chain, withoutOperation(err))
		}
		if to.url != "" {
			c.forwards(ctx, chain, to)
		}
	}
}

func (c *checker) forwards(ctx context.Context, chain sequence.ChainID, to forwardTarget) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	served, err := to.chainID(ctx)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case untrusted:
		c.wrong("chain %s: its client cannot forward transactions: %s: give init that node's certificate with --forward-ca, and one of its names in --forward-to", chain, err)
	case err != nil:
		c.warn("chain %s: the node to which its client forwards transactions cannot be asked: %s: check --forward-to", chain, err)
	case served != chain:
		c.wrong("chain %s: its client forwards transactions to a node of chain %s: correct --forward-to", chain, served)
	default:
		c.fine("chain %s: the node to which its client forwards transactions answers for this chain", chain)
	}
}

func readForwardTarget(dir string, chain sequence.ChainID, unpatched bool) (forwardTarget, error) {
	if !unpatched {
		env, err := envfile.Read(filepath.Join(dir, fmt.Sprintf("op-geth-%s.env", chain)))
		return forwardTarget{env["GETH_ROLLUP_SEQUENCERHTTP"], env["SSL_CERT_FILE"]}, err
	}
	script, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("op-reth-%s.sh", chain)))
	value := func(line *regexp.Regexp) string {
		if match := line.FindSubmatch(script); match != nil {
			return strings.Trim(string(match[1]), `'"`)
		}
		return ""
	}
	return forwardTarget{value(rethForwardURL), value(rethCAFile)}, err
}

func (t forwardTarget) chainID(ctx context.Context) (sequence.ChainID, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		return 0, err
	}
	if t.caFile != "" {
		certificates, err := os.ReadFile(t.caFile)
		if err != nil {
			return 0, err
		}
		roots.AppendCertsFromPEM(certificates)
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	node, err := rpc.DialOptions(ctx, t.url, rpc.WithHTTPClient(&http.Client{Transport: transport}))
	if err != nil {
		return 0, err
	}
	defer node.Close()
	var id hexutil.Uint64
	err = node.CallContext(ctx, &id, "eth_chainId")
	return sequence.ChainID(id), err
}
