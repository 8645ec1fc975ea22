package wallet

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

const (
	shed    = "shed"
	hash    = `"result":"0x01"`
	receipt = `"result":{"status":"0x1"}`
)

func TestRefusalsAreNoLosses(t *testing.T) {
	const viem, ethers = 0, 3
	for name, c := range map[string]struct {
		user    int
		answers []string // after that for the nonce
		want    Waits
	}{
		"viem's send is refused":       {viem, []string{shed}, Waits{Refused: 1}},
		"ethers sends again":           {ethers, []string{shed, hash, receipt}, Waits{Samples: 1, Retries: 1}},
		"the receipt is refused":       {viem, []string{hash, shed, shed, shed, shed, receipt}, Waits{Samples: 1, Retries: 3}},
		"an accepted write is dropped": {viem, []string{hash, `"error":{"code":-32000,"message":"it was dropped"}`}, Waits{Lost: 1}},
		"an accepted write fails":      {viem, []string{hash, `"result":{"status":"0x0"}`}, Waits{Lost: 1}},
	} {
		gateway := scripted(append([]string{`"result":"0x0"`}, c.answers...))
		users := Users{Log: log.NewLogger(log.DiscardHandler())}
		users.Write(t.Context(), gateway.URL, c.user, devnet.MustFresh(), devnet.Tx{Chain: 901})
		gateway.Close()
		got := users.Waits()
		got.Spread = report.Spread{}
		require.Equal(t, c.want, got, name)
	}
}

// scripted gives its answers in their order.
func scripted(answers []string) *httptest.Server {
	var mu sync.Mutex
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		next := answers[0]
		answers = answers[1:]
		if next == shed {
			w.Header().Set("Retry-After", "00")
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		var call struct{ ID json.RawMessage }
		_ = json.NewDecoder(r.Body).Decode(&call)
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,%s}`, call.ID, next)
	}))
}
