package setup

import (
	"crypto/tls"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
)

// addCertificate keeps one that is there: callers trust it, or an authority has issued it.
func (r *run) addCertificate() (err error) {
	if len(r.TLS) == 0 {
		return nil
	}
	for i, name := range r.TLS {
		if r.TLS[i], err = hostName(name); err != nil {
			return fmt.Errorf("--tls: %w", err)
		}
	}
	if !exists(r.config(certFile)) && !exists(r.config(certKeyFile)) {
		cert, key, err := listen.SelfSigned(r.TLS, r.Now())
		r.files[certFile], r.files[certKeyFile] = file{data: cert}, file{data: key, secret: true}
		return err
	}
	err = r.files.copy(certFile, r.config(certFile), false)
	if err == nil {
		err = r.files.copy(certKeyFile, r.config(certKeyFile), true)
	}
	if err != nil {
		return fmt.Errorf("--tls: %w: expected both %s and %s, or neither", err, certFile, certKeyFile)
	}
	pair, err := tls.X509KeyPair(r.files[certFile].data, r.files[certKeyFile].data)
	for i := 0; err == nil && i < len(r.TLS); i++ {
		err = pair.Leaf.VerifyHostname(r.TLS[i])
	}
	if err != nil {
		return fmt.Errorf("--tls: %s: %w: replace it and %s, or delete both to get new ones", r.config(certFile), err, certKeyFile)
	}
	return nil
}
