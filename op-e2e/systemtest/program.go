package systemtest

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/gofrs/flock"
	"github.com/stretchr/testify/require"
)

// Program returns the path of a program of ops/scripts/programs.sh, which it brings up to date. All tests share one copy.
func Program(t testing.TB, name string) string {
	t.Helper()
	root := Root(t)
	lock := flock.New(filepath.Join(root, "build", "programs.lock"))
	require.NoError(t, lock.Lock())
	defer lock.Close()
	out, err := exec.Command(filepath.Join(root, "ops", "scripts", "programs.sh"), name).CombinedOutput()
	require.NoError(t, err, "building %s: %s", name, out)
	return filepath.Join(root, "build", "programs", name)
}
