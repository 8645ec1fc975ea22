package main

import (
	"context"
	"encoding/json"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/cliapp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

func TestLogsHaveNoCredentials(t *testing.T) {
	defer log.SetDefault(log.Root())
	addresses := []string{
		"https://secret:secret@l1.example:1", "wss://l1.example:1/v2/secret", "HTTP://l1.example:1?a=1&key=secret",
		"http://a:se@cret,secret@l1.example:1/", "http://l1.example:1,ws://a:secret@other.example/secret",
	}
	for _, format := range []string{"terminal", "logfmt", "json"} {
		out, err := os.Create(filepath.Join(t.TempDir(), "log"))
		require.NoError(t, err)
		app := newApp([]uint64{10, 130}, func(_ *cli.Context, _ *config.Config, l log.Logger, _ context.CancelCauseFunc) (cliapp.Lifecycle, error) {
			for _, address := range addresses {
				l.With("addr", address).Warn("Cannot dial "+address, "err", &url.Error{Op: "Post", URL: address, Err: io.EOF})
				log.Warn("From a library", "url", address)
			}
			return nil, io.EOF
		})
		app.Writer = out
		require.ErrorIs(t, app.RunContext(t.Context(), append([]string{"op-node"}, mainnets(t, "--log.format="+format)...)), io.EOF)
		require.NoError(t, out.Close())
		text, err := os.ReadFile(out.Name())
		require.NoError(t, err)
		require.Equal(t, 4*len(addresses), strings.Count(string(text), "://l1.example:1"), "%s", text)
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "l1.example") {
				require.NotContains(t, line, "cret")
				require.True(t, format != "json" || json.Valid([]byte(line)), line)
			}
		}
	}
}
