package preflight

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each endpoint of a list is checked, and named by its place.
func TestEndpointLists(t *testing.T) {
	serves := func(answer string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
		t.Cleanup(server.Close)
		return server.URL + "/key-of-a-provider"
	}
	l1 := serves(`{"id":1,"result":"0x1"}`) + "," + serves(`{"id":1,"result":"0x5"}`) + "," + serves("")
	beacon := serves("") + "," + serves(`{"data":{"DEPOSIT_CHAIN_ID":"1"}}`) + "," + serves(`{"data":{"DEPOSIT_CHAIN_ID":"5"}}`)
	got := strings.Join(newOperator(t).check(t, Options{Online: true}, "--l1="+l1, "--l1.beacon="+beacon), "\n")
	for _, want := range []string{
		"--l1: URL 2: it is chain 5", "--l1: URL 3: L1 does not answer", "--l1.beacon: URL 1: it does not answer", "--l1.beacon: URL 3: it serves another chain",
	} {
		require.Contains(t, got, want)
	}
	for _, not := range []string{"--l1: URL 1", "--l1.beacon: URL 2", "of-a-provider"} {
		require.NotContains(t, got, not)
	}
}
