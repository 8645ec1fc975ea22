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
)

func TestOnlineFindsAForgottenOpGeth(t *testing.T) {
	const exists = `{"code":-32602,"message":"missing value for required argument 0"}`
	serves := func(version uint64) string { return fmt.Sprintf(`"%#x"`, version) }
	for want, methods := range map[string]enginetest.Answers{
		"ok: chain 10: its client is this project's op-geth: everything works":           {"engine_sessionProtocol": serves(protocol.Highest())},
		"chain 10: its client is op-geth v0.1.3, which serves protocol versions up to 3": {"engine_sessionMarket": exists, "engine_sessionProbe": exists},
		"chain 10: its client is op-geth v0.1.2, which serves protocol versions up to 2": {"engine_sessionProbe": exists},
		"chain 10: its client is op-geth v0.1.1 or older":                                {},
		"chain 10: its client is op-geth v0.7.0, which serves": {
			"engine_sessionProtocol": serves(protocol.Highest() - 1), "engine_getClientVersionV1": `[{"version":"1.101702.3-stable-sharedseq-0.7.0"}]`,
		},
		"warning: chain 10: its client does not tell which protocol versions": {"engine_sessionReplay": `{"code":-32000,"message":"shutting down"}`},
	} {
		answers, _ := enginetest.OpReth()
		answers["eth_chainId"], answers["engine_sessionVersion"] = `"0xa"`, `"0x4"`
		maps.Copy(answers, methods)
		server := httptest.NewServer(answers)
		t.Cleanup(server.Close)
		found := "\n" + strings.Join(newOperator(t).check(t, Options{Online: true}, "--l1="+server.URL, "--vn.10.l2="+server.URL), "\n")
		require.Contains(t, found, "\n"+want)
		require.Equal(t, strings.Contains(want, "everything works"), strings.Contains(found, "everything works"), found)
	}
}
