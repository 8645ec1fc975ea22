package shipped

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProblems(t *testing.T) {
	list := []difference{{"Eth.TxPool.* --log.level", in(Chaos), "a reason"}}
	init := Settings{"Eth.TxPool.GlobalSlots": "1", "Eth.TxPool.NoLocals": "true", "--log.level": "info", "--data-dir": "/a"}
	with := func(changes ...string) []Pair {
		got := Settings{"Eth.TxPool.GlobalSlots": "2", "Eth.TxPool.NoLocals": "true", "--log.level": "warn", "--data-dir": "/b"}
		for i := 0; i < len(changes); i += 2 {
			got[changes[i]] = changes[i+1]
		}
		return []Pair{{init, got}}
	}
	require.Empty(t, problems(list, Chaos, with()))
	require.Len(t, problems(list, Compose, with()), 2, "a reason holds for its places only")
	for want, pairs := range map[string][]Pair{
		`Eth.TxPool.NoLocals: "", and init has "true"`:     with("Eth.TxPool.NoLocals", ""),
		`Eth.TxPool.Journal: "elsewhere", and init has ""`: with("Eth.TxPool.Journal", "elsewhere"),
		`Eth.LogNoHistory: "true", and init has ""`:        with("Eth.LogNoHistory", "true"),
		`--data-dir: "", and init has "/a"`:                with("--data-dir", ""),
		`--log.level: listed, but the same as init's`:      with("--log.level", "info"),
	} {
		require.Equal(t, []string{want}, problems(list, Chaos, pairs))
	}
}

// Some tests write a client's command line themselves, or change one after it has been compared.
func TestNoTestChangesTheFixedSettings(t *testing.T) {
	changes := regexp.MustCompile(`history\.logs|HISTORY_LOGS|txpool\.(nolocals|journal|rejournal)|TXPOOL_(NOLOCALS|JOURNAL)|disable-transactions-backup|LogNoHistory +=|NoLocals +=`)
	excused := map[string]string{
		"devnet/l1.go":                     "L1 is not ours",
		"devnet/embedded.go":               "it turns them on",
		"system/pool_test.go":              "it runs the settings of an earlier release",
		"internal/shipped/shipped_test.go": "this test",
	}
	const e2e = "../.."
	require.NoError(t, fs.WalkDir(os.DirFS(e2e), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || excused[path] != "" {
			return err
		}
		text, err := os.ReadFile(filepath.Join(e2e, path))
		require.Empty(t, changes.FindAllString(string(text), -1), "op-e2e/%s", path)
		return err
	}))
}
