package preflight

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A client that has pruned receipts is found before the old sequencer stops.
func TestPrunedHistory(t *testing.T) {
	chain, err := registry.Find("", 10)
	require.NoError(t, err)
	r := chain.Rollup
	number := func(time uint64) uint64 { return r.Genesis.L2.Number + (time-r.Genesis.L2Time)/r.BlockTime }
	var read time.Time
	check := func(headTime uint64, receipts string) []Finding {
		auth, _ := enginetest.OpReth()
		block := fmt.Sprintf(`{"hash":%q,"number":"%#x","timestamp":"%#x"}`, common.Hash{1}, number(headTime), headTime)
		auth["eth_chainId"] = `"0xa"`
		auth["eth_getBlockByNumber"], auth["eth_getBlockByHash"] = block, block
		auth["eth_getBlockReceipts"] = receipts
		client := httptest.NewServer(auth)
		defer client.Close()
		c := &checker{opts: Options{Timeout: time.Minute}, log: log.NewLogger(log.DiscardHandler())}
		c.history(t.Context(), &opnodeconfig.Config{Rollup: *r, DependencySet: chain.Set}, config.Engine{URL: client.URL}, read)
		return c.found
	}
	const day, window = 86400, 7*86400 + 3600*12
	lagoon := *r.LagoonTime
	for head, oldest := range map[uint64]uint64{lagoon - day: lagoon - day - window, lagoon + day: lagoon, lagoon + 9*day: lagoon + 9*day - window} {
		got := check(head, "[]")
		require.Len(t, got, 1)
		require.Equal(t, head < lagoon, got[0].Warning)
		require.Regexp(t, fmt.Sprintf("from block %d on: .*has pruned it", number(oldest)), got[0].Text)
	}
	require.Empty(t, check(r.Genesis.L2Time, "[]"), "a new chain")

	kept := fmt.Sprintf(`[{"blockHash":%q,"transactionHash":%[1]q,"cumulativeGasUsed":"0x0","gasUsed":"0x0","logs":[],"logsBloom":"0x%0512d"}]`, common.Hash{1}, 0)
	got := check(lagoon+day, kept)
	require.Len(t, got, 1)
	require.Contains(t, got[0].Text, "43200 blocks to read")
	read = time.Unix(int64(lagoon+day), 0)
	require.Empty(t, check(lagoon+day, kept))
	require.Contains(t, check(lagoon+day, "[]")[0].Text, fmt.Sprintf("from block %d on", number(lagoon+day-3600)))
}

func TestLastRead(t *testing.T) {
	c := &checker{dataDir: t.TempDir()}
	cfg := &config.Config{SharedSequencer: config.SharedSequencer{DataDir: t.TempDir(), Chains: []sequence.ChainID{10}}}
	for i, dir := range []string{c.dataDir, filepath.Join(cfg.SharedSequencer.DataDir, "messages")} {
		require.Zero(t, c.lastRead(cfg, 10))
		path := filepath.Join(dir, "chain-10", "1.wal")
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, nil, 0o600))
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Unix(int64(1000+i), 0)))
	}
	require.EqualValues(t, 1000, c.lastRead(cfg, 10).Unix())
}
