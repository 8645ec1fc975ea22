package system

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
)

// upgrades: Karst and Lagoon become active while a set has load and bundles. The first block of each has the upgrade's
// transactions alone, and messages are executed only after Lagoon's. A verifier that only reads L1 derives the same blocks.
// The set waits at genesis until begin.
func upgrades(s *scenario, begin func()) {
	t, rollup := s.t, s.Genesis().Rollup[chainA]
	karst, lagoon := *rollup.KarstTime, *rollup.LagoonTime
	sendFor := func(slot uint64, b *devnet.Bundle) common.Hash {
		args := s.args(b)
		args.FirstSlot = (*hexutil.Uint64)(&slot)
		return s.sendTo(s.Operator(0), args)
	}
	transfers := func(user uint64) *devnet.Bundle {
		u := s.user(user)
		return s.NewBundle().Tx(u, devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))).Tx(u, devnet.Transfer(chainB, 0, s.fresh().Address, ether(1)))
	}
	bridge, _ := s.bridge(s.user(4), chainA, chainB)
	early, atKarst, atLagoon := s.send("before Karst", transfers(2)).hash, sendFor(karst, transfers(3)), sendFor(lagoon, bridge)
	s.load(10)
	begin()
	require.NoError(t, s.AwaitBlock(s.ctx, chainB, 1)) // op-geth checks no message at genesis
	refusesMessage(s)

	ran := func(bundle common.Hash) uint64 { return s.whole(s.awaitBundle(bundle))[0].Timestamp }
	require.Less(t, ran(early), karst)
	require.Greater(t, ran(atKarst), karst)
	require.Less(t, ran(atKarst), lagoon)
	require.Greater(t, ran(atLagoon), lagoon)
	s.awaitUpgrade(karst)
	s.awaitUpgrade(lagoon)
	refunded(s)
	s.lockstep(1)
	s.sameChains()

	for _, id := range s.Chains() { // they would not have started without a quorum
		key, err := s.Keys().Batcher(id)
		require.NoError(t, err)
		s.batches(id, s.Operator(0), key)
	}
	independentVerifier(s)
}

// refunded: a bundle gives gas back on the rollup that it does not profit on.
func refunded(s *scenario) {
	f, err := s.Follow(s.ctx, s.user(6), devnet.Transfer(chainA, 0, s.fresh().Address, ether(1)),
		s.user(7), devnet.Tx{Chain: chainB, To: common.Address{1}, Tip: big.NewInt(1e10)}, 1e14)
	require.NoError(s.t, err)
	s.whole(f.Bundle)
	require.EqualValues(s.t, 21_000, *f.Receipt.OpGasRefund)
	require.Zero(s.t, f.Receipt.GasUsed)
	ends, err := s.EndsWithRefunds(s.ctx, chainA, f.Receipt.BlockHash)
	require.NoError(s.t, err)
	require.True(s.t, ends)
}

// awaitUpgrade waits for the block after the first with an upgrade, and checks that one.
func (s *scenario) awaitUpgrade(timestamp uint64) {
	s.t.Helper()
	for _, chain := range s.Chains() {
		number, err := s.Genesis().Rollup[chain].TargetBlockNumber(timestamp)
		require.NoError(s.t, err)
		txs, err := s.AwaitUpgrade(s.ctx, chain, number)
		require.NoError(s.t, err)
		require.Greater(s.t, len(txs), 10, "block %d of chain %d has the upgrade", number, chain)
	}
}

// refusesMessage: before Lagoon, a transaction that executes a message gets the reason.
func refusesMessage(s *scenario) {
	tx, err := devnet.ValidateMessage(chainB, 0, messages.Message{
		Identifier:  messages.Identifier{Origin: common.Address{1}, Timestamp: s.slotNow(), ChainID: eth.ChainIDFromUInt64(chainA)},
		PayloadHash: common.Hash{1},
	}, true)
	require.NoError(s.t, err)
	require.ErrorContains(s.t, s.engine(chainB).SendTransaction(s.ctx, s.signed(s.user(5), tx)), executor.RuleExecutingActivation.String())
}
