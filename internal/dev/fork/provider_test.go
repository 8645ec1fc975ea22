package fork

import (
	"errors"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMessagesHaveNoKey(t *testing.T) {
	for address, host := range map[string]string{
		"https://base.g.example.com/v2/k3y_k3y-1":       "example.com",
		"https://k3y_k3y-1.rpc.example.com:8443":        "example.com:8443",
		"wss://user:k3y_k3y-1@example.com/ws":           "example.com",
		"http://10.1.2.3:8545/?chain=op&dkey=k3y_k3y-1": "10.1.2.3:8545",
		"http://localhost/k3y%5Fk3y-1":                  "localhost",
	} {
		parsed, err := url.Parse(address)
		require.NoError(t, err)
		require.Equal(t, host, publicHost(parsed))
		p := provider{secrets: hiding(address, host)}
		said := p.describe(errors.New("refused " + address + ":\n the key k3y_k3y-1 has expired"))
		require.NotContains(t, said, "k3y")
		require.Contains(t, said, host)
		require.Contains(t, said, "the key … has expired")
	}
}
