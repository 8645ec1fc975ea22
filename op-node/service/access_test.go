package service

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	"github.com/stretchr/testify/require"

	snconfig "github.com/ethereum-optimism/optimism/op-supernode/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestWhoMayCallTheRollupRPC(t *testing.T) {
	const (
		local, batcher, stranger = "127.0.0.1:5", "192.0.2.7:5", "192.0.2.8:5"
		throttle, stop, read     = `{"method":"miner_setMaxDASize"}`, `{"method":"admin_stopSequencer"}`, `{"method":"optimism_syncStatus"}`
	)
	secret := [32]byte{1}
	for _, tt := range []struct {
		from, header, path, body string
		withSecret, without      int
	}{
		{stranger, "", "/901", read, 200, 200},
		{stranger, "", "/901", stop, 401, 403},
		{stranger, "token", "/901", stop, 200, 403},
		{local, "", "/901", stop, 401, 200},
		{local, "X-Forwarded-For", "/901", stop, 401, 403},

		{local, "", "/sequencer/901", throttle, 200, 200},
		{"[::1]:5", "", "/sequencer/902", throttle, 200, 200},
		{batcher, "", "/sequencer/901", throttle, 200, 200},
		{"[::ffff:192.0.2.7]:5", "X-Forwarded-For", "/sequencer/901/", throttle, 200, 200},
		{"trusted:" + local, "", "/sequencer/901", throttle, 200, 200},
		{"trusted:" + batcher, "", "/sequencer/901", throttle, 200, 200},
		{"trusted:" + stranger, "", "/sequencer/901", throttle, 403, 403},
		{"", "", "/sequencer/901", throttle, 403, 403},
		{batcher, "", "/sequencer/902", throttle, 403, 403},
		{batcher, "", "/sequencer/902/901", throttle, 403, 403},
		{batcher, "", "/sequencer/901/../902", throttle, 403, 403},
		{batcher, "", "/sequencer/901", `{"method":"miner_setGasPrice"}`, 401, 403},
		{stranger, "", "/sequencer/901", throttle, 403, 403},
		{stranger, "", "/sequencer/901", "[" + read + "," + throttle + "]", 401, 403},
		{stranger, "Upgrade", "/sequencer/901", "", 401, 403},
		{local, "Forwarded", "/sequencer/901", throttle, 403, 403},
		{local, "X-Real-IP", "/sequencer/901", throttle, 403, 403},
		{local, "Origin", "/sequencer/901", throttle, 403, 403},
	} {
		for jwt, want := range map[*[32]byte]int{&secret: tt.withSecret, nil: tt.without} {
			cfg := &config.Config{Host: new(snconfig.CLIConfig), Access: config.Access{JWT: jwt}, SharedSequencer: config.SharedSequencer{
				Enabled: true, Batchers: map[sequence.ChainID][]netip.Prefix{901: {netip.MustParsePrefix("192.0.2.7/32")}},
			}}
			cfg.Host.RPCConfig.EnableAdmin = true
			request, answer := httptest.NewRequest(http.MethodPost, tt.path, strings.NewReader(tt.body)), httptest.NewRecorder()
			request.RemoteAddr = tt.from
			if tt.header == "token" {
				require.NoError(t, node.NewJWTAuth(secret)(request.Header))
			} else if tt.header != "" {
				request.Header.Set(tt.header, "127.0.0.1")
			}
			guardRollupRPC(cfg, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), log.NewLogger(log.DiscardHandler())).ServeHTTP(answer, request)
			require.Equal(t, want, answer.Code, "%+v, with a secret: %t", tt, jwt != nil)
		}
	}
}
