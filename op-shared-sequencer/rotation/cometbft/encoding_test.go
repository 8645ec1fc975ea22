package cometbft

import (
	"slices"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"
)

// encoding gives the parts of a block. All of them leave the block's hash as it is.
type encoding func(*cmtproto.Block) *types.PartSet

func (e encoding) of(t *testing.T, b *types.Block) *types.PartSet {
	pb, err := b.ToProto()
	require.NoError(t, err)
	return e(pb)
}

func split(pb *cmtproto.Block, size uint32, tail []byte) *types.PartSet {
	data, err := pb.Marshal()
	if err != nil {
		panic(err)
	}
	return types.NewPartSetFromData(append(data, tail...), size)
}

var (
	canonical encoding = func(pb *cmtproto.Block) *types.PartSet { return split(pb, types.BlockPartSizeBytes, nil) }
	// padded has a field that decoders skip.
	padded encoding = func(pb *cmtproto.Block) *types.PartSet {
		return split(pb, types.BlockPartSizeBytes, protowire.AppendBytes(protowire.AppendTag(nil, 15, protowire.BytesType), nil))
	}
	smallParts encoding = func(pb *cmtproto.Block) *types.PartSet { return split(pb, 512, nil) }
	otherRound encoding = func(pb *cmtproto.Block) *types.PartSet {
		pb.LastCommit.Round++
		return canonical(pb)
	}
	otherHeight encoding = func(pb *cmtproto.Block) *types.PartSet {
		pb.LastCommit.Height++
		return canonical(pb)
	}
)

// goesOn waits until all nodes are past a height, and fails if one of them ends.
func (c *cluster) goesOn(height int64) {
	c.t.Helper()
	c.wait("the set to go on", func() bool {
		for _, o := range c.running() {
			if len(o.fatal) > 0 {
				c.t.Fatalf("%s has ended: %.200v", o.name, <-o.fatal)
			}
		}
		return !slices.ContainsFunc(c.running(), func(o *operator) bool { return int64(o.machine.height()) <= height })
	})
}

func (o *operator) committed(height int64) types.BlockID {
	return o.rotation.app.stores.Blocks.LoadBlockMeta(height).BlockID
}

// holds waits until the node has handled all of these parts, or has left their round.
func (o *operator) holds(b *types.Block, parts *types.PartSet) {
	o.wait("the parts", func() bool {
		rs := o.round()
		return rs.Height > b.Height || rs.Round > 0 || rs.ProposalBlockParts.HasHeader(parts.Header()) && rs.ProposalBlockParts.BitArray().IsFull()
	})
}

// The leader's block has two bytes more. One node restarts with it in its write-ahead log, and one was down meanwhile.
func TestPaddedBlock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4, atVersion2)
	z := fourthLeader(c)
	block := z.turn(0)
	parts := padded.of(t, block)
	id := z.propose(block, parts, z.honest...)
	z.honest[0].holds(block, parts)
	z.honest[0].stop()
	z.honest[0].start()
	c.ops[4].start()
	c.goesOn(block.Height)
	require.NotEqual(t, id.Hash, c.ops[4].committed(block.Height).Hash)
	c.same()
}

// The leader sends one block in two forms, votes for one of them, and then says nothing more.
func TestBlockInTwoForms(t *testing.T) {
	t.Parallel()
	for name, forms := range map[string]struct{ victim, others encoding }{
		"padded for most":     {canonical, padded},
		"padded for one":      {padded, canonical},
		"other round for one": {otherRound, canonical},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, distant := through(t, 40*time.Millisecond)
			c := newCluster(t, 4, 4, atVersion2, distant)
			z := fourthLeader(c)
			block := z.turn(0)
			z.propose(block, forms.victim.of(t, block), z.honest[2])
			id := z.propose(block, forms.others.of(t, block), z.honest[:2]...)
			z.vote(block.Height, id, z.honest...)
			c.goesOn(block.Height)
			stored := z.honest[2].rotation.app.stores.Blocks.LoadBlock(block.Height)
			require.Equal(t, canonical.of(t, stored).Header(), z.honest[2].committed(block.Height).PartSetHeader)
			c.same()
		})
	}
}

// A node takes no block from other parts than the canonical ones, and still follows when these are committed.
func TestOneFormOfABlock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1, atVersion2)
	node := c.ops[1]
	z := newPuppet(c.ops[0], time.Hour, node, c.ops[2]) // a node without peers never ends its block sync
	// The first block's last commit has no signature that would cover its round.
	for after, form := range []encoding{otherRound, otherRound, otherHeight, padded, smallParts} {
		block := z.turn(int64(after))
		parts := form.of(t, block)
		z.propose(block, parts, z.honest...)
		node.holds(block, parts)
		require.Nil(t, node.round().ProposalBlock, "height %d", block.Height)

		parts = canonical.of(t, block)
		z.vote(block.Height, types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}, z.honest...)
		z.propose(block, parts, z.honest...)
		c.goesOn(block.Height - 1)
	}
}

// Operators of an earlier release commit padded blocks. Here the puppet has all the power, and stands for them.
func TestCommittedPaddedBlocks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 1, atVersion2)
	node, late := c.ops[1], c.ops[3]
	z := newPuppet(c.ops[0], time.Hour, node, c.ops[2]) // a node without peers never ends its block sync
	// What the node gets before the votes, if anything, and what is committed.
	for after, forms := range []struct{ first, committed encoding }{
		{nil, canonical}, {nil, padded}, {padded, padded}, {canonical, padded}, {nil, canonical}, {nil, canonical}, {nil, canonical},
	} {
		block := z.turn(int64(after))
		if forms.first != nil {
			z.propose(block, forms.first.of(t, block), z.honest...)
		}
		parts := forms.committed.of(t, block)
		id := types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}
		z.vote(block.Height, id, z.honest...)
		z.propose(block, parts, z.honest...)
		c.goesOn(block.Height - 1)
		require.Equal(t, id, node.committed(block.Height))
	}
	node.stop()
	node.ledger.forget(node.ledger.len()) // so it replays its store
	node.start()
	late.start()
	c.goesOn(6)
	require.Equal(t, node.committed(2), late.committed(2))
	c.same()
}
