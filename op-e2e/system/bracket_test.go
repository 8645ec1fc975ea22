package system

import (
	"math/big"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// bracketsToAny: every operator estimates and takes a bundle whose transaction pays on another chain, where
// the payee spends that at once.
func bracketsToAny(s *scenario, operators []*devnet.Operator) {
	for i := range max(len(operators), 2) {
		o, chains := operators[i%len(operators)], []uint64{chainA, chainB}
		home, there := chains[i%2], chains[1-i%2]
		user, payee, friend := s.user(0), s.fresh(), s.fresh().Address
		pay := devnet.There(home, devnet.Transfer(there, 0, payee.Address, ether(1)))
		gateway := s.dial(o.GatewayURL(home))
		for range 2 { // with unequal block times, one of these slots lacks a chain
			gas, err := gateway.EstimateGas(s.ctx, ethereum.CallMsg{From: user.Address, To: &pay.To, Value: pay.Value, Data: pay.Data})
			require.NoError(s.t, err)
			pay.Gas = gas
			s.awaitBlocks(chainA, 1)
		}
		st := s.runAt(o, s.NewBundle().SyncTx(user, pay).Tx(payee, devnet.Transfer(there, 0, friend, common.Big3)))
		txs := s.whole(st)
		require.Len(s.t, txs, 5)
		require.Equal(s.t, big.NewInt(3), s.wei(there, friend))
	}
}
