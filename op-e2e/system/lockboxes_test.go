package system

import (
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// TestEtherWaitsForOneLockbox has two chains with Lagoon and contracts of their own, on unpatched clients, until they share them.
//
// Stage: all
func TestEtherWaitsForOneLockbox(t *testing.T) {
	s := newStack(t, unpatched(t, new(devnet.Config)), func(c *genesis.Config) { c.Lagoon = 0 })
	first, payee := s.first, common.Address{0x77}
	first.chains = []uint64{chainA, chainB}
	first.more = " --dependency-set=chains/depset.json --shared-sequencer.gateway=901=" + first.clientURL(chainA)
	vars := first.vars(chainA).with("PRESTATE", common.Hash{3, 0xab}.Hex()).with("PROPOSER", devnet.MustUser(4).Address.Hex())
	first.startClients(first.chains...)
	first.startNode(stepStart, vars)
	first.feedBatchers()
	require.Error(t, first.reports("do not share one dispute game factory"))
	onA, onB, gateway := s.dial(first.clientURL(chainA)), s.dial(first.clientURL(chainB)), s.dial(first.sharedURL()+"/eth/901")
	sendETH := func(user uint64, amount *big.Int) *types.Transaction {
		tx := devnet.SendETH(chainA, 0, payee, chainB, amount)
		tx.Tip, tx.FeeCap = big.NewInt(params.GWei), big.NewInt(20*params.GWei)
		return must.Get(devnet.MustUser(user).Sign(tx))
	}
	arrived := func() *big.Int { return must.Get(onB.BalanceAt(s.ctx, payee, nil)) }

	s.say("by the gateway, in a bundle, and past both")
	require.ErrorContains(t, gateway.SendTransaction(s.ctx, sendETH(1, ether(1))), "separate lockboxes")
	var sent struct{ BundleHash common.Hash }
	items := []any{map[string]any{"chainId": chainA, "tx": fmt.Sprintf("%#x", must.Get(sendETH(2, ether(2)).MarshalBinary()))}, map[string]any{"chainId": chainB, "relay": true}}
	require.NoError(t, s.call(first.sharedURL(), &sent, "sharedseq_sendBundle", map[string]any{"items": items}))
	s.until("the bundle's reason", func() (bool, error) {
		var status any
		err := s.call(first.sharedURL(), &status, "sharedseq_bundleStatus", sent.BundleHash)
		return strings.Contains(fmt.Sprint(status), "separate lockboxes"), err
	})
	bypassing := sendETH(2, ether(5)) // it also takes the bundle's nonce
	require.NoError(t, onA.SendTransaction(s.ctx, bypassing))
	must.Get(devnet.AwaitSuccess(s.ctx, onA, bypassing))

	s.say("a later message arrives, also after a restart")
	first.startNode(stepStart, vars)
	first.feedBatchers()
	s.awaitAnswer(first.sharedURL(), "sharedseq_status")
	require.ErrorContains(t, gateway.SendTransaction(s.ctx, sendETH(1, ether(1))), "separate lockboxes")
	s.transact(gateway, devnet.MustUser(3).Key, predeploys.L2toL2CrossDomainMessengerAddr, nil, encodeCall("sendMessage(uint256,address,bytes)", bigInt(chainB), payee, []byte{}))
	relayer := crypto.PubkeyToAddress(must.Get(s.keys.Relayer()).PublicKey)
	s.until("its relay", func() (bool, error) {
		relays, err := onB.NonceAt(s.ctx, relayer, nil)
		return relays > 0, err
	})
	for _, id := range first.chains {
		s.finalizes(id, s.genesis.Rollup[id].Genesis.L2Time+10)
	}
	s.until("the call of opcm.migrate", func() (bool, error) {
		_, err := s.try(s.steps[stepPrintMigration], vars)
		return true, err
	})
	require.Zero(t, arrived().Sign())

	s.say("with one lockbox")
	s.sendMigration()
	s.until("the held ether", func() (bool, error) { return arrived().Cmp(ether(5)) == 0, nil })
	require.NoError(t, gateway.SendTransaction(s.ctx, sendETH(1, ether(1))))
	s.until("further ether", func() (bool, error) { return arrived().Cmp(ether(6)) == 0, nil })

	s.say("a solo operator that has stopped the chain takes nothing")
	require.NoError(t, s.call(first.chainURL(chainA), nil, "admin_stopSequencer"))
	stopped := must.Get(onB.BlockNumber(s.ctx))
	s.until("two blocks of the other chain", func() (bool, error) {
		head, err := onB.BlockNumber(s.ctx)
		return head >= stopped+2, err
	})
	require.ErrorContains(t, gateway.SendTransaction(s.ctx, transferOf(chainA, 5, 0, params.TxGas)), "has stopped sequencing")
}
