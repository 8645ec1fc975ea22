package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClientKeepsOnlySoManyFilters(t *testing.T) {
	const fit = 8
	criteria := strings.Repeat("a", maxFilterBytes/fit-len(`""`))
	w := newWorld(t)
	made := 0
	install := func() error {
		made++
		w.set("eth_newFilter", fmt.Sprint("id-", made))
		return w.fails("eth_newFilter", criteria)
	}
	var removed []int
	for i := range 2 * fit {
		w.set(fmt.Sprintf(`eth_uninstallFilter "id-%d"`, i), handled(func(out http.ResponseWriter, id json.RawMessage) {
			removed = append(removed, i)
			fmt.Fprintf(out, `{"jsonrpc":"2.0","id":%s,"result":true}`, id)
		}))
	}
	requireRemoved := func(why string, want ...int) {
		t.Helper()
		w.locked(func() { require.Equal(t, want, removed, why) })
	}
	for range fit {
		require.NoError(t, install())
	}
	requireRemoved("all fit")

	w.set(filterChanges, []any{})
	w.ask(filterChanges, "id-1")
	require.NoError(t, install())
	requireRemoved("the one that was polled least recently makes way", 2)

	require.Equal(t, true, w.ask("eth_uninstallFilter", "id-5"))
	require.NoError(t, install())
	requireRemoved("a user has made room", 2, 5)

	w.set(`eth_uninstallFilter "id-3"`, status(http.StatusServiceUnavailable))
	require.Error(t, install())
	require.Error(t, w.fails("eth_newBlockFilter"))
	w.locked(func() { require.Equal(t, fit+2, w.asked["eth_newFilter"], "a client that removes none gets no more") })

	w.set(`eth_uninstallFilter "id-3"`, errors.New("filter not found"))
	require.NoError(t, install())
	w.ask("eth_newBlockFilter")
	requireRemoved("one has expired at the client, and a filter without criteria counts too", 2, 5, 4)
}
