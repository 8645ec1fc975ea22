package devnet

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/sources"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// overHTTP is a client of one of the devnet's own URLs. It shares Go's pool of connections, and needs no closing.
func overHTTP(url string) *rpc.Client { return must.Get(rpc.DialHTTP(url)) }

// rollupClient speaks to a chain's op-node.
func rollupClient(url string) *sources.RollupClient {
	return sources.NewRollupClient(client.NewBaseRPCClient(overHTTP(url)))
}

// safeAt says whether a chain's cross-safe head is at or past a timestamp, and whether
// its local-safe head is.
func safeAt(ctx context.Context, c *sources.RollupClient, timestamp uint64) (local, cross bool, err error) {
	st, err := c.SyncStatus(ctx)
	if err != nil {
		return false, false, fmt.Errorf("sync status: %w", err)
	}
	past := func(r eth.L2BlockRef) bool { return r.Hash != (eth.L2BlockRef{}).Hash && r.Time >= timestamp }
	return past(st.LocalSafeL2), past(st.SafeL2), nil
}

// awaitSyncStatus waits until a chain's op-node knows L1's head.
func awaitSyncStatus(ctx context.Context, chain uint64, c *sources.RollupClient) error {
	return WaitFor(ctx, fmt.Sprintf("op-node of chain %d", chain), func(ctx context.Context) (bool, error) {
		st, err := c.SyncStatus(ctx)
		return err == nil && st.HeadL1 != (eth.L1BlockRef{}), err
	})
}
