package setup

import (
	"crypto/x509"
	"errors"
	"fmt"
)

func (r *run) addForwardCA() error {
	if r.ForwardCA == "" {
		return nil
	}
	if len(r.forward) == 0 {
		return errors.New("--forward-ca: expected --forward-to too")
	}
	if err := r.files.copy(forwardCAFile, r.ForwardCA, false); err != nil {
		return fmt.Errorf("--forward-ca: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(r.files[forwardCAFile].data) {
		return fmt.Errorf("--forward-ca: %s has no certificate: expected a PEM file, such as the operator's %s", r.ForwardCA, certFile)
	}
	return nil
}

// forwardTrust returns the variables with which a chain's client trusts the node that it forwards to. No client has a flag for that.
func (r *run) forwardTrust(c Chain) (s settings) {
	if r.ForwardCA != "" && r.forward[c.ID] != "" {
		s.set("SSL_CERT_FILE", r.config(forwardCAFile))
	}
	return s
}
