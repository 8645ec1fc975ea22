package commands

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// sequencedAlone leaves what a solo operator's op-node does.
func sequencedAlone(t *testing.T, dir string) {
	for _, chain := range []string{"10", "130"} {
		p2p := filepath.Join(dir, "data", "node", chain, "p2p")
		require.NoError(t, os.MkdirAll(p2p, 0o700))
		save(t, p2p, "opnode_p2p_priv.txt", strings.Repeat("22", 32))
	}
	led, err := ledger.OpenContext(t.Context(), filepath.Join(dir, "data", "node", "shared-sequencer", "ledger"), testflags.Log(t))
	require.NoError(t, err)
	require.NoError(t, led.Append(t.Context(), &ledger.Record{Subblocks: []*sequence.Subblock{{
		Slot: 1, Openings: []sequence.Opening{{Chain: 10}}, Results: []sequence.Result{{Chain: 10}},
		Seals: []sequence.Seal{{Chain: 10, BlockHash: common.Hash{1}, Number: 1}},
	}}}))
	require.NoError(t, led.Close())
}

func TestInitHandOver(t *testing.T) {
	const from = "OP_NODE_SHARED_SEQUENCER_TAKE_OVER_FROM"
	first, second, keys := t.TempDir(), t.TempDir(), t.TempDir()
	save(t, keys, "p2p-10.key", keyOf("11"))
	save(t, keys, "p2p-130.key", keyOf("11"))
	initIn(t, first, "--from", keys, "--engine", "130=http://127.0.0.1:3", "--engine-public", "130=ws://127.0.0.1:4", "--engine-jwt-secret", "130="+write(t, strings.Repeat("11", 32))).ok(t)
	again := func(dir string, args ...string) result {
		return run(t, append([]string{"init", "--dir", dir, "--lightkdf"}, args...)...)
	}
	again(first, "--hand-over").fails(t, ExitUsage, "expected --host")
	again(first, "--host", "localhost", "--hand-over").fails(t, ExitFailed, "no ledger of a solo operator")
	sequencedAlone(t, first)
	again(first, "--host", "localhost").fails(t, ExitFailed, "add --hand-over")

	solo := content(t, first, "op-node.env")
	enode := "enode://4f355bdcb7cc0af728ef3cceb9615d90684bb5b2ca5f859ab0f0b704075871aa385b6b1b8ead809ca67454d9683fcf2ba03456d6fe2c4abe2b07f0fbdbb2f1c1@127.0.0.1:30400"
	again(first, "--engine-enode", "130=enode://none").fails(t, ExitUsage, "is not enode://")
	again(first, "--engine-enode", "10="+enode).fails(t, ExitUsage, "expected --engine too")
	require.Contains(t, again(first, "--host", "localhost", "--hand-over", "--engine-enode", "130="+enode).ok(t), "init --force --dir")
	require.Equal(t, solo, content(t, first, "op-node.env"))
	handedOut, err := card.Read(write(t, content(t, first, card.File)))
	require.NoError(t, err)
	require.Regexp(t, "^/dns/localhost/tcp/9223/p2p/16Uiu2", handedOut.Gossip[130])

	initIn(t, second, "--host", "127.0.0.2").ok(t)
	set, cards := filepath.Join(t.TempDir(), "operators.json"), []string{filepath.Join(first, card.File), filepath.Join(second, card.File)}
	run(t, "genesis", "--out", set, "--set", "ours", "--chains", "10,130", "a="+cards[0], "b="+cards[1]).ok(t)
	join := append([]string{"--force", "--take-over", "--operators", set}, cards...)
	again(second, "--take-over", "--operators", set, cards[1]).fails(t, ExitFailed, "no card is that of the operator that sequences now")
	out := again(first, join...).ok(t)
	require.Contains(t, out, "leave op-node running")
	require.Regexp(t, "chain 130: make these static and trusted peers of your client.*@127.0.0.2:30304", out)
	require.Contains(t, again(second, join...).ok(t), "It stands by as a replica")
	require.Equal(t, handedOut.Peer[:40], accepted(t, first)[from])
	env := accepted(t, second)
	require.Equal(t, handedOut.Peer[:40], env[from])
	require.Equal(t, handedOut.Gossip[130], env["OP_SUPERNODE_VN_130_P2P_STATIC"])
	require.Contains(t, content(t, second, "op-geth-130.toml"), enode)

	genesis, err := operators.LoadGenesis(set)
	require.NoError(t, err)
	h := &handover.Handover{Set: genesis.ID(), Blocks: handover.Blocks{10: {Hash: common.Hash{1}}, 130: {Hash: common.Hash{2}}}}
	text, err := json.Marshal(h)
	require.NoError(t, err)
	file := write(t, "\ufeff"+string(text)+"\r\n")
	at := func(dir string, commands func(t *testing.T)) {
		t.Run("commands", func(t *testing.T) {
			env, err := envfile.Read(filepath.Join(dir, "op-node.env"))
			require.NoError(t, err)
			for name := range env {
				t.Setenv(name, "") // takes back what the commands set
			}
			commands(t)
		})
	}
	at(first, func(t *testing.T) {
		run(t, "hand-over", "--dir", first, "--abandon").fails(t, ExitFailed, "may have the hand-over")
		run(t, "take-over", "--dir", first, file).fails(t, ExitFailed, "has not stopped after these blocks")

		// The other operator is down, so only the override abandons it.
		data := handover.Dir(filepath.Join(first, "data", "node", "shared-sequencer"))
		require.NoError(t, errors.Join(data.RequestStop(), data.Receive(h)))
		run(t, "hand-over", "--dir", first, "--abandon").fails(t, ExitFailed, "has not voided it")
		require.Equal(t, ExitOK, run(t, "hand-over", "--dir", first, "--abandon", "--force").code)
		stopped, err := data.StopRequested()
		require.NoError(t, err)
		require.False(t, stopped)
	})
	at(second, func(t *testing.T) {
		run(t, "hand-over", "--dir", second).fails(t, ExitFailed, "not the first operator")
		run(t, "take-over", file, "--dir", second).fails(t, ExitUsage, "all flags first")
		run(t, "take-over", "--dir", second, set).fails(t, ExitFailed, "expected what hand-over printed")
		run(t, "take-over", "--dir", second, file).ok(t)
	})

	for _, dir := range []string{first, second} {
		require.NoError(t, handover.Dir(filepath.Join(dir, "data", "node", "shared-sequencer")).Begin(h))
		again(dir, "--force").ok(t)
		require.NotContains(t, accepted(t, dir), from)
	}
	require.NotContains(t, content(t, first, card.File), "gossip")
	require.Equal(t, "true", accepted(t, second)["OP_SUPERNODE_DISABLE_P2P"])

	again(first, "--force", "--host", "").ok(t)
	require.Equal(t, solo, content(t, first, "op-node.env"), "back to one operator, with the clients that it had")
}
