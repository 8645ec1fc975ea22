package listen

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

const (
	renewalPoll = 2 * time.Second
	// expiryWarning is how long before its end a certificate is reported. A short-lived one is reported in the last quarter of its
	// life, because ACME clients renew when a third is left.
	expiryWarning = 14 * 24 * time.Hour
)

// renewal serves the newest valid pair of two files. It polls them, since no watch of a folder sees every link on the way change.
type renewal struct {
	certFile, keyFile string
	log               log.Logger
	stop              context.CancelFunc
	pair              atomic.Pointer[tls.Certificate]
	problem           atomic.Pointer[string]
}

func watchRenewals(certFile, keyFile string, l log.Logger) (*renewal, error) {
	r := &renewal{certFile: certFile, keyFile: keyFile, log: l}
	if err := r.load(); err != nil {
		return nil, err
	}
	r.problem.Store(new(""))
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	go r.run(ctx)
	return r, nil
}

func (r *renewal) load() error {
	pair, err := tls.LoadX509KeyPair(r.certFile, r.keyFile)
	if err != nil {
		return err
	}
	if before := r.pair.Swap(&pair); before != nil && !slices.EqualFunc(before.Certificate, pair.Certificate, bytes.Equal) {
		r.log.Info("Serving a renewed TLS certificate", "expires", pair.Leaf.NotAfter)
	}
	return nil
}

func (r *renewal) run(ctx context.Context) {
	failedBefore := false
	for {
		err := r.load()
		problem := expiryProblem(r.pair.Load().Leaf, time.Now())
		if err != nil && failedBefore { // once, a renewal may have written only one of the files
			problem = "the files of the TLS certificate hold no valid pair, so the last one is served until it expires at " + expiryText(r.pair.Load().Leaf) + ": op-node's log says why"
		}
		failedBefore = err != nil
		if before := r.problem.Swap(&problem); problem != "" && problem != *before {
			r.log.Warn("Trouble with the TLS certificate", "reason", problem, "file", r.certFile, "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(renewalPoll):
		}
	}
}

func (r *renewal) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return r.pair.Load(), nil
}

func expiryProblem(c *x509.Certificate, now time.Time) string {
	switch left := c.NotAfter.Sub(now); {
	case left < 0:
		return fmt.Sprintf("the TLS certificate has expired at %s: renew it", expiryText(c))
	case left < min(expiryWarning, c.NotAfter.Sub(c.NotBefore)/4):
		return fmt.Sprintf("the TLS certificate expires at %s: renew it", expiryText(c))
	}
	return ""
}

func expiryText(c *x509.Certificate) string {
	return c.NotAfter.UTC().Format("2006-01-02 15:04:05 UTC")
}
