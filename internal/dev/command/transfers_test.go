package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestTransfersThatNeverArrive(t *testing.T) {
	r := deployed(t, "--chains=901,903,902")
	devtest.Dial(t, r.Chains[1].URL).Do("anvil_setCode", intent.TokenBridge, "0x")
	for _, holder := range []common.Address{firstUser, devtest.Forward.Address} {
		r.a.Write(devtest.Call(r.TestTokenV2, devtest.Encode("mint(address,uint256)", holder, 10)))
	}
	payee := common.Address{0xee}
	type transfer struct {
		bridge common.Address
		data   []byte
		wei    int
	}
	ether := func(chain any) transfer {
		return transfer{predeploys.SuperchainETHBridgeAddr, devtest.Encode("sendETH(address,uint256)", payee, chain), 5}
	}
	tokens := func(to common.Address, chain any) transfer {
		return transfer{intent.TokenBridge, devtest.Encode("sendERC20(address,address,uint256,uint256)", r.TestTokenV2, to, 5, chain), 0}
	}
	directly := func(x transfer) devtest.Tx { return devtest.Call(x.bridge, x.data).With("value", x.wei) }
	byContract := func(x transfer) devtest.Tx { return through(devtest.Forward, x.bridge, x.data).With("value", x.wei) }
	const beyond64Bits = "0x10000000000000386" // its low bits are 902

	head := r.a.Head()
	for _, c := range []struct {
		transfer
		want string
	}{
		{ether(9020), "chain 9020 is not in the dependency set {901, 902, 903}"},
		{tokens(payee, 9020), "chain 9020 is not in the dependency set"},
		{ether(beyond64Bits), "is not in the dependency set"},
		{tokens(payee, beyond64Bits), "is not in the dependency set"},
		{tokens(payee, 903), "chain 903 lacks TokenBridge"},
		{tokens(r.TestTokenV2, 902), "its recipient is the token"},
	} {
		for _, tx := range []devtest.Tx{directly(c.transfer), byContract(c.transfer)} {
			require.ErrorContains(t, r.a.Try("eth_sendTransaction", tx.With("gas", 500_000)), c.want)
		}
	}
	afar := ether(9020)
	onB := through(devtest.Forward, devtest.Forward.On(902), devtest.Via(afar.bridge, afar.data)).With("value", afar.wei)
	require.ErrorContains(t, r.a.Try("eth_sendTransaction", onB.With("gas", 900_000)), "chain 9020 is not in", "within a remote call")
	require.Equal(t, "failed", r.stateOf(r.sendBundle(byContract(ether(9020)), countHere)))
	require.Equal(t, head, r.a.Head(), "nothing was mined")

	for _, x := range []transfer{ether(902), tokens(payee, 902)} {
		r.a.Write(directly(x))
		r.a.Write(byContract(x))
	}
	require.Equal(t, "0xa", r.b.Do("eth_getBalance", payee, "latest"))
	require.Equal(t, word(10), devtest.Ask[common.Hash](r.b, "eth_call", devtest.Call(r.TestTokenV2, devtest.Encode("balanceOf(address)", payee))))
}
