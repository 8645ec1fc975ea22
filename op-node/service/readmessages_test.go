package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// The logs of a verifier are replaced only while nothing relies on them.
func TestVerifierIsNew(t *testing.T) {
	dir := t.TempDir()
	isNew := func() bool {
		fresh, err := verifierIsNew(dir)
		require.NoError(t, err)
		return fresh
	}
	require.True(t, isNew())
	db, err := interop.OpenVerifiedDB(dir)
	require.NoError(t, err)
	require.False(t, isNew(), "it runs")
	require.NoError(t, db.Close())
	require.True(t, isNew(), "it has verified nothing")

	db, err = interop.OpenVerifiedDB(dir)
	require.NoError(t, err)
	require.NoError(t, db.Commit(interop.VerifiedResult{Timestamp: 7}))
	require.NoError(t, db.Close())
	require.False(t, isNew())
}
