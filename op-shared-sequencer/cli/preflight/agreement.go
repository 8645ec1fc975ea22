package preflight

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// follower says what a chain owner's follower does, and what it lacks for that.
func (c *checker) follower(cfg *config.Config) {
	s := &cfg.SharedSequencer
	if !s.Agreement.Follower {
		return
	}
	if !cfg.Host.RPCConfig.EnableAdmin {
		c.wrong("--rpc.enable-admin is not set: op-batcher can neither choose among followers nor throttle through this one")
	}
	for _, id := range cfg.Signs() {
		if !cfg.Nodes[id.ID()].P2PEnabled() {
			c.warn("chain %s: its p2p is off: this follower gossips no blocks to replicas", id)
		}
	}
	if keys, err := cometbft.ReadKeys(config.ConsensusDir(s.DataDir)); err == nil {
		c.fine("this is a follower for chains %v: each operator needs %s%s among its peers", cfg.Signs(), cometbft.FollowerPrefix, keys.NodeID)
	}
}

// agreement compares chains, peers and keys with the genesis of the set.
func (c *checker) agreement(cc *cli.Context, s *config.SharedSequencer) {
	if s.Rotation != config.CometBFT || s.Agreement.Operators == nil {
		return
	}
	c.set(cc.Path(flags.Operators.Name), s)
	if keys := c.consensusKey(cc, s); keys != nil {
		for _, p := range s.Agreement.Peers {
			if strings.HasPrefix(p, keys.NodeID+"@") {
				c.wrong("--%s: %s is this node itself", flags.ConsensusPeers.Name, p)
			}
		}
		if key := s.Agreement.Operator(); key != nil {
			c.operator(cc, s, key.Address(), keys)
		}
	}
}

// set compares the chains and the number of peers with the genesis file.
func (c *checker) set(file string, s *config.SharedSequencer) {
	genesis := s.Agreement.Operators
	chains := genesis.Chains
	agreed := sync.OnceValue(func() *operators.Set { return c.agreedSet(s) }) // read only where the genesis file does not fit
	if protocol.ChainList(s.Chains) != protocol.ChainList(chains) && agreed() != nil {
		chains, file = agreed().Chains(), "the set, by this node's ledger"
	}
	for _, id := range chains {
		if !slices.Contains(s.Chains, id) {
			c.wrong("--%s: chain %s of the set is not in it: expected every chain of %s", flags.Chains.Name, id, file)
		}
	}
	for _, id := range s.Chains {
		if !slices.Contains(chains, id) {
			c.warn("--%s: chain %s is not in %s: it makes no blocks until the set takes it in", flags.Chains.Name, id, file)
		}
	}
	peers, err := s.Agreement.AllPeers() // its error is among those of the configuration
	hidden := s.Agreement.Lists(cometbft.SentryPrefix)
	c.hasFollowers = hidden || s.Agreement.Lists(cometbft.FollowerPrefix)
	others := len(genesis.Operators)
	if !s.Agreement.Follower {
		others--
	}
	if err == nil && len(peers) < others && !hidden && (agreed() == nil || len(agreed().Seats()) == 0) {
		c.warn("--%s: %d peers, %d other operators: expected all of them, unless an operator registry names them", flags.ConsensusPeers.Name, len(peers), others)
	}
}

// agreedSet returns the set by this node's ledger, or nil: chains join and leave, and a registry supplies peers.
func (c *checker) agreedSet(s *config.SharedSequencer) *operators.Set {
	led, err := ledger.OpenReadOnly(filepath.Join(s.DataDir, "ledger"), c.log)
	if err != nil {
		return nil
	}
	defer led.Close()
	data, err := led.Agreement()
	if err != nil {
		return nil
	}
	last, err := cometbft.DecodeAgreement(data)
	if err != nil {
		return nil
	}
	return last.Set
}

// consensusKey checks that op-node can use its consensus key. It returns nil if there is no key to compare
// with the set.
func (c *checker) consensusKey(cc *cli.Context, s *config.SharedSequencer) *cometbft.Keys {
	dir := config.ConsensusDir(s.DataDir)
	keys, err := cometbft.ReadKeys(dir)
	if s.Agreement.Operator() == nil {
		if !s.Agreement.Follower && !s.Agreement.Lists(cometbft.PrivatePrefix) && cc.Path(flags.OperatorKeyFile.Name) == "" && cc.String(flags.OperatorKey.Name) == "" {
			c.warn("--%s is not set: this node follows and never leads", flags.OperatorKeyFile.Name)
		}
		if err != nil { // op-node makes a key for a follower
			return nil
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		c.wrong("--%s: no consensus key in %s: expected it from op-shared-sequencer keys make --data-dir %s", flags.DataDir.Name, dir, s.DataDir)
		return nil
	}
	if err != nil {
		c.wrong("--%s: %s", flags.DataDir.Name, err)
		return nil
	}
	if err := cometbft.CheckKeys(dir, s.Agreement.Password); errors.Is(err, keyfile.ErrProtected) {
		c.wrong("--%s: %s: expected --%s", flags.DataDir.Name, err, flags.OperatorPasswordFile.Name)
	} else if err != nil {
		c.wrong("--%s: %s", flags.DataDir.Name, err)
	}
	return &keys
}

// operator checks that the operator key and the consensus key belong to the same operator of the set.
func (c *checker) operator(cc *cli.Context, s *config.SharedSequencer, address common.Address, keys *cometbft.Keys) {
	file, dir := cc.Path(flags.Operators.Name), config.ConsensusDir(s.DataDir)
	for _, o := range s.Agreement.Operators.Operators {
		switch {
		case o.Address == address && o.ConsensusKey != keys.ConsensusKey:
			c.wrong("--%s: operator %s votes with %s in %s, and the consensus key in %s is %s", flags.Operators.Name, o.Name, o.ConsensusKey, file, dir, keys.ConsensusKey)
			return
		case o.Address == address:
			return
		case o.ConsensusKey == keys.ConsensusKey:
			c.wrong("--%s: the consensus key in %s is operator %s's, whose address is %s; the operator key's is %s", flags.Operators.Name, dir, o.Name, o.Address, address)
			return
		}
	}
	report := c.hindersSet
	if c.standby != nil && c.standby.first { // it may leave the chains to others
		report = c.warn
	}
	report("--%s: %s is not an operator in %s: this node follows until the set takes it in", flags.OperatorKeyFile.Name, address, file)
}
