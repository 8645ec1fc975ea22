package listen

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
)

// certbot links live/ to archive/, and an operator links its settings to live/.
func TestRenewalBehindLinks(t *testing.T) {
	own, live := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		link := func(from, to string) {
			for _, name := range []string{"cert", "key"} {
				os.Remove(filepath.Join(from, name))
				require.NoError(t, os.Symlink(filepath.Join(to, name), filepath.Join(from, name)))
			}
		}
		issue := func(at time.Time) []byte {
			cert, key, err := SelfSigned([]string{"localhost"}, at)
			require.NoError(t, err)
			archive := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(archive, "cert"), cert, 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(archive, "key"), key, 0o600))
			link(live, archive)
			block, _ := pem.Decode(cert)
			return block.Bytes
		}
		first := issue(time.Now().AddDate(-10, 0, 3))
		link(own, live)
		ports, err := WithTLS(filepath.Join(own, "cert"), filepath.Join(own, "key"), log.Root())
		require.NoError(t, err)
		defer ports.Close()
		serves := func(want []byte) {
			time.Sleep(3 * renewalPoll)
			synctest.Wait()
			got, err := ports.tls.GetCertificate(nil)
			require.NoError(t, err)
			require.Equal(t, want, got.Leaf.Raw)
		}
		serves(first)
		require.Contains(t, ports.CertificateProblem(), "expires at 2000-01-04")

		require.NoError(t, os.Remove(filepath.Join(live, "key")))
		serves(first)
		require.Contains(t, ports.CertificateProblem(), "no valid pair")

		serves(issue(time.Now()))
		require.Empty(t, ports.CertificateProblem())
	})
}

func TestExpiryProblem(t *testing.T) {
	now := time.Unix(1_800_000_000, 0).UTC()
	for _, c := range []struct {
		life, left int // days
		want       string
	}{{90, 15, "^$"}, {90, 13, "expires"}, {6, 2, "^$"}, {6, 1, "expires"}, {90, -1, "has expired"}} {
		cert := &x509.Certificate{NotBefore: now.AddDate(0, 0, c.left-c.life), NotAfter: now.AddDate(0, 0, c.left)}
		require.Regexp(t, c.want, expiryProblem(cert, now), "%+v", c)
	}
}
