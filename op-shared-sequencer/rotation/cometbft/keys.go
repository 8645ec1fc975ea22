package cometbft

import (
	"path/filepath"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/blockstore"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Keys of a node, without their secrets.
type Keys struct {
	NodeID       string                 // peers name the node by it: nodeID@host:port
	ConsensusKey operators.ConsensusKey // for the operator's entry in the genesis, or the change that adds it
	Protected    bool                   // a password protects the consensus key
}

// VoteKeyPath returns the path of the consensus key in a rotation's directory.
func VoteKeyPath(dir string) string { return filepath.Join(dir, signing.VoteKeyFile) }

// Protection is how new consensus keys are written: plain without a password.
type Protection struct {
	Password keyfile.Password
	Cost     keyfile.Cost
}

func public(k signing.Keys, err error) (Keys, error) { return Keys(k), err }

// InitKeys creates plain keys in a rotation's directory, unless they are there, and returns their
// public parts.
func InitKeys(dir string) (Keys, error) {
	return public(signing.InitKeys(dir))
}

// CreateKeys creates keys in a rotation's directory. Errors: os.ErrExist if it has a
// consensus key.
func CreateKeys(dir string, p Protection) (Keys, error) {
	return public(signing.CreateKeys(dir, signing.Protection(p)))
}

// ImportKeys puts an existing consensus key into a rotation's directory. key is the content of a
// priv_validator_key.json, and open its password. state is the content of the
// priv_validator_state.json that belongs to the key. It may be nil only if the key has never voted:
// otherwise it could vote twice. Errors: as CreateKeys, keyfile.ErrProtected,
// keyfile.ErrWrongPassword.
func ImportKeys(dir string, key, state []byte, open keyfile.Password, p Protection) (Keys, error) {
	return public(signing.ImportKeys(dir, key, state, open, signing.Protection(p)))
}

// ReadKeys reads the public parts of the keys in a rotation's directory. Errors: os.ErrNotExist.
func ReadKeys(dir string) (Keys, error) {
	return public(signing.ReadKeys(dir))
}

// CheckKeys says whether a node can start with the keys in a rotation's directory. Errors:
// os.ErrNotExist, keyfile.ErrProtected, keyfile.ErrWrongPassword.
func CheckKeys(dir string, password keyfile.Password) error {
	return signing.CheckKeys(dir, password)
}

// ProtectKeys changes the password of the consensus key in a rotation's directory. The node must be
// stopped. Errors: as CheckKeys.
func ProtectKeys(dir string, old keyfile.Password, p Protection) error {
	return signing.ProtectKeys(dir, old, signing.Protection(p))
}

// SharedDirs lists the directories in Config.Dir that a new operator may copy: the agreed blocks, the
// states after them, and the evidence in them. No process may have them open meanwhile. All else in
// Config.Dir belongs to one operator alone: its keys, and the records of its votes and signatures.
func SharedDirs() []string {
	return []string{"data/blockstore.db", "data/evidence.db", "data/state.db"}
}

// ErrUsed says that a directory cannot take a copy of the SharedDirs.
var ErrUsed = signing.ErrUsed

// CheckUnused says whether a directory can take a copy of the SharedDirs. Nothing may be in it but what
// InitKeys makes, and the records of the operator's votes and signatures. If the operator has voted,
// all of these records must be there. The directory need not exist. Errors: ErrUsed.
func CheckUnused(dir string) error { return signing.CheckUnused(dir) }

// ErrOld says that a copy of the SharedDirs ends before the last vote of the operator that wants to go
// on from it.
var ErrOld = signing.ErrOld

// CheckCopy says whether the operator of dir can go on from the copy of the SharedDirs in from. The
// copy must have all blocks below the height of the operator's last vote. Otherwise CometBFT fetches
// them from others, and does not read the log that says what the vote binds the operator to.
// Errors: ErrOld.
func CheckCopy(dir, from string) error {
	return signing.CheckCopy(dir, func() (int64, error) {
		stores, err := blockstore.Open(from, clock.SystemClock)
		if err != nil {
			return 0, err
		}
		return stores.Blocks.Height(), stores.Close()
	})
}
