package service

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestPeersFile(t *testing.T) {
	peer := func(digit, port string) string { return strings.Repeat(digit, 40) + "@127.0.0.1:" + port }
	a, b, c := peer("a", "1"), peer("b", "1"), peer("c", "1")
	cfg := config.Agreement{Peers: []string{a}, PeersFile: filepath.Join(t.TempDir(), "peers")}
	var applied [][]string
	w := &peersWatch{log: testflags.Log(t), read: cfg.AllPeers, apply: func(peers []string) error {
		applied = append(applied, peers)
		return nil
	}}
	save := func(text string) error {
		require.NoError(t, os.WriteFile(cfg.PeersFile, []byte(text), 0o600))
		return w.poll()
	}
	require.ErrorIs(t, w.poll(), os.ErrNotExist)
	for _, text := range []string{
		b + "\n" + c,
		"\ufeff# the others\r\n" + c + " # carol\r\n\r\n\t" + b + "\r\n",
		"# the others\r" + c + " # carol\r" + b + "\r",
		"", // caught in the middle of a save
		`"` + b + "," + c + `"`,
		b + ",\n" + c + ",\n",
	} {
		require.NoError(t, save(text))
	}
	for text, want := range map[string]string{
		b + "\n" + c[:30]:         "line 2",
		"# ours\r" + c[:30]:       "line 2",
		b + "\n\n" + b:            "line 3: node " + b[:40] + " is named twice",
		peer("b", "65536"):        "65535",
		"\xff\xfeb\x00b\x00b\x00": "UTF-16",
	} {
		require.ErrorContains(t, save(text), want)
		require.ErrorContains(t, w.poll(), cfg.PeersFile)
	}
	require.Equal(t, [][]string{{a, b, c}}, applied)

	require.NoError(t, save(peer("a", "2")))
	require.NoError(t, w.poll())
	require.Equal(t, [][]string{{a, b, c}, {peer("a", "2")}}, applied)
}

// Two running op-nodes find each other through a file that they share, and part again.
func TestPeersChangeAtRunTime(t *testing.T) {
	file := filepath.Join(t.TempDir(), "peers")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	set := &operators.Genesis{Set: "test", Time: time.Now().UTC(), Chains: []sequence.ChainID{901, 902}, Operators: []operators.Operator{
		{Name: "absent", Address: common.Address{7}, ConsensusKey: operators.ConsensusKey{7}, Power: 1},
	}}
	var both string
	var node *observed
	for range 2 {
		cfg, engines := realConfig(t)
		port, err := freeport.Reserve()
		require.NoError(t, err)
		cfg.SharedSequencer.Rotation = config.CometBFT
		a := &cfg.SharedSequencer.Agreement
		a.Operators = set
		a.Listen = fmt.Sprintf("127.0.0.1:%d", port)
		a.PeersFile = file
		node = observe(t, cfg, Options{Engines: engines})
		both += node.status().Agreement.NodeID + "@" + a.Listen + "\n"
	}
	require.NoError(t, os.WriteFile(file, []byte(both), 0o600))
	node.says(func(st *rpc.Status) bool { return st.Agreement.Peers == 1 })
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	node.says(func(st *rpc.Status) bool { return st.Agreement.Peers == 0 })
}
