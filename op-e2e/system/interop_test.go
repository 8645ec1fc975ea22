package system

import (
	"context"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
)

// interop: chain B's blocks take twice as long as chain A's. The engines ask the executor about the messages that
// transactions in their pools execute.
func interop(s *scenario, admin config.Admin) {
	s.step("block times", blockTimes)
	s.step("brackets", func(s *scenario) { bracketsToAny(s, s.Operators()) })
	s.step("pool", executesFromPool)
	s.step("failsafe", func(s *scenario) { failsafe(s, admin) })
	s.awaitCrossSafe(s.slotNow())
}

// blockTimes: a slot is a timestamp, and the chains that have a block at it build it
// together; in between the faster chain has slots of its own.
func blockTimes(s *scenario) {
	first := s.head(chainA)
	for _, way := range [][2]uint64{{chainA, chainB}, {chainB, chainA}} {
		b, to := s.bridge(s.user(2), way[0], way[1])
		s.executes(b)
		require.Positive(s.t, s.wei(way[1], to.Address).Sign())
	}
	s.lockstep(first)
}

// executesFromPool: a transaction that executes a message needs no bundle. A pool takes it
// when the message is there, and refuses it when not.
func executesFromPool(s *scenario) {
	sender, executes := s.user(3), s.user(4)
	c := s.engine(chainB)
	nonce := s.nonce(chainB, executes.Address)
	send := func(m messages.Message) (common.Hash, error) {
		tx, err := devnet.ValidateMessage(chainB, nonce, m, true)
		require.NoError(s.t, err)
		signed := s.signed(executes, tx)
		return signed.Hash(), c.SendTransaction(s.ctx, signed)
	}
	for range 2 {
		m := s.sendMessage(sender)
		forged := m
		forged.PayloadHash[0] ^= 1
		_, err := send(forged)
		require.ErrorContains(s.t, err, executor.RuleExists.String())
		hash, err := send(m)
		require.NoError(s.t, err)
		s.until("the message to be executed", func(context.Context) (bool, error) { return s.included(chainB, hash), nil })
		r, err := c.TransactionReceipt(s.ctx, hash)
		require.NoError(s.t, err)
		require.Equal(s.t, types.ReceiptStatusSuccessful, r.Status)
		nonce++
	}
}

// failsafe: while it is on nothing executes a message, and everything else goes on. Only who
// has the secret can set it.
func failsafe(s *scenario, at config.Admin) {
	stranger := at
	stranger.JWT = eth.Bytes32{6}
	require.Error(s.t, s.setFailsafe(stranger, true), "another secret")
	require.NoError(s.t, s.setFailsafe(at, true))
	public := s.dial(s.SharedSequencerURL()).Client()
	var on bool
	require.NoError(s.t, public.CallContext(s.ctx, &on, "admin_getFailsafeEnabled"))
	require.True(s.t, on)
	require.Error(s.t, public.CallContext(s.ctx, nil, "admin_setFailsafeEnabled", false), "not for everybody")

	b, _ := s.bridge(s.user(5), chainA, chainB)
	waiting, err := b.Send(s.ctx)
	require.NoError(s.t, err)
	s.executes(s.NewBundle().Tx(s.user(6), devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))))
	s.awaitSlots(2)
	st, err := s.sequencer().BundleStatus(s.ctx, waiting)
	require.NoError(s.t, err)
	require.Equal(s.t, bundlepool.Pending, st.State)

	require.NoError(s.t, s.setFailsafe(at, false))
	s.whole(s.awaitBundle(waiting))
}

func freePort(t *testing.T) int {
	ports, err := devnet.FreePorts(1)
	require.NoError(t, err)
	return ports[0]
}
