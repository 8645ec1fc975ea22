package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/legacybridge"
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

func TestLegacyBridge(t *testing.T) {
	version := devtest.Call(legacybridge.Address, devtest.Encode("version()"))
	bridge := func(r *running) devtest.Tx {
		r.a.Write(devtest.Call(r.TestToken, devtest.Encode("mint(address,uint256)", firstUser, 5)))
		return devtest.Call(legacybridge.Address, devtest.Encode("sendERC20(address,address,uint256,uint256)", r.TestToken, whale, 5, 902))
	}
	without := start(t, "--no-legacy-bridge")
	require.ErrorContains(t, without.b.Try("eth_call", version), "implementation not initialized")
	require.ErrorContains(t, without.a.Try("eth_call", bridge(without).With("from", firstUser)), "implementation not initialized")

	usual := start(t)
	usual.b.Do("eth_call", version)
	send := bridge(usual)
	require.Empty(t, usual.failures.take())
	usual.a.Write(send)
	usual.a.Write(bridge(usual))
	printed := usual.failures.take()
	require.Contains(t, printed, "warning: a transaction on chain 901 has used SuperchainTokenBridge")
	require.Equal(t, 1, strings.Count(printed, "\n"))

	dumped := usual.a.Do("anvil_dumpState")
	without.a.Do("anvil_loadState", dumped)
	require.ErrorContains(t, without.b.Try("eth_call", version), "implementation not initialized", "a dump does not bring it")
	usual.a.Do("anvil_loadState", dumped)
	usual.b.Do("eth_call", version)
}
