package findings

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACheckWithoutARowIsFound(t *testing.T) {
	dir := t.TempDir()
	const source = `package p
func f() {
	const taken = "port %d is (%s) taken"
	c.wrong(taken, port, flag)
	o.problem("id", "chain %[1]d "+name+" is "+
		"behind", id)
	c.wrong(format, args...)
	c.fine("all is well")
}`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "p.go"), []byte(source), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "p_test.go"), []byte(`package p; var _ = wrong("in a test")`), 0o600))
	formats, err := formatsIn(dir, []string{"wrong", "problem"})
	require.NoError(t, err)
	require.Len(t, formats, 2)

	require.Empty(t, unsaid(formats, []string{"error: port 80 is (rpc) taken", "chain 10 of bob is behind"}))
	missing := unsaid(formats, []string{"port 80 is (rpc) taken", "chain 10 of bob is ahead"})
	require.Len(t, missing, 1)
	require.Equal(t, 5, missing[0].at.Line)
}
