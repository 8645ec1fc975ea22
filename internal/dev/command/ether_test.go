package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
)

const pausedReason = "ETHLiquidity_Paused(): a guardian on L1 has paused the chain's ether"

var (
	payee      = common.Address{0xaa}
	etherToB   = devtest.Call(predeploys.SuperchainETHBridgeAddr, devtest.Encode("sendETH(address,uint256)", payee, 902)).With("value", "0x5")
	paidCountB = countOnB.With("value", "0x5")
)

// pause does what the manual says.
func pause(c *devtest.Client, paused uint64) {
	c.Do("anvil_setStorageAt", predeploys.ETHLiquidityAddr, "0x0", word(paused))
}

func balanceOf(c *devtest.Client, account common.Address) int64 {
	return devtest.Ask[*hexutil.Big](c, "eth_getBalance", account, "latest").ToInt().Int64()
}

func TestMessengerIsThatOfLagoon(t *testing.T) {
	r := start(t)
	read := func(getter string) []byte {
		return devtest.Ask[hexutil.Bytes](r.a, "eth_call", devtest.Call(predeploys.L2toL2CrossDomainMessengerAddr, devtest.Encode(getter)))
	}
	require.Contains(t, string(read("version()")), "2.1.0")
	require.Equal(t, word(week+week/7).Bytes(), read("expiryPeriod()"))
	for _, target := range []common.Address{predeploys.L2CrossDomainMessengerAddr, predeploys.L2ToL1MessagePasserAddr} {
		require.ErrorContains(t, r.a.Try("eth_estimateGas", messageTo(devtest.Contract{Address: target})), "no message may call")
	}
}

func TestPausedEtherIsTheReason(t *testing.T) {
	r := deployed(t)
	for _, paused := range []*devtest.Client{r.a, r.b} {
		pause(paused, 1)
		for _, method := range []string{"eth_call", "eth_estimateGas"} {
			require.ErrorContains(t, r.a.Try(method, paidCountB.With("from", r.Accounts[0].Address)), pausedReason, method)
		}
		r.failures.take()
		hash := r.a.Send(paidCountB)
		require.Contains(t, r.failures.take(), pausedReason)
		var trace printed
		require.NoError(t, execute(t.Context(), &trace, nil, "trace", "-r", r.a.URL, hash.Hex()))
		require.Contains(t, trace.take(), pausedReason)
		pause(paused, 0)
	}

	pause(r.a, 1)
	require.ErrorContains(t, r.a.Try("eth_estimateGas", etherToB.With("from", r.Accounts[0].Address)), pausedReason)
	status := devtest.Ask[client.BundleStatus](r.sequencer, "sharedseq_bundleStatus", r.sendBundle(etherToB, countHere))
	require.NotNil(t, status.Failure)
	require.Contains(t, status.Failure.Reason, pausedReason)
	pause(r.a, 0)
	r.a.Write(paidCountB)
	require.Equal(t, 1, r.b.Count())
}

func TestEtherArrivesWhenThePauseEndsOrExpires(t *testing.T) {
	r := start(t)
	pause(r.b, 1)
	sent := r.a.Write(etherToB)
	require.Contains(t, r.failures.take(), "is tried again in each block: "+pausedReason)
	r.a.Do("evm_mine")
	require.Len(t, devtest.Ask[struct{ Transactions []common.Hash }](r.b, "eth_getBlockByNumber", "latest", false).Transactions, 1, "only L1's attributes")

	during := r.a.Do("evm_snapshot")
	pause(r.b, 0)
	r.a.Do("evm_mine")
	require.EqualValues(t, 5, balanceOf(r.b, payee))

	r.a.Do("evm_revert", during)
	r.a.Do("evm_increaseTime", week)
	pause(r.b, 0)
	r.a.Do("evm_mine")
	require.Zero(t, balanceOf(r.b, payee))
	require.Regexp(t, "from chain 901 to chain 902 has expired.*"+sent.TxHash.Hex(), r.failures.take())
}
