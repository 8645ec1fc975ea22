// Package genesis makes everything a development set of interop rollups starts from: the L1 genesis with the OP Stack's
// contracts deployed, one L2 genesis and rollup config per chain, the dependency set, and the keys of all roles.
//
// op-deployer's pipeline does the work, on the contracts `make contracts` builds. Added to it are
// test tokens (internal/dev/alloc), and the contracts of synchronous calls. Equal configs give equal results, byte for byte.
package genesis

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
)

const (
	DefaultL1ChainID = 900
	DefaultGasLimit  = 60_000_000

	// The dev keys' derivation paths hold the chain ID in 31 bits.
	maxChainID = 1<<31 - 1
)

// Config says what to make. Only Artifacts, Chains and Timestamp have no default.
type Config struct {
	// Artifacts is the directory of forge artifacts that `make contracts` writes, see FindArtifacts.
	Artifacts string
	// L1ChainID defaults to DefaultL1ChainID.
	L1ChainID uint64
	// Chains are the L2 chains. The order has no meaning.
	Chains []ChainConfig
	// Sets divides them into dependency sets. The standard chains that it leaves out are one more, and each other one is alone.
	Sets []Set
	// Timestamp is that of the L1 genesis block and of every L2 genesis block, in seconds.
	Timestamp uint64

	// ProofMaturityDelay and FinalityDelay are how long a proven withdrawal and a resolved dispute game wait, in seconds.
	// 0: upstream's defaults, which are days.
	ProofMaturityDelay, FinalityDelay uint64
	// GameClock is the time that each side of a dispute game has, in seconds. Games are then shallow too. 0: upstream's, of days.
	GameClock uint64
	// OwnContracts leaves each chain its own dispute game factory and its own ether on L1, as before opcm.migrate.
	OwnContracts bool
	// SequencerWindow is how many L1 blocks late a batch may be. 0: upstream's default.
	SequencerWindow uint64
	// MessageExpiry overrides the dependency set's expiry window of messages, in seconds. 0: the protocol's.
	MessageExpiry uint64

	// Karst and Lagoon are how long after genesis the upgrades become active, in seconds. 0: at genesis.
	Karst, Lagoon uint64

	// Lean leaves out most of the proxies that upstream keeps for predeploys to come. They are most of a genesis, which
	// each engine has to read and store.
	Lean bool
	// BaseFee is that of the rollups' first blocks, in wei. 0: upstream's, of 1 gwei.
	BaseFee uint64

	// CacheDir keeps what does not depend on Timestamp, under a name made from the artifacts' content and this config.
	// Several processes may share it. Empty: no cache.
	CacheDir string
	// Log gets op-deployer's logs. Nil: nowhere.
	Log log.Logger
	// Progress is told how far Build has come: it takes seconds for each chain. May be nil.
	Progress func(step string)
}

func (c *Config) report(what string, done int) {
	if c.Progress != nil {
		c.Progress(fmt.Sprintf("genesis: %d of %d chains %s", done, len(c.Chains), what))
	}
}

// ChainConfig is one L2 chain.
type ChainConfig struct {
	ID uint64
	// BlockTime in seconds.
	BlockTime uint64
	// GasLimit of a block. 0: DefaultGasLimit.
	GasLimit uint64
	// Kind is how it differs from a standard rollup.
	Kind chainkind.Kind `json:",omitzero"`
}

// DevConfig is what devnets and tests use: chains with blocks of one second, 901 and 902 unless others are named, and
// withdrawals that wait for seconds instead of days.
func DevConfig(artifacts string, timestamp uint64, chains ...uint64) Config {
	if len(chains) == 0 {
		chains = []uint64{901, 902}
	}
	cfg := Config{
		Artifacts:          artifacts,
		L1ChainID:          DefaultL1ChainID,
		Timestamp:          timestamp,
		ProofMaturityDelay: 12,
		FinalityDelay:      6,
	}
	for _, id := range chains {
		cfg.Chains = append(cfg.Chains, ChainConfig{ID: id, BlockTime: 1, GasLimit: DefaultGasLimit})
	}
	return cfg
}

// Check returns an error that names the first setting that cannot work.
func (c *Config) Check() error {
	if c.Artifacts == "" {
		return errors.New("genesis: no contract artifacts directory given: run `make contracts` and name its forge-artifacts")
	}
	if info, err := os.Stat(c.Artifacts); err != nil || !info.IsDir() {
		return fmt.Errorf("genesis: no contract artifacts in %s: run `make contracts`", c.Artifacts)
	}
	if c.Timestamp == 0 {
		return errors.New("genesis: timestamp is 0: give the L1 genesis time in Unix seconds")
	}
	if len(c.Chains) == 0 {
		return errors.New("genesis: no chains given")
	}
	if c.L1ChainID > maxChainID {
		return fmt.Errorf("genesis: L1 chain ID %d is too large: dev keys exist up to %d", c.L1ChainID, maxChainID)
	}
	if c.Karst > 0 && c.Lagoon <= c.Karst {
		return fmt.Errorf("genesis: Lagoon is %d s after genesis, and Karst %d s: Lagoon cannot be the first", c.Lagoon, c.Karst)
	}
	seen := map[uint64]bool{c.l1ChainID(): true}
	for _, chain := range c.Chains {
		switch {
		case chain.ID == 0 || chain.ID > maxChainID:
			return fmt.Errorf("genesis: chain ID %d is not in 1..%d", chain.ID, maxChainID)
		case chain.ID == c.l1ChainID():
			return fmt.Errorf("genesis: chain %d has the chain ID of L1", chain.ID)
		case seen[chain.ID]:
			return fmt.Errorf("genesis: chain %d is given twice", chain.ID)
		case chain.BlockTime == 0:
			return fmt.Errorf("genesis: chain %d has block time 0: give seconds", chain.ID)
		}
		seen[chain.ID] = true
	}
	for _, set := range c.Sets {
		if set.Lagoon > 0 && set.Lagoon <= c.Karst {
			return fmt.Errorf("genesis: chains %v have Lagoon %d s after genesis, and Karst %d s: Lagoon cannot be the first", set.Chains, set.Lagoon, c.Karst)
		}
	}
	if err := CheckSets(c.Sets, c.chainIDs()); err != nil {
		return err
	}
	return c.checkKinds()
}

func (c *Config) l1ChainID() uint64 { return cmp.Or(c.L1ChainID, DefaultL1ChainID) }

func (c *ChainConfig) gasLimit() uint64 { return cmp.Or(c.GasLimit, DefaultGasLimit) }

// create2Salt goes into the addresses of the L1 contracts. op-deployer draws a random one when it is zero.
var create2Salt = common.HexToHash("0x6f702d7368617265642d73657175656e636572") // "op-shared-sequencer"
