package system

import (
	"context"
	"errors"
	"math/big"
	"net/http"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// estimateAt asks again when the gateway says so, as wallets do. On a busy machine it sets a slow client's chain aside.
func (s *scenario) estimateAt(gateway *ethclient.Client, call ethereum.CallMsg) (gas uint64) {
	var err error
	s.until("an answer other than \"try again\"", func(context.Context) (bool, error) {
		gas, err = gateway.EstimateGas(s.ctx, call)
		refusal, refused := errors.AsType[gethrpc.HTTPError](err)
		return !refused || refusal.StatusCode != http.StatusTooManyRequests, nil
	})
	require.NoError(s.t, err)
	return gas
}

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
			pay.Gas = s.estimateAt(gateway, ethereum.CallMsg{From: user.Address, To: &pay.To, Value: pay.Value, Data: pay.Data})
			s.awaitBlocks(chainA, 1)
		}
		st := s.runAt(o, s.NewBundle().SyncTx(user, pay).Tx(payee, devnet.Transfer(there, 0, friend, common.Big3)))
		txs := s.whole(st)
		require.Len(s.t, txs, 5)
		require.Equal(s.t, big.NewInt(3), s.wei(there, friend))
	}
}
