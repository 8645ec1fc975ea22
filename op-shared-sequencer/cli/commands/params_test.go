package commands

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

func TestParamsOfANewSet(t *testing.T) {
	keys := fields(t, run(t, "keys", "make", "--plain", "--data-dir", t.TempDir()).ok(t))
	genesis := func(file string, params ...string) []string {
		return slices.Concat([]string{"genesis", "--out", file, "--set", "test", "--chains", "901", "--operator", "a=" + keys["address"] + "," + keys["consensus key"] + ",1"}, params)
	}
	made := func(params ...string) protocol.Params {
		file := filepath.Join(t.TempDir(), "operators.json")
		run(t, genesis(file, params...)...).ok(t)
		g, err := operators.LoadGenesis(file)
		require.NoError(t, err)
		return g.Params
	}
	want := protocol.Default()
	require.Equal(t, want, made())
	require.Zero(t, made("--param", "version=1"))
	require.Equal(t, want, made("--param", "order=priority,bundles.order=arrival,bundles.share=50"))
	require.Equal(t, protocol.Ordering{Order: "fcfs", BundleOrder: "auction", BundleShare: 1}, made("--param", "order=fcfs,bundles.order=auction,bundles.share=1").Ordering())
	want.Subblocks, want.Encrypted = 5, true
	require.Equal(t, want, made("--param", "subblocks-per-slot=5", "--param", "bundles.encrypted=true"))
	want.SyncChains = "901,902"
	require.Equal(t, want, made("--chains", "902", "--param", "subblocks-per-slot=5,sync-chains=902, 901,bundles.encrypted=true"))

	file := filepath.Join(t.TempDir(), "operators.json")
	run(t, genesis(file, "--param", "sync-chains=901,903")...).fails(t, ExitUsage, "chain 903 is not sequenced here")
	run(t, genesis(file, "--param", "encrypted.min-tip.903=1000")...).fails(t, ExitUsage, "encrypted.min-tip.903: chain 903 is not sequenced here")
	require.Equal(t, "901:1000", made("--param", "encrypted.min-tip.901=1000").MinTips)
	run(t, genesis(file, "--param", "version=1,subblocks-per-slot=5")...).fails(t, ExitUsage, "version 1 has no agreed parameters")
	run(t, genesis(file, "--param", "subblocks=5")...).fails(t, ExitUsage, "subblocks-per-slot=1")
	run(t, "operators", "propose", "params", "refunds").fails(t, ExitUsage, "<name>=<value>")
	for param, want := range map[string]string{
		"order=lifo": "priority or fcfs", "bundles.order=lottery": "arrival or auction", "bundles.share=0": "1 to 100", "bundles.share=101": "1 to 100",
		"version=2,order=fcfs": "add version=3",
	} {
		run(t, genesis(file, "--param", param)...).fails(t, ExitUsage, want)
	}
	require.Contains(t, run(t, genesis(file)...).ok(t), "order=priority bundles.order=arrival bundles.share=50")
}

// orderingNode is an op-node at protocol version 2 that takes every approval.
type orderingNode struct {
	set
	ordering *client.Ordering
}

func (n orderingNode) Status(context.Context) (*rpc.Status, error) {
	return &rpc.Status{Slot: hexutil.Uint64(slot), Ordering: n.ordering}, nil
}
func (orderingNode) SubmitChange(*operators.SignedChange) error { return nil }

func TestActivationKeepsTheOrdering(t *testing.T) {
	g, err := operators.LoadGenesis(released("operators.json"))
	require.NoError(t, err)
	g.Params = protocol.Default()
	g.Params.Version = protocol.V2
	waiting := operators.Change{Kind: operators.Amend, Expiry: slot, Amendment: operators.Amendment{Revision: 1, Params: protocol.Default()}}
	at := func(flags *client.Ordering, command string, args ...string) result {
		n, cfg := orderingNode{set{operators.NewSet(g)}, flags}, rpc.DefaultConfig()
		cfg.Protocol = func() *client.Protocol {
			return &client.Protocol{Version: 2, Parameters: g.Params.Settings().Map(), Amendments: []client.Amendment{
				{ID: waiting.ID(), Revision: 1, ExpirySlot: hexutil.Uint64(slot), Parameters: waiting.Amendment.Params.Settings().Map()},
			}}
		}
		api, err := rpc.NewAPI(cfg, pool{}, nil, n, n, nil)
		require.NoError(t, err)
		r := run(t, append([]string{"operators", command, "--rpc", serveAPI(t, api), "--key-file", newL1Account(t).file}, args...)...)
		require.Equal(t, ExitOK, r.code, r.err)
		return r
	}
	flags := &client.Ordering{Order: "fcfs", BundleOrder: "auction", BundleShare: 30}
	r := at(flags, "propose", "params", "version=3")
	require.Contains(t, r.out, "order=fcfs bundles.order=auction bundles.share=30")
	require.NotContains(t, r.err, "amendment")

	r = at(flags, "propose", "params", "order=priority", "version=3")
	require.Contains(t, r.out, "bundles.order=auction bundles.share=30 order=priority")
	require.Contains(t, r.err, "flags with order=priority:")

	require.NotContains(t, at(flags, "propose", "params", "subblocks-per-slot=2").out, "order")
	require.Contains(t, at(flags, "approve", waiting.ID().Hex()).err, "propose params version=4 order=fcfs bundles.order=auction bundles.share=30")
	require.Contains(t, at(nil, "propose", "params", "version=3").err, "too old to tell")
}

func TestInitKeepsTheOrderingOfASoloOperator(t *testing.T) {
	dir := t.TempDir()
	initIn(t, dir).ok(t)
	edit(t, dir, "op-node.env", "OP_SUPERNODE_DATA_DIR", "OP_NODE_SHARED_SEQUENCER_ORDER=fcfs\nOP_NODE_SHARED_SEQUENCER_BUNDLES_SHARE=30\nOP_SUPERNODE_DATA_DIR")
	require.Contains(t, initIn(t, dir, "--host", "localhost").ok(t), "--param order=fcfs --param bundles.share=30 cards")

	// init has the warnings of check-config.
	initWith := func(params string) string {
		file := filepath.Join(t.TempDir(), "operators.json")
		run(t, "genesis", "--out", file, "--set", "ours", "--chains", "10,130", "--param", params, "a="+filepath.Join(dir, "card.json")).ok(t)
		return initIn(t, dir, "--force", "--host", "localhost", "--operators", file).ok(t)
	}
	out := initWith("bundles.share=40")
	require.Contains(t, out, "--shared-sequencer.order has no effect, as the set has agreed on priority")
	require.Contains(t, out, "--shared-sequencer.bundles.share has no effect, as the set has agreed on 40")
	require.NotContains(t, initWith("order=fcfs,bundles.share=30"), "has no effect")
	require.NotContains(t, initWith("version=2"), "has no effect")
}
