package preflight

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// idleMachine is that of an operator without a quorum.
type idleMachine struct{ rotation.Machine }

func (idleMachine) Agreed() []byte                     { return nil }
func (idleMachine) SetChains([]sequence.ChainID) error { return nil }
func (idleMachine) Due([]sequence.ChainID) time.Time   { return time.Time{} }
func (idleMachine) Lead([]sequence.ChainID)            {}

// aboutPeers returns the findings about other operators and the set's parameters.
func (o *operator) aboutPeers(t *testing.T, online bool, args ...string) (texts []string) {
	for _, f := range Check(t.Context(), slices.Concat(o.args, args), Options{Online: online, Timeout: pace.Hung(), Getenv: func(string) string { return "" }}) {
		if strings.HasPrefix(f.Text, "operator ") || strings.Contains(f.Text, "agreed on") || strings.Contains(f.Text, "not compared") {
			texts = append(texts, f.Text)
		}
	}
	return texts
}

func TestPeersThatDifferAreNamed(t *testing.T) {
	t.Parallel()
	o, dir := newOperator(t), t.TempDir()
	g, err := operators.LoadGenesis(o.genesis)
	require.NoError(t, err)
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	keys, err := cometbft.InitKeys(dir)
	require.NoError(t, err)
	g.Operators = append(g.Operators, operators.Operator{Name: "bob", Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: keys.ConsensusKey, Power: 1})
	require.NoError(t, g.Write(o.genesis))
	port, err := freeport.Reserve()
	require.NoError(t, err)
	listen := fmt.Sprintf("127.0.0.1:%d", port)
	peers := "--shared-sequencer.consensus.peers=" + keys.NodeID + "@" + listen
	require.Contains(t, o.aboutPeers(t, true, peers)[0], "not compared with peer "+keys.NodeID)

	bob, err := cometbft.New(cometbft.Config{
		Dir: dir, Genesis: g, OperatorKey: key, Listen: listen, Public: true, Log: log.NewLogger(log.DiscardHandler()), Fatal: func(error) {},
		Settings: protocol.Settings{{Name: "refunds", Value: "off"}, {Name: "subblocks-per-slot", Value: "5"}, {Name: "rollup-config.130", Value: "0x01"}},
	}, idleMachine{})
	require.NoError(t, err)
	require.NoError(t, bob.Start(context.Background()))
	defer bob.Stop(context.Background())
	var found []string
	wait.Until(t, func() bool {
		found = o.aboutPeers(t, true, peers)
		return len(found) == 2
	})
	require.Contains(t, found[0], "operator bob has rollup-config.130=0x01, expected 0x")
	require.Contains(t, found[1], "operator bob has subblocks-per-slot=5, expected 1")
}

// runningNode is this operator's op-node, in a set at version 2.
type runningNode struct{}

func (runningNode) Status() *client.Status {
	return &client.Status{Agreement: &client.AgreementStatus{Operator: common.Address{1}}}
}

func (runningNode) Protocol() *client.Protocol {
	return &client.Protocol{
		Version: 2, Parameters: protocol.Default().Settings().Map(), Settings: map[string]string{"refunds": "backrun-rebate"},
		Operators: []client.OperatorProgram{
			{Name: "self", Address: common.Address{1}, Newest: 4},
			{Name: "bob", Program: "v1", Newest: 4},
			{Name: "carol", Program: "v1", Newest: 4, Differences: []client.Difference{{Setting: "rollup-config.10", Value: "0x02"}}},
			{Name: "dave", Program: "v9", Newest: 5},
		},
	}
}

func TestPeersAreComparedThroughTheRunningNode(t *testing.T) {
	t.Parallel()
	server := gethrpc.NewServer()
	require.NoError(t, server.RegisterName(client.Namespace, runningNode{}))
	node := httptest.NewServer(server)
	defer node.Close()
	at, err := url.Parse(node.URL)
	require.NoError(t, err)
	found := newOperator(t).aboutPeers(t, true, "--shared-sequencer.rpc.port="+at.Port(), "--shared-sequencer.subblocks-per-slot=4")
	require.Len(t, found, 4)
	for i, want := range []string{
		"--shared-sequencer.subblocks-per-slot has no effect, as the set has agreed on 1", "bob runs v1 (up to version 4) with the same settings",
		"carol has rollup-config.10=0x02", "dave runs v9 (up to version 5), this is",
	} {
		require.Contains(t, found[i], want)
	}
}

func TestFlagThatTheGenesisOverrides(t *testing.T) {
	o := newOperator(t)
	require.Empty(t, o.aboutPeers(t, false, "--shared-sequencer.bundles.encrypted"))
	g, err := operators.LoadGenesis(o.genesis)
	require.NoError(t, err)
	g.Params = protocol.Default()
	require.NoError(t, g.Write(o.genesis))
	require.Empty(t, o.aboutPeers(t, false))
	require.Contains(t, o.aboutPeers(t, false, "--shared-sequencer.bundles.encrypted")[0], "operators propose params bundles.encrypted=true")
}

func TestMissingPeersNameTheRegistry(t *testing.T) {
	o := newOperator(t)
	g, err := operators.LoadGenesis(o.genesis)
	require.NoError(t, err)
	keys, err := cometbft.InitKeys(t.TempDir())
	require.NoError(t, err)
	g.Operators = append(g.Operators, operators.Operator{Name: "bob", Address: common.Address{1}, ConsensusKey: keys.ConsensusKey, Power: 1})
	require.NoError(t, g.Write(o.genesis))
	require.Contains(t, strings.Join(o.check(t, Options{}), "\n"), "0 peers, 1 other operators: expected all of them, unless an operator registry names them")
}
