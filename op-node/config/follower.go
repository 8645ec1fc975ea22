package config

import (
	"context"
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Signs returns the sequenced chains whose gossip keys this node has.
func (c *Config) Signs() []sequence.ChainID {
	return slices.DeleteFunc(slices.Clone(c.SharedSequencer.Chains), func(id sequence.ChainID) bool {
		n := c.Nodes[id.ID()]
		return n == nil || n.P2PSigner == nil
	})
}

// CheckGossipKey compares a sequenced chain's key with L1, if this node needs it. In a set, a node without the key leaves
// gossip to the owner's followers. A follower needs its key even without gossip, to throttle.
func (c *Config) CheckGossipKey(ctx context.Context, l1 gossipkey.L1, id sequence.ChainID) (*gossipkey.Mismatch, error) {
	s, n := &c.SharedSequencer, c.Nodes[id.ID()]
	switch {
	case s.Rotation == CometBFT && n.P2PSigner == nil:
		return nil, nil
	case s.Agreement.Follower:
		return gossipkey.Compare(ctx, l1, n)
	}
	return gossipkey.Check(ctx, l1, n)
}

// checkFollower keeps the keys of chains apart from those of operators.
func (c *Config) checkFollower() error {
	s := &c.SharedSequencer
	switch {
	case !s.Agreement.Follower:
		return nil
	case s.Rotation != CometBFT:
		return fmt.Errorf("%s: the rotation %s would sign blocks that no set has agreed on: expected %s %s", flags.Follower.Name, s.Rotation, flags.Rotation.Name, CometBFT)
	case s.Agreement.Operator() != nil:
		return fmt.Errorf("%s: a follower is no operator: expected no %s", flags.Follower.Name, flags.OperatorKeyFile.Name)
	case len(c.Signs()) == 0:
		return fmt.Errorf("%s: it has the key of no chain: expected yours in %s", flags.Follower.Name, flags.GossipKeyFile.Name)
	}
	return nil
}
