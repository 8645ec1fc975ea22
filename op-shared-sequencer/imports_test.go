package sharedsequencer

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Tests of these packages run in moments, so most of their time is the linker's.
var purePackages = []string{
	"../internal/market/intake", "../internal/market/outcome", "../internal/market/quotes", "../internal/market/subsidy",
	"../internal/market/walletqueue", "./bundlepool", "./contradiction", "./ledger", "./relay",
}

// maxLinked includes the standard library. One import of op-service/sources or of go-ethereum's node exceeds it.
const maxLinked = 600

func TestPurePackagesStayLight(t *testing.T) {
	args := slices.Concat([]string{"list", "-test", "-f", `{{if eq .Name "main"}}{{.ImportPath}},{{join .Deps ","}}{{end}}`}, purePackages)
	out, err := exec.CommandContext(t.Context(), "go", args...).Output()
	require.NoError(t, err)
	programs := slices.Collect(strings.Lines(string(out)))
	require.Len(t, programs, len(purePackages))
	for _, program := range programs {
		linked := strings.Split(program, ",")
		name := path.Base(linked[0])
		t.Logf("%s links %d packages", name, len(linked))
		require.LessOrEqual(t, len(linked), maxLinked, "%s links too many packages: compare go list -test -deps before and after your change", name)
	}
}
