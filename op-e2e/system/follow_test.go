package system

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// behindTransaction: a bundle over both chains names a transaction that waits in the pool, and comes behind it in its block.
// One that names it afterwards is too late.
func behindTransaction(s *scenario) {
	user, searcher := s.user(2), s.user(3)
	c := s.engine(chainA)
	tx := s.signed(user, devnet.Transfer(chainA, 0, s.fresh().Address, ether(1)))
	b := s.NewBundle().Behind(tx.Hash()).
		Tx(searcher, devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))).Tx(searcher, devnet.Transfer(chainB, 0, s.fresh().Address, ether(1)))
	waiting := s.send("backrun", b)
	s.betweenSlots(func() { require.NoError(s.t, c.SendTransaction(s.ctx, tx)) })
	txs := s.whole(s.awaitBundle(waiting.hash))
	first, err := c.TransactionReceipt(s.ctx, tx.Hash())
	require.NoError(s.t, err)
	own, err := c.TransactionReceipt(s.ctx, txs[0].TxHash)
	require.NoError(s.t, err)
	require.Equal(s.t, first.BlockHash, own.BlockHash)
	require.Greater(s.t, own.TransactionIndex, first.TransactionIndex)

	require.Contains(s.t, s.refuses(b).Reason, fmt.Sprintf("which it follows, is in block %d", first.BlockNumber))
	sandwich(s, user, searcher)
}

// sandwich: nothing of a bundle comes before a public transaction of somebody else.
func sandwich(s *scenario, user, attacker devnet.Account) {
	public := devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))
	public.Nonce = s.nonce(chainA, user.Address) + 1 // it waits in the pool, as the one before it is missing
	require.NoError(s.t, s.engine(chainA).SendTransaction(s.ctx, s.signed(user, public)))
	raw, _, err := user.SignRaw(public)
	require.NoError(s.t, err)
	args := s.args(s.NewBundle().Tx(attacker, devnet.Transfer(chainA, 0, s.fresh().Address, ether(1))))
	args.Items = append(args.Items, rpc.Transaction(chainA, raw))
	_, err = s.sequencer().SendBundle(s.ctx, args)
	require.Equal(s.t, rpc.CodeInvalidBundle, rpc.ErrorCode(err))
	require.ErrorContains(s.t, err, "waits in the public pool")
}
