package stock

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/crypto/kzg4844"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// The first call of the point evaluation precompile must not load the trusted setup, which takes seconds and megabytes.
func TestTrustedSetupIsLoadedAtStart(t *testing.T) {
	chain := enginetest.NewChain(901, 1)
	e, err := Dial(t.Context(), startClient(t, chain))
	require.NoError(t, err)
	e.Close() // waits for what it has begun

	var before, after runtime.MemStats
	infinity := [48]byte{0xc0} // commits to the zero polynomial, and proves each of its values
	runtime.ReadMemStats(&before)
	require.NoError(t, kzg4844.VerifyProof(infinity, kzg4844.Point{}, kzg4844.Claim{}, infinity))
	runtime.ReadMemStats(&after)
	require.Less(t, after.Mallocs-before.Mallocs, uint64(4096), "the setup has so many points")
}
