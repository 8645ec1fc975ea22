package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOtherStagesGetTenMinutes(t *testing.T) {
	for required, startBefore := range map[int]int{20: 55, 45: 55, 54: 64, 70: 80} { // in minutes
		dir := t.TempDir()
		for name, script := range map[string]string{
			"date": `cat "$CLOCK" 2>/dev/null || echo 0`,
			"make": fmt.Sprintf(`echo %d >"$CLOCK"; echo "$@"`, required*60),
			"git":  "echo commit",
		} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755))
		}
		ci := exec.Command("bash", "../../.ci/run")
		ci.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "CLOCK=" + filepath.Join(dir, "clock")}
		out, err := ci.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), fmt.Sprintf("-start-before %d -end-before %d", startBefore*60, 85*60))
	}
}

func TestStageAtTheLimitIsLeft(t *testing.T) {
	require.Error(t, executeInTime(t.Context(), stage{name: "broken", command: "false"}, t.TempDir()).err)
	ctx, cancel := context.WithTimeoutCause(t.Context(), 200*time.Millisecond, errOutOfTime)
	defer cancel()
	for _, name := range []string{"running", "next"} {
		require.Equal(t, result{stage: name, left: true}, executeInTime(ctx, stage{name: name, command: "sleep 600"}, t.TempDir()))
	}
}
