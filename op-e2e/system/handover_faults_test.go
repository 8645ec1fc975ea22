package system

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// firstAndQuorum has op0 sequence alone, and op1 stand by with the power of a quorum.
func firstAndQuorum(t *testing.T) *site {
	s := newSite(t, 2)
	s.givePorts("op0")
	s.givePorts("op1")
	s.env = append(s.env, "OP_SHARED_SEQUENCER_TIMEOUT=20s")
	s.must(layoutShell + "cp -r chains owner && rm chains/p2p-*.key && op-shared-sequencer init --dir op0 --from owner --no-challenger")
	s.run("op0")
	s.healthy("op0")
	s.startAs("batcher", "devnet batcher --dir op0")
	s.must(layoutShell + `
		op-shared-sequencer init --dir op0 --host 127.0.0.1 --hand-over
		op-shared-sequencer init --dir op1 --host 127.0.0.1 --from chains --no-challenger
		op-shared-sequencer genesis --set ours --chains 901,902 op0/card.json op1/card.json,3
		for node in op0 op1; do op-shared-sequencer init --dir $node --force --take-over --operators operators.json */card.json; done`)
	s.run("op1")
	s.eventually("op-shared-sequencer check-config --online --dir op1")
	return s
}

// says waits until a node's status has some words.
func (s *site) says(node, words string) {
	s.t.Helper()
	s.eventually("{ op-shared-sequencer status --dir " + node + " 2>&1 || true; } | grep -e '" + words + "'")
}

// reaches waits until a node's heads are these blocks.
func (s *site) reaches(node string, blocks handover.Blocks) {
	s.t.Helper()
	s.awaitPosition(node, blocks, "reach", func(_ sequence.ChainID, at handover.Position) bool { return at == handover.At })
}

// TestAbandonedHandOver gives it to a quorum that has no later block, and then restarts the first operator without that quorum.
//
// Stage: all
func TestAbandonedHandOver(t *testing.T) {
	s := firstAndQuorum(t)
	abandoned := s.handOver("abandoned.json")
	s.reaches("op1", abandoned)
	s.stop("batcher", "op0")
	s.must("op-shared-sequencer hand-over --dir op0 --abandon")
	require.Contains(t, s.fails("op-shared-sequencer take-over --dir op1 abandoned.json"), "is void")
	s.stop("op1")
	require.Contains(t, s.fails("op-shared-sequencer take-over --dir op1 abandoned.json"), "is void", "that is on its disk")

	t.Log("the first operator waits for its peer")
	s.run("op0")
	s.says("op0", "hand-over --abandon --force")
	require.Equal(t, abandoned, s.heads("op0"))
	s.run("op1")
	s.passes("op0", abandoned)

	t.Log("or for the override")
	s.stop("op1", "op0")
	s.run("op0")
	s.says("op0", "hand-over --abandon --force")
	waiting := s.heads("op0")
	s.must("op-shared-sequencer hand-over --dir op0 --abandon --force")
	s.passes("op0", waiting)
}

// TestRestoredFirstOperator starts it on a copy from before the hand-over, while the set makes blocks without it.
//
// Stage: all
func TestRestoredFirstOperator(t *testing.T) {
	s := firstAndQuorum(t)
	s.stop("op0")
	s.must("cp -a op0/data backup") // as docs/backup.md allows a solo operator
	s.run("op0")
	s.healthy("op0")
	last := s.handOver("handover.json")
	s.must("op-shared-sequencer take-over --dir op1 handover.json")
	s.passes("op1", last)

	s.stop("batcher", "op0") // it loses its disk before it has joined, so it has never voted
	s.must("rm -r op0/data && mv backup op0/data")
	s.run("op0")
	s.says("op0", "a peer has joined the set")
	require.Contains(t, s.fails("op-shared-sequencer hand-over --dir op0 --abandon --force"), "has joined the set")

	t.Log("it joins with the file that it has forgotten, on the set's blocks")
	s.must("op-shared-sequencer take-over --dir op0 handover.json")
	s.startAs("batcher", "devnet batcher --dir op1")
	s.passes("op0", s.heads("op1"))
	s.await("the set", "op0", func(o *overview.Overview) bool { return o.Agreement != nil })
	s.leads("op0", "op0")
}

// TestHandOverAgain has a first operator that has joined make a hand-over for a quorum that it has left out.
//
// Stage: all
func TestHandOverAgain(t *testing.T) {
	s := firstAndQuorum(t)
	s.stop("op1")
	require.Contains(t, s.must("op-shared-sequencer hand-over --dir op0 --force 2>&1 >handover.json"), "cannot join with this output")
	s.must("op-shared-sequencer take-over --dir op0 handover.json")
	s.stop("op0")
	s.must("rm op0/data/node/shared-sequencer/handover-last.json") // so only a member's op-node can have stated the blocks
	s.run("op0")
	s.run("op1")
	s.says("op1", "it has no hand-over yet")
	require.Contains(t, s.fails("op-shared-sequencer take-over --dir op1 handover.json"), "run hand-over again")

	last := s.handOver("again.json")
	s.must("op-shared-sequencer take-over --dir op1 again.json")
	s.passes("op0", last)
}
