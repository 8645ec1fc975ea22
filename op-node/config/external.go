package config

import (
	"fmt"
	"slices"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// externalOff is the value of ExternalMessages that refuses them all.
const externalOff = "off"

var externalLevels = map[string]eth.BlockLabel{"unsafe": eth.Unsafe, "safe": eth.Safe, "finalized": eth.Finalized}

// ExternalLevel returns the label that a block of an external chain needs for its messages to be executed, false if
// none are.
func (s *SharedSequencer) ExternalLevel() (eth.BlockLabel, bool) {
	level, ok := externalLevels[s.ExternalMessages]
	return level, ok
}

func (s *SharedSequencer) checkExternal() error {
	if _, ok := s.ExternalLevel(); !ok && s.ExternalMessages != "" && s.ExternalMessages != externalOff {
		return fmt.Errorf("%s: %q: expected %s, unsafe, safe or finalized", flags.ExternalMessages.Name, s.ExternalMessages, externalOff)
	}
	return nil
}

// External returns the chains that op-node follows and does not sequence, and that are in the dependency set of a
// sequenced chain.
func (c *Config) External() (out []sequence.ChainID) {
	sequenced := c.SharedSequencer.Chains
	for _, id := range c.Host.Chains {
		chain := sequence.ChainID(id)
		depends := func(own sequence.ChainID) bool {
			n := c.Nodes[own.ID()]
			return n != nil && n.Rollup.LagoonTime != nil && n.DependencySet != nil && n.DependencySet.HasChain(chain.ID())
		}
		if c.Nodes[chain.ID()] != nil && !slices.Contains(sequenced, chain) && slices.ContainsFunc(sequenced, depends) {
			out = append(out, chain)
		}
	}
	return out
}

// Client returns where a chain's execution client has its Engine API, whether the chain is sequenced here or not.
func (c *Config) Client(id sequence.ChainID) (Engine, error) {
	if e, ok := c.SharedSequencer.Engines[id]; ok {
		return e, nil
	}
	l2, ok := c.Nodes[id.ID()].L2.(*opnodeconfig.L2EndpointConfig)
	if !ok {
		return Engine{}, fmt.Errorf("chain %s: its engine's address is a %T: expected a URL", id, c.Nodes[id.ID()].L2)
	}
	return Engine{URL: l2.L2EngineAddr, JWT: l2.L2EngineJWTSecret}, nil
}
