package commands

import (
	"context"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// tokenConfigAddress has the SystemConfig of chain 903, which has a custom gas token.
var tokenConfigAddress = common.Address{0xc3}

func tokenConfig(owner common.Address) types.Account {
	config := systemConfig(owner)
	config.Storage[selectorSlot("l2ChainId()")] = common.BigToHash(big.NewInt(903))
	config.Storage[selectorSlot("isCustomGasToken()")] = common.Hash{31: 1}
	return config
}

func TestNoFeeShareForACustomGasToken(t *testing.T) {
	w := newRegistryWorld(t)
	w.adopt(w.as(w.owner, "deploy").ok(t))
	share := func(flags ...string) result {
		return w.as(w.holder, "share", append([]string{"--recipient", w.holder.address.Hex(), "--percent", "25"}, flags...)...)
	}
	const refusal = "chain 903 has a custom gas token"
	require.Contains(t, share().ok(t), "Never do that on a chain with a custom gas token", "the registry knows no chain yet")
	share("--chain", "903").fails(t, ExitFailed, "chain 903 is not listed")
	share("--chain", "mine").fails(t, ExitUsage, "--chain")

	w.as(w.owner, "list-chain", "--yes", "901", successorAddress.Hex()).ok(t)
	w.as(w.owner, "list-chain", "--yes", "903", tokenConfigAddress.Hex()).ok(t)
	share("--chain", "903").fails(t, ExitFailed, refusal)

	w.as(w.holder, "opt-in", "901").ok(t)
	share().ok(t)
	w.as(w.holder, "opt-in", "903").ok(t)
	refused := share()
	refused.fails(t, ExitFailed, refusal)
	require.NotContains(t, refused.out, "setWithdrawalNetwork")
	require.Contains(t, share("--chain", "901").ok(t), "setWithdrawalNetwork")
}

// tokensNode is an op-node that takes every approval.
type tokensNode struct {
	orderingNode
	chains []client.ChainStatus
}

func (n tokensNode) Status(context.Context) (*rpc.Status, error) {
	return &rpc.Status{Slot: hexutil.Uint64(slot), Chains: n.chains, Ordering: n.ordering}, nil
}

func TestProposalsWarnOfCustomGasTokens(t *testing.T) {
	g, err := operators.LoadGenesis(released("operators.json"))
	require.NoError(t, err)
	ether, custom, untold := client.ChainStatus{ChainID: 901, CustomGasToken: new(false)}, client.ChainStatus{ChainID: 903, CustomGasToken: new(true)}, client.ChainStatus{ChainID: 903}
	const auction, refunds = "bundles.order=auction", "refunds=backrun-rebate"
	for name, c := range map[string]struct {
		inForce, change []string
		chains          []client.ChainStatus
		want            string
	}{
		"an auction":       {nil, []string{"params", auction}, []client.ChainStatus{ether, custom}, "chain 903 has a custom gas token, and auctions"},
		"refunds":          {nil, []string{"params", refunds}, []client.ChainStatus{ether, custom}, "chain 903 has a custom gas token, and refunds"},
		"it joins both":    {[]string{auction, refunds}, []string{"join", "903"}, []client.ChainStatus{ether, custom}, "and auctions.*\n.*and refunds"},
		"an earlier node":  {nil, []string{"params", auction}, []client.ChainStatus{ether, untold}, "does not tell whether chain 903 has a custom"},
		"an unknown chain": {[]string{refunds}, []string{"join", "903"}, []client.ChainStatus{ether}, "does not tell whether chain 903 has a custom"},
		"it joins neither": {nil, []string{"join", "903"}, []client.ChainStatus{ether, custom}, ""},
		"the auction ends": {[]string{auction}, []string{"params", "bundles.order=arrival"}, []client.ChainStatus{ether, custom}, ""},
		"it is alone":      {nil, []string{"params", auction}, []client.ChainStatus{custom}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g.Params, err = protocol.Default().With(c.inForce...)
			require.NoError(t, err)
			n := tokensNode{orderingNode{set{operators.NewSet(g)}, &client.Ordering{BundleOrder: g.Params.Ordering().BundleOrder, Agreed: true}}, c.chains}
			cfg := rpc.DefaultConfig()
			cfg.Protocol = func() *client.Protocol {
				return &client.Protocol{Version: hexutil.Uint64(g.Params.Version), Parameters: g.Params.Settings().Map()}
			}
			api, err := rpc.NewAPI(cfg, pool{}, nil, n, n, nil)
			require.NoError(t, err)
			r := run(t, append([]string{"operators", "propose", "--rpc", serveAPI(t, api), "--key-file", newL1Account(t).file}, c.change...)...)
			require.Equal(t, ExitOK, r.code, r.err)
			if c.want == "" {
				require.NotContains(t, r.err, "gas token")
				return
			}
			require.Regexp(t, c.want, r.err)
		})
	}
}
