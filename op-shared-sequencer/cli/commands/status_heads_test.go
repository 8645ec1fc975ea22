package commands

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// nodeWithSafeHeads serves the RPC of an op-node whose safe heads have these ages.
func nodeWithSafeHeads(t *testing.T, local, cross time.Duration) string {
	ref := func(age time.Duration) eth.L2BlockRef {
		return eth.L2BlockRef{Hash: common.Hash{1}, Time: uint64(now.Add(-age).Unix())}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": 1, "result": eth.SyncStatus{LocalSafeL2: ref(local), SafeL2: ref(cross)}})
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestStatusWithoutBatcher(t *testing.T) {
	const limit, past = 10 * time.Minute, 10*time.Minute + time.Second
	url := good().serve(t)
	run(t, "status", "--rpc", url, "--node-rpc", nodeWithSafeHeads(t, limit, limit)).ok(t)

	stalled := nodeWithSafeHeads(t, past, past)
	r := run(t, "status", "--rpc", url, "--node-rpc", stalled)
	require.Equal(t, ExitDegraded, r.code)
	require.Contains(t, r.out, "chain 901: its cross-safe head is 10m1s behind: check its batcher")
	run(t, "status", "--rpc", url, "--node-rpc", stalled, "--max-safe-lag", "0").ok(t)

	r = run(t, "status", "--rpc", url, "--node-rpc", nodeWithSafeHeads(t, time.Minute, past))
	require.Equal(t, ExitDegraded, r.code)
	require.Contains(t, r.out, "its own batches are on L1")
}

// A chain whose engine never started has no head, and so no lag.
func TestStatusWithoutHead(t *testing.T) {
	o := good()
	o.status.Chains[0] = rpc.ChainStatus{ChainID: 901, Reason: "its virtual node is not running"}
	url := o.serve(t)
	r := run(t, "status", "--rpc", url, "--node-rpc", "")
	require.Equal(t, ExitDegraded, r.code)
	require.Contains(t, r.out, "its virtual node is not running")
	require.NotContains(t, r.out, "behind")
	require.Regexp(t, `901 +no +- +- `, r.out)
	require.Regexp(t, `"lagSeconds": ?0,`, run(t, "status", "--rpc", url, "--node-rpc", "", "--json").out)
}

func TestStatusAfterAChainHasLeft(t *testing.T) {
	status := func(inSet ...hexutil.Uint64) result {
		o := good()
		o.set.Chains = inSet
		o.status.Chains = append(o.status.Chains, rpc.ChainStatus{ChainID: 902, Head: rpc.Block{Timestamp: 1}})
		return run(t, "status", "--rpc", o.serve(t), "--node-rpc", "")
	}
	require.Regexp(t, `902 +not in the set`, status(901).ok(t))
	require.Equal(t, ExitDegraded, status(901, 902).code)
}
