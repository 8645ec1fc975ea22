package input

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEther(t *testing.T) {
	for text, want := range map[string]string{
		"32": "32 ETH", "010": "10 ETH", "0": "0 ETH", "0.5eth": "0.5 ETH", ".5 Ether": "0.5 ETH", `"100 ETH"`: "100 ETH",
		"20gwei": "0.00000002 ETH", "1wei": "0.000000000000000001 ETH",
	} {
		wei, err := ParseEther(text)
		require.NoError(t, err)
		require.Equal(t, want, FormatEther(wei))
	}
	for _, text := range []string{"", "eth", "-1", "1,5", "1e18", "0x10", "1/2", "1btc", "0.5wei"} {
		_, err := ParseEther(text)
		require.Error(t, err, text)
	}
}
