package system

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// An owner replaces more blocks than op-geth has states, and then posts blocks that end in the future.
//
// Stage: all
func TestOwnerPostsAnything(t *testing.T) { ownerPostsAnything(t, 1) }

// Stage: all
func TestOwnerPostsAnythingToASet(t *testing.T) { ownerPostsAnything(t, 4) }

func ownerPostsAnything(t *testing.T, operators int) {
	const depth = 150
	blockTime := pace.Seconds(2)
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.NoBatcher = operators, true
		c.L1BlockTime, c.L2BlockTime = 2*blockTime, blockTime
		c.GenesisAge = 4 * time.Minute // from five on, L1 skips the time since, and so has no origins for it
	})

	s.step("old blocks are replaced", func(s *scenario) {
		differs := uint64(1) // the first block with a new L1 origin, which the owner's blocks do not take
		for s.block(chainB, differs).Origin == s.Genesis().Rollup[chainB].Genesis.L1 {
			differs++
			require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, differs))
		}
		require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, differs+depth))
		agreed := s.blockHash(chainB, differs+10)
		last := s.ownerPosts(differs + 10)
		require.NotEqual(s.t, agreed, last.Hash)
		for _, o := range s.Operators() {
			s.until("status to report it", func(ctx context.Context) (bool, error) {
				st, err := o.Status(ctx)
				return err == nil && strings.Contains(strings.Join(st.Chains[1].Warnings, ""), "L1 contradicts"), err
			})
		}
		// It catches up only in spare time, which a busy machine lacks.
		require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, last.Number+5))
		require.Equal(s.t, last.Hash, s.blockHash(chainB, last.Number))
	})

	s.step("blocks end in the future", func(s *scenario) {
		const ahead = 900
		last := s.ownerPosts((uint64(time.Now().Unix()) + ahead - s.headsAt(s.Operator(0)).LocalSafeL2.Time) / blockTime)
		deposit := s.L1().Head().Number.Uint64() + 1
		for _, o := range s.Operators() {
			s.until("chain A to take new deposits", func(ctx context.Context) (bool, error) {
				st, err := o.Rollup(chainA).SyncStatus(ctx)
				return err == nil && st.UnsafeL2.L1Origin.Number >= deposit, err
			})
			s.until("status to blame the chain, and neither the clock nor L1", func(ctx context.Context) (bool, error) {
				st, err := o.Status(ctx)
				has := func(kind trouble.Kind) bool {
					return err == nil && slices.ContainsFunc(st.Troubles, func(t client.Trouble) bool { return t.Kind == string(kind) })
				}
				return has(trouble.ChainAhead) && !has(trouble.Clock) && !has(trouble.L1), err
			})
		}
		args := s.args(s.NewBundle().Tx(s.user(2), devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))))
		args.MaxSlots, args.ExpirySlot = nil, new(hexutil.Uint64(s.block(chainA, s.head(chainA)).Time+longest))
		require.NoError(s.t, devnet.CheckExecuted(s.awaitBundle(s.sendTo(s.Operator(0), args))))
		require.Equal(s.t, last.Number, s.head(chainB))
	})
}

// ownerPosts posts empty blocks on chain B's safe head, and returns the last when all operators have derived it.
func (s *scenario) ownerPosts(count uint64) eth.L2BlockRef {
	safe := s.headsAt(s.Operator(0)).LocalSafeL2
	require.NoError(s.t, strangers.PostEmptyBlocks(s.ctx, s.Devnet, chainB, safe, count))
	for _, o := range s.Operators() {
		s.until("an operator to follow L1", func(ctx context.Context) (bool, error) {
			st, err := o.Rollup(chainB).SyncStatus(ctx)
			return err == nil && st.LocalSafeL2.Number == safe.Number+count, err
		})
	}
	return s.headsAt(s.Operator(0)).LocalSafeL2
}
