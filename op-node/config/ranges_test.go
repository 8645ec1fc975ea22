package config

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTrustedRanges(t *testing.T) {
	ranges, err := parseRanges([]string{"192.0.2.1", " 10.0.0.0/24 2001:db8::1\r", "", "::ffff:192.0.2.2"})
	require.NoError(t, err)
	require.Equal(t, "[192.0.2.1/32 10.0.0.0/24 2001:db8::1/128 192.0.2.2/32]", fmt.Sprint(ranges))
	for _, bad := range []string{"replica.example", "192.0.2.1:8545", "10.0.0.0/33", "*", "::ffff:10.0.0.0/120"} {
		_, err := parseRanges([]string{bad})
		require.ErrorContains(t, err, fmt.Sprintf("%q: expected an IP address", bad))
	}
}
