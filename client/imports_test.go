package client

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The workspace hides what breaks `go get` and `go install`. `make test-clients` tries both; this finds the usual causes
// at once.
func TestNeedsNoWorkspace(t *testing.T) {
	mod, err := os.ReadFile("../go.mod")
	require.NoError(t, err)
	require.Empty(t, regexp.MustCompile(`(?m)^(replace|exclude)\b.*`).FindString(string(mod)), "go install refuses this line of go.mod: put it into go.work")

	out, err := exec.Command("go", "list", "-deps", "-f", `{{range .Imports}}{{$.ImportPath}} imports {{.}}{{"\n"}}{{end}}`, "./...").Output()
	require.NoError(t, err)
	ours := regexp.MustCompile(`(?m)^github.com/op-shared-sequencer/\S+ imports github.com/ethereum-optimism/.*`)
	require.Empty(t, ours.FindAllString(string(out), -1), "the client and sharedseq have to build without optimism")

	upward := regexp.MustCompile(`(?m)^\S+/op-shared-sequencer/client imports \S+/cli/.*`)
	require.Empty(t, upward.FindAllString(string(out), -1), "the command line builds on the client, not the other way round")
}
