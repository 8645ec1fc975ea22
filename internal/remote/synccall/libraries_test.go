package synccall_test

import (
	"encoding/json"
	"math/big"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"
)

const (
	repository = "../../.."
	libraries  = "packages/gateway-e2e"
)

// app runs a function of libraries.mjs against the gateway, and returns its results.
func (n *node) app(name string, args object) (results []string) {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "node", libraries+"/libraries.mjs", name, n.url, string(must(json.Marshal(args))))
	cmd.Dir, cmd.Stderr = repository, os.Stderr
	out, err := cmd.Output()
	require.NoError(n.t, err)
	require.NoError(n.t, json.Unmarshal(out, &results))
	return results
}

// TestEthersAndViem has the libraries' own batching and retries meet the gateway. Its clock moves only when they are told to retry.
//
// Stage: all
func TestEthersAndViem(t *testing.T) {
	install := exec.CommandContext(t.Context(), "ops/scripts/npm.sh", libraries)
	install.Dir = repository
	out, err := install.CombinedOutput()
	require.NoError(t, err, "%s", out)
	one := common.Hash{31: 1}.Hex()

	for library, failure := range map[string]string{"ethers": "CALL_EXCEPTION", "viem": "CallExecutionError"} {
		page := object{"library": library, "to": counts, "reads": 1, "balance": true}
		t.Run(library+" while a neighbour is down", func(t *testing.T) {
			n := newNode(t, 0)
			n.catchUp()
			neighbour := n.rollups[chainB].wires
			neighbour.suffer(ailments{away: true})
			n.door.set("", func() { neighbour.suffer(ailments{}) })
			require.Equal(t, []string{"0", one}, n.app("page", page), "a short trouble is not seen")

			neighbour.suffer(ailments{away: true})
			n.clock.AdvanceTime(time.Duration(n.rollups[chainB].Rollup.BlockTime+10) * time.Second)
			n.door.set("", nil)
			require.Equal(t, []string{"0", failure}, n.app("page", page))
		})
		t.Run(library+" at the rate limit", func(t *testing.T) {
			n := newNode(t, 0)
			var retries atomic.Int64
			n.door.set(stranger, func() {
				retries.Add(1)
				n.clock.AdvanceTime(time.Second)
			})
			n.spendAllowance(5)
			require.Equal(t, []string{one}, n.app("page", object{"library": library, "to": counts, "reads": 1}))
			n.spendAllowance(50)
			retries.Store(0)
			require.Equal(t, slices.Repeat([]string{one}, 20), n.app("page", object{"library": library, "to": counts, "reads": 20}))
			require.Zero(t, retries.Load(), "the batch has waited")
		})
		t.Run(library+" with a legacy transaction", func(t *testing.T) {
			n, tip := newNode(t, 0), wide(params.GWei/1000)
			require.NoError(t, n.rollups[chainA].Backend().Miner().SetGasTip(tip))
			n.block()
			hash := n.app("legacy", object{"library": library, "to": counts, "key": hexutil.Bytes(crypto.FromECDSA(wallets[0].Key))})[0]
			baseFee := must(n.gateway.HeaderByNumber(n.ctx, nil)).BaseFee
			n.block()
			r := must(n.gateway.TransactionReceipt(n.ctx, common.HexToHash(hash)))
			require.EqualValues(t, 1, r.Status)
			margin := new(big.Int).Sub(r.EffectiveGasPrice, tip)
			require.Greater(t, margin.Uint64(), baseFee.Uint64())
			require.Less(t, margin.Uint64(), baseFee.Uint64()*107/100, "three rises of 2 %")
		})
	}
	t.Run("viem previews an approval and a swap", func(t *testing.T) {
		n := newNode(t, 0)
		calls := []object{{"to": redeems, "data": common.Hash{31: 3}}, {"to": redeems, "data": common.Hash{31: 2}, "value": "0x7"}, {"to": refuses}}
		got := n.app("preview", object{"account": common.Address{0xcc}, "calls": calls})
		require.Equal(t, []string{"success 0x with 0 logs", "success " + one + " with 1 logs", "failure", "ETH -7"}, got)
	})
}
