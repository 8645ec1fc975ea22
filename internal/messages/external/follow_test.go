package external

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// client has a chain without logs. Its blocks from fork on are of another branch, unless that is 0.
type client struct {
	head, safe, fork uint64
	err              error
}

func (c *client) hash(n uint64) common.Hash {
	if c.fork != 0 && n >= c.fork {
		return common.Hash{2, byte(n)}
	}
	return common.Hash{1, byte(n)}
}

func (c *client) Head(ctx context.Context) (engine.BlockInfo, error) { return c.Block(ctx, c.head) }

func (c *client) Block(_ context.Context, n uint64) (engine.BlockInfo, error) {
	return engine.BlockInfo{Hash: c.hash(n), ParentHash: c.hash(n - 1), Number: n, Time: 1000 + n}, c.err
}

func (c *client) Receipts(context.Context, common.Hash) (types.Receipts, error) { return nil, c.err }

func (c *client) Call(_ context.Context, result any, _ string, _ ...any) error {
	return json.Unmarshal(fmt.Appendf(nil, `{"hash":%q,"number":"%#x"}`, c.hash(c.safe), c.safe), result)
}

func (*client) Close() {}

func TestFollower(t *testing.T) {
	h, err := history.Open(history.Config{
		Dir: t.TempDir(), Log: testflags.Log(t), MessageExpiry: 100,
		Chains: []executor.ChainConfig{{ID: 902, BlockTime: 1, InteropTime: new(uint64), GenesisTime: 1000}},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	bubble.Test(t, func(t *testing.T) {
		var (
			view    executor.View
			trouble string
			c       = &client{head: 9, safe: 4}
		)
		f := &Follower{
			Chain: 902, Level: eth.Safe, Settle: 12 * time.Second, History: h, Log: testflags.Log(t),
			Dial:    func(context.Context) (Client, error) { return c, nil },
			SetView: func(_ sequence.ChainID, v executor.View) { view = v },
			Trouble: func(why string) { trouble = why },
		}
		after := func(d time.Duration, reached, settled uint64) {
			t.Helper()
			time.Sleep(d)
			f.look(t.Context())
			require.Equal(t, executor.View{Reached: eth.BlockID{Hash: c.hash(reached), Number: reached}, Settled: settled}, view)
			head, _ := h.Head(902)
			require.Equal(t, c.hash(c.head), head.Hash)
			require.Empty(t, trouble)
		}
		after(0, 4, 0)
		c.safe = 8
		after(6*time.Second, 8, 0)
		after(6*time.Second, 8, 4)
		*c = client{head: 7, safe: 2, fork: 3}
		after(0, 2, 2)
		c.safe = 6
		after(6*time.Second, 6, 2) // the old block 8 does not settle
		after(12*time.Second, 6, 6)

		c.err = engine.ErrUnavailable
		f.look(t.Context())
		require.Zero(t, view)
		require.Empty(t, trouble)
		time.Sleep(patience)
		f.look(t.Context())
		require.Equal(t, "its client does not answer", trouble)
		c.err = nil
		after(0, 6, 6)
		f.Level = eth.Unsafe
		after(0, 7, 6)
	})
}
