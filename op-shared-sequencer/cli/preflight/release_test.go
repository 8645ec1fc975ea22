package preflight

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// opGethOf are the answers by which an op-geth tells its release and protocol version.
func opGethOf(release string, serves uint64) enginetest.Answers {
	return enginetest.Answers{
		"engine_sessionProtocol":    fmt.Sprintf(`"%#x"`, serves),
		"engine_getClientVersionV1": fmt.Sprintf(`[{"version":"1.101702.3-stable-sharedseq-%s"}]`, strings.TrimPrefix(release, "v")),
	}
}

// ourOpGeth serves chain 10 with sessions, and has these further answers.
func ourOpGeth(t *testing.T, more enginetest.Answers) string {
	answers, _ := enginetest.OpReth()
	answers["eth_chainId"], answers["engine_sessionVersion"] = `"0xa"`, `"0x4"`
	maps.Copy(answers, more)
	server := httptest.NewServer(answers)
	t.Cleanup(server.Close)
	return server.URL
}

func TestOnlineFindsAForgottenOpGeth(t *testing.T) {
	const exists = `{"code":-32602,"message":"missing value for required argument 0"}`
	const same = "ok: chain 10: its client is this project's op-geth, of op-node's release"
	highest := protocol.Highest()
	for want, methods := range map[string]enginetest.Answers{
		same: opGethOf(version.String(), highest),
		"warning: chain 10: its client is op-geth v0.2.0-dev+207edbf0, and this program is v": opGethOf("v0.2.0-dev+207edbf0", highest),
		"warning: chain 10: its client is op-geth v0.1.4, and this program is v":              {"engine_sessionReplay": exists},
		"chain 10: its client is op-geth v0.1.3, which serves protocol versions up to 3":      {"engine_sessionMarket": exists, "engine_sessionProbe": exists},
		"chain 10: its client is op-geth v0.1.2, which serves protocol versions up to 2":      {"engine_sessionProbe": exists},
		"chain 10: its client is op-geth v0.1.1 or older":                                     {},
		"chain 10: its client is op-geth v0.7.0, which serves":                                opGethOf("v0.7.0", highest-1),
		"warning: chain 10: its client does not tell which protocol versions":                 {"engine_sessionReplay": `{"code":-32000,"message":"shutting down"}`},
		"not checked: chain 10: its client is this project's op-geth, but does not tell":      {"engine_sessionProtocol": fmt.Sprintf(`"%#x"`, highest)},
	} {
		client := ourOpGeth(t, methods)
		found := "\n" + strings.Join(newOperator(t).check(t, Options{Online: true}, "--l1="+client, "--vn.10.l2="+client), "\n")
		require.Contains(t, found, "\n"+want)
		require.Equal(t, want == same, strings.Contains(found, "\nok: chain 10: its client is"), found)
	}
}
