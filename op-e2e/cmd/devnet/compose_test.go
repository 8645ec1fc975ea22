package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/compose"
)

// A setting that is not given is that of the devnet that is there, and only else the default.
func TestComposeSettings(t *testing.T) {
	dir := t.TempDir()
	asked := func(args ...string) (cfg compose.Config) {
		app := &cli.App{Flags: composeFlags, Writer: io.Discard, Action: func(c *cli.Context) (err error) {
			cfg, err = composeConfig(c)
			return err
		}}
		require.NoError(t, app.Run(append([]string{"up", "--dir", dir}, args...)))
		cfg.Artifacts, cfg.Monitoring = "", ""
		return cfg
	}
	require.Equal(t, compose.Config{
		Chains: 2, Operators: 4, Followers: 2, BlockTime: compose.DefaultBlockTime, PortBase: compose.DefaultPortBase, Project: "sharedseq", Tag: "dev",
	}, asked())

	require.NoError(t, os.WriteFile(filepath.Join(dir, "layout.json"), []byte(`{"Chains":2,"Operators":1,"Followers":2,"Blobs":true,
		"PortBase":20000,"Project":"mine","Tag":"old","chainIds":[901,902,903],"operators":[{"number":1,"power":1}]}`), 0o644))
	want := compose.Config{Chains: 3, Operators: 1, BlockTime: 1, Blobs: true, PortBase: 20000, Project: "mine", Tag: "old"}
	require.Equal(t, want, asked())
	want.Operators = 4
	require.Equal(t, want, asked("--operators=4"), "given, although it is the default")
}

func TestMakePassesOnlyGivenSettings(t *testing.T) {
	passed := func(args ...string) []string {
		c := exec.Command("make", append([]string{"-n", "-C", "../../..", "-o", "devnet-check", "-o", "contracts", "-o", "images", "devnet-up"}, args...)...)
		c.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
		out, err := c.Output()
		require.NoError(t, err)
		return strings.Fields(regexp.MustCompile(`.*compose up.*`).FindString(string(out)))
	}
	require.Equal(t, []string{"bin/devnet", "compose", "up"}, passed())
	require.Equal(t, []string{"DEVNET_COMPOSE_OPERATORS='1'", "DEVNET_COMPOSE_FOLLOWERS='0'", "DEVNET_COMPOSE_BLOCK_TIME='4'", "bin/devnet", "compose", "up"},
		passed("OPERATORS=1", "FOLLOWERS=0", "BLOCK_TIME=4"))
}
