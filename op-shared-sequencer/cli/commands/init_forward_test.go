package commands

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// A follower forwards to an operator that has the certificate of init --tls.
func TestInitForwardsOverTLS(t *testing.T) {
	t.Chdir(t.TempDir())
	refusing := func(listener string) string { // check-config would wait for one that is absent
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
		t.Cleanup(server.Close)
		return "--listen=" + listener + "=" + server.Listener.Addr().String()
	}
	l1 := httptest.NewServer(http.NotFoundHandler())
	defer l1.Close()
	run(t, "init", "--dir=alice", "--chains=57073", "--l1", l1.URL, "--l1-beacon", l1.URL, "--l1-block-time=12", "--lightkdf", "--from", t.TempDir(),
		"--host=127.0.0.1", "--tls=127.0.0.1", refusing("consensus")).ok(t)
	run(t, "genesis", "--set", "ours", "--chains", "57073", "alice/card.json").ok(t)
	run(t, "init", "--dir", "alice", "--operators", "operators.json", "alice/card.json").ok(t)
	pair, err := tls.LoadX509KeyPair("alice/tls.crt", "alice/tls.key")
	require.NoError(t, err)
	operator := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"jsonrpc":"2.0","id":1,"result":"0xdef1"}`)
	}))
	operator.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	operator.StartTLS()
	defer operator.Close()

	owner := func(args ...string) result {
		return run(t, append([]string{"init", "--dir", "owner", "--force"}, args...)...)
	}
	checks := func(want string) {
		t.Run(want, func(t *testing.T) {
			env, err := envfile.Read("owner/op-node.env")
			require.NoError(t, err)
			for name := range env {
				t.Setenv(name, "") // takes back what the command sets
			}
			require.Contains(t, run(t, "check-config", "--online", "--ports=false", "--env-file", "owner/op-node.env").out, want)
		})
	}
	keys := t.TempDir()
	save(t, keys, "p2p-57073.key", strings.Repeat("11", 32))
	owner("--follower", "--chains=57073", "--l1", l1.URL, "--l1-beacon", l1.URL, "--l1-block-time=12", "--lightkdf", refusing("geth-auth"), refusing("geth-http"),
		"--forward-to", "57073="+operator.URL, "--from", keys, "--operators", "operators.json", "alice/card.json").ok(t)
	checks("--forward-ca")

	owner("--forward-ca", "alice/tls.key").fails(t, ExitFailed, "has no certificate")
	owner("--forward-ca", "alice/tls.crt").ok(t)
	require.Regexp(t, "\nSSL_CERT_FILE=.*/owner/forward-ca.crt\n", content(t, "owner", "op-geth-57073.env"))
	checks("forwards transactions answers for this chain")

	require.NoError(t, os.Remove("alice/tls.crt"))
	owner("--op-reth", printingReth(t)).ok(t)
	require.NoError(t, os.RemoveAll("owner/op-geth-57073.env"))
	checks("forwards transactions answers for this chain")
}
