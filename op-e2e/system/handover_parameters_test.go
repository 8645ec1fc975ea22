package system

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// TestRemoteCallsOutlastAHandOver takes an operator with remote calls to a set and back, with the commands that the guide prints.
// To be light, the set has no other operator.
//
// Stage: all
func TestRemoteCallsOutlastAHandOver(t *testing.T) {
	s := newSite(t, 2)
	s.givePorts("op0")
	s.must(layoutShell + "op-shared-sequencer init --dir op0 --from chains --no-challenger --gateway --sync-chains 901,902 --encrypted-bundles")
	s.run("op0")
	s.awaitGateways("op0")
	s.passes("op0", s.heads("op0"))
	proxy := s.proxyOfAnswer("op0")
	s.callsRemotely("op0", proxy)

	t.Log("the genesis file is made from a card that lacks the settings with which op-node runs")
	s.must(layoutShell + `
		op-shared-sequencer init --dir op0 --host 127.0.0.1 --hand-over --encrypted-bundles=false
		op-shared-sequencer genesis --out wrong.json --set ours --chains 901,902 op0/card.json
		op-shared-sequencer init --dir op0 --force --take-over --operators wrong.json op0/card.json`)
	s.stopsNothing("a lost parameter", "would change bundles.encrypted from true to false")

	s.must(layoutShell + `
		op-shared-sequencer init --dir op0 --force --encrypted-bundles
		op-shared-sequencer genesis --set ours --chains 901,902 op0/card.json
		op-shared-sequencer init --dir op0 --force --take-over --operators operators.json op0/card.json`)
	last := s.handOver("handover.json")
	s.must("op-shared-sequencer take-over --dir op0 handover.json")
	s.stop("op0")
	s.run("op0")
	s.passes("op0", last)
	s.leads("op0", "op0")
	s.callsRemotely("op0", proxy)
	require.Contains(t, s.must("op-shared-sequencer operators params --dir op0"), `"bundles.encrypted": "true"`)

	t.Log("an operator that has retired its keys cannot resume the set")
	before := s.heads("op0")
	s.stop("op0")
	const data = "op0/data/node/shared-sequencer"
	s.must("mv " + data + " retired")
	require.Contains(t, s.fails("op-shared-sequencer run --dir op0"), "operator.key")
	s.must("rm -rf " + data + " && mv retired " + data)

	t.Log("back to one operator, which gets new keys for a later set")
	s.must(layoutShell + "op-shared-sequencer init --dir op0 --force --host ''")
	require.Contains(t, s.fails("op-shared-sequencer check-config --dir op0"), "has the data of a set")
	s.startAs("op0", "env OP_NODE_SHARED_SEQUENCER_LEAVE_SET=true op-shared-sequencer run --dir op0")
	s.passes("op0", before)
	s.awaitGateways("op0")
	s.callsRemotely("op0", proxy)
	old := s.must("grep consensusKey op0/card.json")
	s.must(layoutShell + "mv " + data + "/{consensus,operator.key} . && op-shared-sequencer init --dir op0 --host 127.0.0.1 --hand-over")
	require.NotContains(t, s.read("op0/card.json"), old)
}

const theAnswer = 42

// proxyOfAnswer deploys a contract on chain B that returns theAnswer, and makes its proxy on chain A.
func (s *site) proxyOfAnswer(node string) common.Address {
	deployer := devnet.MustUser(9)
	code := common.FromHex("0x60088060095f395ff3" + "602a5f5260205ff3")
	deploy := types.MustSignNewTx(deployer.Key, types.LatestSignerForChainID(bigInt(chainB)), &types.DynamicFeeTx{
		Gas: 1_000_000, GasTipCap: big.NewInt(params.GWei), GasFeeCap: big.NewInt(20 * params.GWei), Data: code,
	})
	home, away := s.gateway(node, chainA), s.gateway(node, chainB)
	require.NoError(s.t, away.SendTransaction(s.ctx, deploy))
	contract := must.Get(devnet.AwaitSuccess(s.ctx, away, deploy)).ContractAddress

	router := intent.RouterV2
	s.runs(home, must.Get(deployer.Sign(devnet.Tx{Chain: chainA, Gas: 1_000_000, To: router, Data: encodeCall("makeProxy(uint256,address)", bigInt(chainB), contract)})))
	proxyOf := ethereum.CallMsg{To: &router, Data: encodeCall("proxyOf(uint256,address)", bigInt(chainB), contract)}
	return common.BytesToAddress(must.Get(home.CallContract(s.ctx, proxyOf, nil)))
}

// callsRemotely reads through the proxy, and then has a transaction call it.
func (s *site) callsRemotely(node string, proxy common.Address) {
	s.t.Helper()
	home, user := s.gateway(node, chainA), devnet.MustUser(1)
	var answer []byte
	s.until("a remote read", func() (err error) {
		answer, err = home.CallContract(s.ctx, ethereum.CallMsg{To: &proxy, Data: []byte{1}}, nil)
		return err
	})
	require.Equal(s.t, int64(theAnswer), new(big.Int).SetBytes(answer).Int64())
	nonce := must.Get(home.NonceAt(s.ctx, user.Address, nil))
	s.runs(home, must.Get(user.Sign(devnet.Tx{Chain: chainA, Nonce: nonce, Gas: 1_000_000, To: proxy, Data: []byte{1}, Tip: big.NewInt(params.GWei)})))
}
