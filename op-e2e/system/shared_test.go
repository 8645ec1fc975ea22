package system

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// messageExpiry is short, so that a test can wait for a message to expire; every other
// message of the tests is executed within a few slots.
func messageExpiry() uint64 { return pace.Seconds(20) }

// lockstepSlots is how long the lockstep scenario runs: `-args -slots 300` for five minutes.
var lockstepSlots = flag.Uint64("slots", 12, "slots of the lockstep scenario")

// lockstep: for so many slots, under plain load (transfers in a block) and a stream of good and bad bundles both
// chains take part in every slot; good bundles are executed whole, bad ones leave nothing.
func lockstep(s *scenario, length uint64, rate int) {
	load := s.load(rate)
	good := []devnet.Account{s.user(2), s.user(3)}
	bad := []devnet.Account{s.user(4), s.user(5)}
	first := s.head(chainA)
	last := first + length

	executed := 0
	var ghosts []devnet.Account // new accounts of bad bundles
	for r := range s.sendBundles(good, bad, last) {
		require.NoError(s.t, r.err)
		if r.good {
			require.Len(s.t, s.whole(r.st), 3)
			executed++
		} else {
			require.Equal(s.t, bundlepool.Failed, r.st.State)
			require.Contains(s.t, r.st.Failure.Reason, "ZeroAddress()")
			ghosts = append(ghosts, r.fresh)
		}
	}
	require.GreaterOrEqual(s.t, s.head(chainA), last)
	s.awaitSlots(2)
	s.t.Logf("%d bundles executed, %d refused; %d and %d transfers", executed, len(ghosts), load.Sent(chainA), load.Sent(chainB))
	require.Positive(s.t, executed)
	require.NotEmpty(s.t, ghosts)
	s.leftNothing(bad, ghosts)
	for _, id := range s.Chains() {
		require.Positive(s.t, load.Sent(id), "chain %d took plain transfers", id)
	}
	s.lockstep(first)
}

// outcome is the result of a bundle that pays a new account.
type outcome struct {
	st    *rpc.BundleStatus
	fresh devnet.Account
	good  bool
	err   error
}

// sendBundles has each account send one bundle after the other, until chain A has come to a block.
// Those of bad accounts must fail.
func (s *scenario) sendBundles(good, bad []devnet.Account, until uint64) <-chan outcome {
	results := make(chan outcome)
	ctx, cancel := context.WithCancel(s.ctx)
	s.t.Cleanup(func() { // a test that fails must not send bundles into the next one
		cancel()
		for range results { //nolint:revive // it waits for the senders
		}
	})
	var senders sync.WaitGroup
	for i, u := range slices.Concat(good, bad) {
		isGood, source, dest := i < len(good), uint64(chainA), uint64(chainB)
		if i%2 == 1 {
			source, dest = dest, source // both directions
		}
		senders.Go(func() {
			for {
				if h, err := s.Head(ctx, chainA); err == nil && h.Number.Uint64() >= until {
					return
				}
				b, to := s.bridge(u, source, dest)
				if !isGood {
					b, to = s.spoilt(u, source, dest)
				}
				st, err := b.Run(ctx)
				results <- outcome{st, to, isGood, err}
				if err != nil {
					return
				}
			}
		})
	}
	go func() { senders.Wait(); close(results) }()
	return results
}

// leftNothing checks that bad bundles have done nothing for those who sent them, nor for their new accounts.
func (s *scenario) leftNothing(senders, fresh []devnet.Account) {
	s.t.Helper()
	for _, id := range s.Chains() {
		for _, u := range senders {
			require.Zero(s.t, s.nonce(id, u.Address), "a sender of bad bundles has done nothing on chain %d", id)
		}
		for _, u := range fresh {
			require.Zero(s.t, s.wei(id, u.Address).Sign(), "a bad bundle's new account has nothing on chain %d", id)
		}
	}
}

// superRoot: what a bundle did becomes cross-safe with the same hashes, and the super
// root at its timestamp is served and is that of the chains' outputs.
func superRoot(s *scenario) {
	txs := s.bridges(s.user(2), chainA, chainB)
	slot := txs[0].Timestamp
	s.awaitCrossSafe(slot)
	s.stayed(txs)
	var got eth.SuperRootAtTimestampResponse
	s.until("the super root", func(ctx context.Context) (_ bool, err error) {
		got, err = s.SuperNode().SuperRootAtTimestamp(ctx, slot)
		return err == nil && got.Data != nil, err
	})
	var outputs []eth.ChainIDAndOutput
	for _, id := range s.Chains() {
		number := (slot - s.Genesis().Rollup[id].Genesis.L2Time) / s.Genesis().Rollup[id].BlockTime
		out, err := s.Rollup(id).OutputAtBlock(s.ctx, number)
		require.NoError(s.t, err)
		outputs = append(outputs, eth.ChainIDAndOutput{ChainID: eth.ChainIDFromUInt64(id), Output: out.OutputRoot})
	}
	require.Equal(s.t, eth.SuperRoot(eth.NewSuperV1(slot, outputs...)), got.Data.SuperRoot)
}

// forgedMessages: an executing message that breaks a rule is never in a block, and the
// sender of the bundle learns which rule.
func forgedMessages(s *scenario) {
	u := s.user(6)
	validate := func(m messages.Message, declared bool) *devnet.Bundle {
		tx, err := devnet.ValidateMessage(chainB, 0, m, declared)
		require.NoError(s.t, err)
		return s.NewBundle().Tx(u, tx)
	}
	old := s.sendMessage(u)
	s.executes(validate(old, true)) // the control: as it is, it is executed

	for name, c := range map[string]struct {
		forge      func(m *messages.Message)
		undeclared bool
		rule       string
	}{
		"bad checksum":    {forge: func(m *messages.Message) { m.PayloadHash[0] ^= 1 }, rule: executor.RuleExists.String()},
		"wrong origin":    {forge: func(m *messages.Message) { m.Identifier.Origin[0] ^= 1 }, rule: executor.RuleExists.String()},
		"wrong log index": {forge: func(m *messages.Message) { m.Identifier.LogIndex += 7 }, rule: executor.RuleExists.String()},
		"wrong block":     {forge: func(m *messages.Message) { m.Identifier.BlockNumber-- }, rule: executor.RuleExists.String()},
		"wrong timestamp": {forge: func(m *messages.Message) { m.Identifier.Timestamp-- }, rule: executor.RuleExists.String()},
		"future":          {forge: func(m *messages.Message) { m.Identifier.Timestamp += 1000 }, rule: executor.RuleTimestamp.String()},
		"unknown chain":   {forge: func(m *messages.Message) { m.Identifier.ChainID = eth.ChainIDFromUInt64(999) }, rule: executor.RuleDependencySet.String()},
		"not declared":    {forge: func(*messages.Message) {}, undeclared: true, rule: "NotInAccessList()"},
	} {
		s.t.Run(name, func(t *testing.T) {
			s := s.in(t)
			m := s.sendMessage(u)
			c.forge(&m)
			f := s.refuses(validate(m, !c.undeclared))
			require.Contains(t, f.Reason, c.rule)
			require.EqualValues(t, 0, *f.Item)
			require.EqualValues(t, chainB, *f.ChainID)
		})
	}
	s.t.Run("expired", func(t *testing.T) {
		s := s.in(t)
		s.until("the message to expire", func(ctx context.Context) (bool, error) {
			h, err := s.Head(ctx, chainB)
			return err == nil && h.Time > old.Identifier.Timestamp+messageExpiry(), err
		})
		require.Contains(t, s.refuses(validate(old, true)).Reason, executor.RuleExpiry.String())
	})
	s.t.Run("alone through the pool", func(t *testing.T) {
		s := s.in(t)
		m := s.sendMessage(u)
		m.PayloadHash[0] ^= 1
		tx, err := devnet.ValidateMessage(chainB, 0, m, true)
		require.NoError(t, err)
		// The pool takes only messages that are valid for another day.
		require.ErrorContains(t, s.engine(chainB).SendTransaction(s.ctx, s.signNext(s.user(7), tx)), executor.RuleExpiry.String())
	})
}

// sendMessage returns a real message of chain A that everybody may execute on B.
func (s *scenario) sendMessage(from devnet.Account) messages.Message {
	txs := s.executes(s.NewBundle().Tx(from, devnet.SendETH(chainA, 0, s.fresh().Address, chainB, ether(1))))
	c := s.engine(chainA)
	r, err := c.TransactionReceipt(s.ctx, txs[0].TxHash)
	require.NoError(s.t, err)
	return devnet.MessageOf(sentMessage(s.t, r), chainA, txs[0].Timestamp)
}

func sentMessage(t *testing.T, r *types.Receipt) *types.Log {
	t.Helper()
	for _, l := range r.Logs {
		if l.Address == predeploys.L2toL2CrossDomainMessengerAddr {
			return l
		}
	}
	require.Fail(t, "the transaction sends no message")
	return nil
}

// gossipReplica: a node without a sequencer that has ours for a peer has the unsafe
// blocks before they are on L1.
func gossipReplica(s *scenario) {
	s.awaitPresent() // gossip refuses old blocks
	v, err := s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: "replica", P2P: true})
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, v.Stop(s.ctx)) }()
	require.NoError(s.t, devnet.ConnectPeers(s.ctx, s, v, s.Chains(), s.net.log))
	for _, id := range s.Chains() {
		s.until(fmt.Sprintf("the replica of chain %d to follow the unsafe head", id), func(ctx context.Context) (bool, error) {
			// Ours first: what is past its safe head now cannot have come from L1.
			ours, err := s.Rollup(id).SyncStatus(ctx)
			if err != nil {
				return false, err
			}
			theirs, err := v.SyncStatus(ctx, id)
			if err != nil || theirs.UnsafeL2.Number <= ours.LocalSafeL2.Number {
				return false, err
			}
			// Derivation may have caught up in between the two questions.
			if theirs.UnsafeL2.Number <= theirs.LocalSafeL2.Number {
				return false, nil
			}
			hash, err := s.BlockHash(ctx, id, theirs.UnsafeL2.Number)
			if err != nil {
				return false, err
			}
			require.Equal(s.t, hash, theirs.UnsafeL2.Hash, "block %d of chain %d", theirs.UnsafeL2.Number, id)
			return true, nil
		})
	}
}

// independentVerifier: an op-geth that has nothing of our block building, as a process,
// with upstream's op-node code and no sequencer, derives the same blocks from L1 alone: all since the genesis, also those
// with synchronous calls.
func independentVerifier(s *scenario) {
	slot := s.bridges(s.user(2), chainA, chainB)[0].Timestamp
	s.awaitCrossSafe(slot)
	v, err := s.StartVerifier(s.ctx, devnet.VerifierConfig{Name: "verifier", Geth: verifierGeth(s.t)})
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, v.Stop(s.ctx)) }()
	for _, id := range s.Chains() {
		number := (slot - s.Genesis().Rollup[id].Genesis.L2Time) / s.Genesis().Rollup[id].BlockTime
		s.until(fmt.Sprintf("the verifier to derive block %d of chain %d", number, id), func(ctx context.Context) (bool, error) {
			st, err := v.SyncStatus(ctx, id)
			return err == nil && st.SafeL2.Number >= number, err
		})
		for n := uint64(0); n <= number; n++ {
			want := s.blockHash(id, n)
			got, err := v.BlockHash(s.ctx, id, n)
			require.NoError(s.t, err)
			require.Equal(s.t, want, got, "block %d of chain %d", n, id)
		}
		s.t.Logf("chain %d: %d blocks derived with the same hashes", id, number+1)
	}
}

// verifierGeth builds an op-geth with only the rules of upgrades, which every op-geth of these
// chains needs.
func verifierGeth(t *testing.T) string {
	t.Helper()
	return systemtest.Program(t, "stock-op-geth")
}
