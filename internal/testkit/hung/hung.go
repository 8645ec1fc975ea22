// Package hung has a pipe whose reader hangs.
package hung

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Pipe returns the writing end of a full pipe. A write to it waits until the test ends.
func Pipe(t testing.TB) *os.File {
	reader, pipe, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() {
		reader.Close()
		pipe.Close()
	})
	for written := 1; written > 0; {
		require.NoError(t, pipe.SetWriteDeadline(time.Now().Add(50*time.Millisecond)))
		written, _ = pipe.Write(make([]byte, 1<<20)) // it fails once the pipe is full
	}
	require.NoError(t, pipe.SetWriteDeadline(time.Time{}))
	return pipe
}
