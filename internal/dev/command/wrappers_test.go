package command

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// The forge tests of packages/tokens-e2e have one state for all chains. Here only the home chain has the token.
func TestWrapperTakesItsMetadataFromTheHomeChain(t *testing.T) {
	r := start(t, "--chains=901,903,902")
	third, token := devtest.Dial(t, r.Chains[1].URL), common.Address{0x70}
	r.b.Do("anvil_setCode", token, r.b.Do("eth_getCode", r.TestToken, "latest"))
	factory := func(signature string, args ...any) devtest.Tx {
		return devtest.Call(syncrouter.WrapperFactory, devtest.Encode(signature, args...))
	}
	wrapper := common.BigToAddress(devtest.Ask[common.Hash](r.a, "eth_call", factory("wrapperOf(uint256,address)", 902, token)).Big())

	r.a.Write(factory("deploy(uint256,address)", 902, token))
	third.Do("anvil_setCode", intent.RouterV2, "0x") // messages do not need it
	r.b.Write(factory("sendOrder(address,uint256)", token, 903))
	third.Write(factory("deploy(uint256,address)", 902, token))
	for _, c := range []*devtest.Client{r.a, r.b, third} {
		ask := func(signature string) hexutil.Bytes {
			return devtest.Ask[hexutil.Bytes](c, "eth_call", devtest.Call(wrapper, devtest.Encode(signature)))
		}
		require.Contains(t, string(ask("name()")), "Wrapped Interop Test Token")
		require.EqualValues(t, 18, new(big.Int).SetBytes(ask("decimals()")).Int64())
	}
	require.Error(t, r.a.Try("eth_call", factory("deploy(uint256,address)", 901, token)), "901 has no such token")

	r.b.Write(devtest.Call(token, devtest.Encode("mint(address,uint256)", firstUser, 5)))
	r.b.Write(devtest.Call(token, devtest.Encode("approve(address,uint256)", wrapper, 5)))
	r.b.Write(devtest.Call(wrapper, devtest.Encode("wrap(address,uint256)", firstUser, 5)))
	r.b.Write(devtest.Call(intent.TokenBridge, devtest.Encode("transferERC20(address,address,uint256,uint256)", wrapper, whale, 5, 901)))
	require.Equal(t, word(5), devtest.Ask[common.Hash](r.a, "eth_call", devtest.Call(wrapper, devtest.Encode("balanceOf(address)", whale))))
}
