package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	stdlog "log"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/cliapp"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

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

// Nobody reads the pipe, so a line that waited for its reader would hang the test.
func TestNodeNeedsNoReaderOfItsLog(t *testing.T) {
	defer log.SetDefault(log.Root())
	reader, pipe, err := os.Pipe()
	require.NoError(t, err)
	defer pipe.Close()
	defer reader.Close()
	long := strings.Repeat("a", 1<<17)
	app := newApp([]uint64{10, 130}, func(_ *cli.Context, _ *config.Config, l log.Logger, _ context.CancelCauseFunc) (cliapp.Lifecycle, error) {
		l.Warn("Ours and CometBFT's", "text", long)
		log.Warn("go-ethereum's", "text", long)
		stdlog.Print("net/http's ", long)
		require.NoError(t, oprpc.NewCommonAdminAPI(oplog.FromGeth(l)).SetLogLevel(t.Context(), "debug"))
		l.Debug("The last line")
		return nil, io.EOF
	})
	app.Writer = pipe
	require.ErrorIs(t, app.RunContext(t.Context(), append([]string{"op-node"}, mainnets(t)...)), io.EOF)

	lines, longOnes := bufio.NewReader(reader), 0
	for line := ""; !strings.Contains(line, "The last line"); longOnes += strings.Count(line, long) {
		line, err = lines.ReadString('\n')
		require.NoError(t, err)
	}
	require.Equal(t, 3, longOnes)
}
