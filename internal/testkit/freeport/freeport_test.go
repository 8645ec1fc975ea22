package freeport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Two pools stand for two processes that start at the same block, and listen on nothing yet.
func TestNoPortTwice(t *testing.T) {
	pools := [2]pool{{block: blocks - 1}, {block: blocks - 1}}
	seen := map[int]bool{}
	for i := range 5 * blockSize {
		port, err := pools[i%2].reserve()
		require.NoError(t, err)
		require.NotContains(t, seen, port)
		require.Less(t, port, first+blocks*blockSize)
		seen[port] = true
	}
}

func TestPortInUse(t *testing.T) {
	var p pool
	taken, err := p.reserve()
	require.NoError(t, err)
	l, err := net.Listen("tcp", address(taken))
	require.NoError(t, err)
	defer l.Close()
	p.left = []int{taken}
	port, err := p.reserve()
	require.NoError(t, err)
	require.NotEqual(t, taken, port)
}
