package system

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	superchain "github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// TestHandOver takes a solo operator's chains to a set and back, past all that can go wrong on the way.
//
// Stage: all
func TestHandOver(t *testing.T) {
	s := newSite(t, 2)
	s.beforeHandOver()
	for _, node := range []string{"op1", "op2", "follower"} {
		s.run(node)
	}

	s.stopsNothing("a dead peer", `peer \w+@127.0.0.1:`+fmt.Sprint(s.ports["op3"]["consensus"])+" does not stand by")

	squatter := s.occupy("op3", "rpc")
	require.Contains(t, s.fails("op-shared-sequencer check-config --dir op3"), "cannot listen on "+squatter.Addr().String())
	require.Contains(t, s.fails("op-shared-sequencer run --dir op3"), "a port that this node needs in the set")
	require.NoError(t, squatter.Close())

	const key = "op3/data/node/shared-sequencer/operator.key"
	s.must("mv " + key + " right.key && cp chains/relayer.key " + key)
	s.run("op3")
	require.Regexp(t, `error .* is operator op3's`, s.fails("op-shared-sequencer check-config --dir op3"))
	s.stopsNothing("a wrong key", "no peer answers with the keys that the genesis file has for op3")
	s.stop("op3")
	s.must("mv right.key " + key)
	s.run("op3")

	squatter = s.occupy("op0", "consensus")
	s.stopsNothing("a used port", "cannot listen on "+squatter.Addr().String())
	require.NoError(t, squatter.Close())

	t.Log("three of four stand by, and make no blocks")
	for _, node := range []string{"op1", "op2", "op3", "follower"} {
		s.eventually("op-shared-sequencer check-config --online --dir " + node)
		require.Contains(t, s.fails("op-shared-sequencer status --dir "+node), "it has no hand-over yet")
	}
	require.Contains(t, s.fails("op-shared-sequencer hand-over --dir op1"), "not the first operator")

	t.Log("the stop outlasts a restart, and can be abandoned")
	abandoned := s.handOver("abandoned.json")
	s.stop("op0")
	s.run("op0")
	s.eventually("op-shared-sequencer check-config --dir op0 && op-shared-sequencer admin --dir op0 901 admin_sequencerActive | grep true")
	require.Equal(t, abandoned, s.handOver("again.json"))
	require.Equal(t, abandoned, s.heads("op0"))
	s.must("op-shared-sequencer hand-over --dir op0 --abandon")
	for _, node := range []string{"op1", "op2", "op3"} {
		s.passes(node, abandoned)
		require.Contains(t, s.fails("op-shared-sequencer take-over --dir "+node+" abandoned.json"), "is void")
	}
	require.Contains(t, s.fails("op-shared-sequencer take-over --dir op0 abandoned.json"), "has not stopped after these blocks")

	t.Log("the switch")
	last := s.handOver("handover.json")
	stopped := time.Now()
	s.must("op-shared-sequencer take-over --dir op1 handover.json")
	s.eventually("! op-shared-sequencer status --dir op1 2>&1 | grep 'stands by'")
	require.Regexp(t, "Back to one operator|may have the hand-over", s.fails("op-shared-sequencer hand-over --dir op0 --abandon")) // op1 may be restarting
	s.must("for node in op0 op2 follower; do op-shared-sequencer take-over --dir $node - <handover.json; done")
	s.passes("op1", last)
	t.Log("the chains paused for", time.Since(stopped).Round(100*time.Millisecond))

	s.passes("op3", s.heads("op1"))
	require.Contains(t, s.fails("op-shared-sequencer status --dir op3"), "stands by")
	s.must("op-shared-sequencer take-over --dir op3 handover.json")
	s.stop("batcher")
	s.startAs("batcher", "devnet batcher --dir follower")
	for _, node := range []string{"op0", "op1", "op2", "op3"} {
		s.leads(node, node)
		s.passes(node, last)
	}
	s.sendsBundle("op3", "--safe")
	s.must("op-shared-sequencer audit --dir op0")
	require.NotContains(t, s.must(layoutShell+"op-shared-sequencer init --dir op1 --force; cat op1/op-node.env"), "TAKE_OVER_FROM")

	t.Log("back to one operator")
	s.stop("batcher", "follower", "op1", "op2", "op3")
	before := s.heads("op0")
	s.stop("op0")
	s.must(layoutShell + "op-shared-sequencer init --dir op0 --force --host ''")
	s.startAs("op0", "env OP_NODE_SHARED_SEQUENCER_LEAVE_SET=true op-shared-sequencer run --dir op0")
	s.passes("op0", before)
	s.sendsBundle("op0")
}

// beforeHandOver has op0 sequence alone, and gives all nodes the set's settings.
func (s *site) beforeHandOver() {
	for _, node := range []string{"op0", "op1", "op2", "op3", "follower"} {
		s.givePorts(node)
	}
	s.env = append(s.env, "OP_SHARED_SEQUENCER_TIMEOUT=20s")
	s.must(layoutShell + "cp -r chains owner && rm chains/p2p-*.key && op-shared-sequencer init --dir op0 --from owner --no-challenger")
	s.run("op0")
	s.healthy("op0")
	s.startAs("batcher", "devnet batcher --dir op0")
	s.must(layoutShell + `
		op-shared-sequencer init --dir op0 --host 127.0.0.1 --hand-over
		for n in 1 2 3; do op-shared-sequencer init --dir op$n --host 127.0.0.1 --from chains --no-challenger; done
		op-shared-sequencer init --dir follower --follower --from owner --no-challenger
		op-shared-sequencer genesis --set ours --chains 901,902 */card.json
		for node in op0 op1 op2 op3 follower; do op-shared-sequencer init --dir $node --force --take-over --operators operators.json */card.json; done`)
}

func (s *site) run(node string) { s.start("op-shared-sequencer run --dir " + node) }

// fails returns the output of a command that has to fail.
func (s *site) fails(command string) string {
	s.t.Helper()
	return s.must("! " + command + " 2>&1")
}

// eventually repeats a command until it succeeds.
func (s *site) eventually(command string) {
	s.t.Helper()
	s.must("until " + command + "; do sleep 1; done")
}

func (s *site) occupy(node, listener string) net.Listener {
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", s.ports[node][listener]))
	require.NoError(s.t, err)
	return l
}

// stopsNothing tries the hand-over until it names a mistake, and sees the chains go on.
func (s *site) stopsNothing(mistake, named string) {
	s.t.Helper()
	s.t.Log(mistake)
	s.eventually(fmt.Sprintf("op-shared-sequencer hand-over --dir op0 >out 2>err && exit 1; cat err >&2; grep -qP '%s' err", named))
	require.Contains(s.t, s.read("err"), "nothing is stopped")
	require.Empty(s.t, s.read("out"))
	s.passes("op0", s.heads("op0"))
}

func (s *site) handOver(file string) handover.Blocks {
	s.t.Helper()
	s.eventually("op-shared-sequencer hand-over --dir op0 >" + file) // a node may lag for a moment
	var h handover.Handover
	require.NoError(s.t, json.Unmarshal([]byte(s.read(file)), &h))
	require.Len(s.t, h.Blocks, 2)
	return h.Blocks
}

func (s *site) clients(node string) handover.Clients {
	clients := handover.Clients{}
	for i, chain := range []sequence.ChainID{chainA, chainB} {
		clients[chain] = superchain.Endpoint{URL: localURL(s.ports[node]["geth-http"] + i)}
	}
	return clients
}

func (s *site) heads(node string) handover.Blocks {
	heads, err := s.clients(node).Heads(s.ctx)
	require.NoError(s.t, err)
	return heads
}

// awaitPosition waits until a node's position relative to each of these blocks is accepted.
func (s *site) awaitPosition(node string, blocks handover.Blocks, what string, accept func(sequence.ChainID, handover.Position) bool) {
	s.t.Helper()
	for chain, block := range blocks {
		goal := fmt.Sprintf("%s in %s to %s block %d of chain %s", node, s.dir, what, block.Number, chain)
		require.NoError(s.t, devnet.WaitFor(s.ctx, goal, func(ctx context.Context) (bool, error) {
			at, err := s.clients(node).Position(ctx, chain, block)
			return err == nil && accept(chain, at), err
		}))
	}
}

// passes waits until a node has later blocks on these.
func (s *site) passes(node string, blocks handover.Blocks) {
	s.t.Helper()
	s.awaitPosition(node, blocks, "pass", func(chain sequence.ChainID, at handover.Position) bool {
		require.NotEqual(s.t, handover.Apart, at, "%s has forked chain %s", node, chain)
		return at == handover.Beyond
	})
}

func (s *site) sendsBundle(node string, more ...string) {
	s.t.Helper()
	s.healthy(node)
	port := s.ports[node]["geth-http"]
	s.must(fmt.Sprintf("devnet bundle --rpc 901=%s,902=%s | op-shared-sequencer bundle send --dir %s --wait %s", localURL(port), localURL(port+1), node, strings.Join(more, " ")))
}
