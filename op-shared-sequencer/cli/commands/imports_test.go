package commands

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// op-node is built on the packages of op-shared-sequencer. Only the command line is built on op-node,
// so that no cycle can arise.
func TestOnlyTheCommandLineImportsOpNode(t *testing.T) {
	const module = "github.com/op-shared-sequencer/op-shared-sequencer/"
	const ours, cli = module + "op-shared-sequencer/", module + "op-shared-sequencer/cli/"
	list := exec.Command("go", "list", "-f", `{{.ImportPath}}{{range .Imports}} {{.}}{{end}}{{range .TestImports}} {{.}}{{end}}{{range .XTestImports}} {{.}}{{end}}`, ours+"...")
	out, err := list.Output()
	require.NoError(t, err)
	packages := strings.Split(strings.TrimSpace(string(out)), "\n")
	require.Greater(t, len(packages), 10)
	forwarders := []string{"audit", "commands", "exercise", "overview"} // earlier import paths of the command line
	for _, line := range packages {
		name, imports, _ := strings.Cut(line, " ")
		if strings.HasPrefix(name, cli) || slices.Contains(forwarders, strings.TrimPrefix(name, ours)) {
			continue
		}
		for path := range strings.FieldsSeq(imports) {
			require.False(t, strings.HasPrefix(path, module+"op-node/"), "%s imports %s", name, path)
			require.False(t, strings.HasPrefix(path, cli) && name != ours+"cmd", "%s imports %s", name, path)
		}
	}
}
