package preflight

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Sepolia has Amsterdam with BPO2's prices of blobs. Its genesis file has a key that geth has dropped.
func TestAmsterdam(t *testing.T) {
	const amsterdam, retired = 1791294816, `"terminalTotalDifficultyPassed": true,`
	sepolia := *params.SepoliaChainConfig
	sepolia.BlobScheduleConfig = new(*sepolia.BlobScheduleConfig)
	sepolia.BlobScheduleConfig.Osaka = nil
	text, err := json.Marshal(&sepolia)
	require.NoError(t, err)
	config := func(more string) string { return "{" + more + string(text[1:]) }
	genesis := func(more string) string { return `{"alloc": {}, "config": ` + config(more) + "}" }
	for name, tt := range map[string]struct {
		file string
		fork int
		want []string
	}{
		"no file":           {"", amsterdam, nil},
		"published":         {genesis(retired + `"amsterdamTime": 1791294816,`), amsterdam, nil},
		"an older file":     {genesis(retired), amsterdam, nil},
		"the file's time":   {config(retired + `"amsterdamTime": 1791294817,`), amsterdam + 1, nil},
		"another upgrade":   {"", amsterdam + 9, []string{"warning: chain 1301: L1 has an upgrade"}},
		"other blob prices": {"", 1700000000, []string{"chain 1301: from 1700000000"}},
		"an unknown field":  {genesis(retired + `"bpo9Time": 1,`), amsterdam, []string{"warning: chain 1301: its rollup.l1-chain-config is ignored"}},
	} {
		t.Run(name, func(t *testing.T) {
			l1 := httptest.NewServer(enginetest.Answers{
				"eth_chainId": `"0xaa36a7"`,
				"eth_config":  fmt.Sprintf(`{"current": {"activationTime": %d, "blobSchedule": {"target": 14, "max": 21, "baseFeeUpdateFraction": 11684671}}}`, tt.fork),
			})
			defer l1.Close()
			o := &operator{dir: t.TempDir()}
			o.args = []string{
				"--data-dir=" + t.TempDir(), "--disable-p2p", "--l1=" + l1.URL, "--l1.beacon=" + l1.URL, "--vn.all.l2=" + l1.URL,
				"--vn.all.l2.jwt-secret=" + o.write(t, "jwt", strings.Repeat("11", 32)), "--chains=1301", "--vn.1301.network=unichain-sepolia",
			}
			if tt.file != "" {
				o.args = append(o.args, "--vn.all.rollup.l1-chain-config="+o.write(t, "l1", tt.file))
			}
			got := o.check(t, Options{Online: true})
			requireBeginnings(t, tt.want, slices.DeleteFunc(got, func(f string) bool { return !strings.Contains(f, "l1-chain-config") }))
		})
	}
}
