package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/relayer"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
)

func TestClientVersionIsThatOfANetworkForTests(t *testing.T) {
	require.Regexp(t, "^anvil/.*anvil-compatible/sharedseq-dev/.", start(t).a.Do("web3_clientVersion"))
}

func TestSimulationsOnBlocksWithoutADeposit(t *testing.T) {
	r := start(t)
	transfer := devtest.Tx{"blockStateCalls": []any{devtest.Tx{"calls": []any{devtest.Tx{"from": firstUser, "to": whale, "value": "0x1"}}}}}
	status := func(block string) string {
		return devtest.Ask[[]struct{ Calls []struct{ Status string } }](r.a, "eth_simulateV1", transfer, block)[0].Calls[0].Status
	}
	require.Equal(t, "0x1", status("latest"))
	r.a.Do("anvil_mine", 1000)
	require.Equal(t, []string{"0x1", "0x1"}, []string{status("0x0"), status("0x10")})
}

func TestAnswersOfDropTransaction(t *testing.T) {
	r := start(t, "--no-mining")
	for method, want := range map[string]func(hash string) []any{
		"hardhat_dropTransaction": func(string) []any { return []any{true, false} },
		"anvil_dropTransaction":   func(hash string) []any { return []any{hash, nil} },
	} {
		hash := r.a.Send(devtest.Call(whale, nil)).Hex()
		require.Equal(t, want(hash), []any{r.a.Do(method, hash), r.a.Do(method, hash)})
	}
}

func TestAccountsWithoutABlock(t *testing.T) {
	r := deployed(t)
	r.a.Write(countHere)
	r.a.Do("evm_setAutomine", false)
	r.a.Send(countHere) // which latest does not count
	for method, args := range map[string][]any{
		"eth_getBalance": {firstUser}, "eth_getTransactionCount": {firstUser}, "eth_getCode": {devtest.Counter.Address}, "eth_getStorageAt": {devtest.Counter.Address, "0x0"},
	} {
		want := r.a.Do(method, append(args, "latest")...)
		require.Equal(t, want, r.a.Do(method, args...), method)
		require.Equal(t, want, r.a.Do(method, append(args, nil)...), method)
	}
}

func TestNoLegacyBridge(t *testing.T) {
	bridge := common.HexToAddress("0x4200000000000000000000000000000000000028")
	code := common.HexToAddress("0xc0D3C0d3C0d3C0D3c0d3C0d3c0D3C0d3c0d30028")
	version := devtest.Call(bridge, devtest.Encode("version()"))
	usual, old := start(t), start(t, "--no-legacy-bridge")
	for _, r := range []*running{usual, old} {
		require.ErrorContains(t, r.b.Try("eth_call", version), "implementation not initialized")
	}

	// A dump of v0.1.6 has code behind that proxy.
	old.b.Do("anvil_setCode", code, "0x00")
	old.b.Do("anvil_setStorageAt", bridge, syncrouter.ImplementationSlot, common.BytesToHash(code[:]))
	old.b.Do("eth_call", version)
	old.b.Write(devtest.Call(old.TestToken, devtest.Encode("mint(address,uint256)", whale, 5)))
	usual.a.Do("anvil_loadState", old.a.Do("anvil_dumpState"))
	require.Equal(t, word(5), devtest.Ask[common.Hash](usual.b, "eth_call", devtest.Call(old.TestToken, devtest.Encode("balanceOf(address)", whale))))
	require.ErrorContains(t, usual.b.Try("eth_call", version), "implementation not initialized", "a dump does not bring it")
}

func TestMetadataTellsInstancesAndForksApart(t *testing.T) {
	type metadata struct {
		ChainID       uint64
		InstanceID    common.Hash
		ForkedNetwork *struct{ ChainID, ForkBlockNumber uint64 }
	}
	of := func(c *devtest.Client) metadata { return devtest.Ask[metadata](c, "anvil_metadata") }
	live := start(t, "--chains=10").a
	live.Do("evm_mine")
	fork := forked(t, "--fork", live.URL).a
	first := of(fork)
	require.Equal(t, metadata{10, first.InstanceID, &struct{ ChainID, ForkBlockNumber uint64 }{10, 1}}, first)
	require.Nil(t, of(live).ForkedNetwork)
	require.NotEqual(t, of(live).InstanceID, first.InstanceID)
	require.Equal(t, first, of(fork))
	fork.Do("anvil_reset")
	require.NotEqual(t, first.InstanceID, of(fork).InstanceID)
	require.ErrorContains(t, fork.Try("hardhat_metadata"), "not supported")
}

// A carrier would use the nonce of that account's own transaction, if it were the relayer.
func TestAnyAccountOfTheMnemonicIsAUser(t *testing.T) {
	r := deployed(t)
	user := crypto.PubkeyToAddress(relayer.Former().PublicKey)
	r.a.Do("anvil_impersonateAccount", user)
	r.a.Do("evm_setAutomine", false)
	r.a.Send(countOnB)
	own := r.a.Send(countOnB.With("from", user))
	r.a.Do("evm_mine")
	r.a.Succeeded(own)
	require.Equal(t, 2, r.b.Count())
	require.Equal(t, "0x0", r.b.Do("eth_getTransactionCount", user, "latest"))
}
