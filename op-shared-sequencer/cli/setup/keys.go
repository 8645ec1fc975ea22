package setup

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// addSecret adds 32 bytes in hex, unless they were given: those of an earlier run, or new ones.
func (r *run) addSecret(name string) error {
	if r.files.has(name) {
		return nil
	}
	if err := r.files.copy(name, r.config(name), true); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := newKey("", keyfile.Cost{})
	r.files[name] = file{data: data, secret: true}
	return err
}

func newKey(password keyfile.Password, cost keyfile.Cost) ([]byte, error) {
	key, err := crypto.GenerateKey()
	if err != nil {
		return nil, err
	}
	return keyfile.Encode(key, password, cost)
}

// addKey is addSecret for a private key.
func (r *run) addKey(name string) (*ecdsa.PrivateKey, error) {
	if err := r.addSecret(name); err != nil {
		return nil, err
	}
	key, err := keyfile.Parse(string(r.files[name].data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.files[name].from, err)
	}
	return key, nil
}

// addSecrets adds those that every operator needs.
func (r *run) addSecrets() error {
	if err := r.addRelayer(); err != nil {
		return err
	}
	if r.Set != nil && r.leads() {
		if _, err := r.addKey(encryptionFile); err != nil {
			return err
		}
	}
	if err := r.addSecret(adminJWTFile); err != nil {
		return err
	}
	return r.addSecret(jwtFile)
}

func (r *run) addRelayer() error {
	if !r.leads() {
		delete(r.files, relayerFile)
		return nil
	}
	if keyfile.Remote(r.files[relayerFile].data) {
		r.note("the remote relayer pays for relay steps, and needs ETH on every chain")
		return nil
	}
	relayer, err := r.addKey(relayerFile)
	if err == nil && r.nodeValue(flags.RelayerKeyFile.Name) == r.config(relayerFile) {
		r.note("%s pays for relay steps, and needs ETH on every chain", crypto.PubkeyToAddress(relayer.PublicKey))
	}
	return err
}

// password is that of the operator's keys. It is on the disk before a key is made with it.
func (r *run) password() (keyfile.Password, error) {
	path := r.config(passwordFile)
	stored, err := keyfile.ReadPassword(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	password := cmp.Or(r.Set.Password, stored, keyfile.Password(rand.Text()))
	if stored != "" && stored != password {
		return "", fmt.Errorf("--password-file: %s has another password: to change it, run keys protect, and write the new one there", path)
	}
	if exists(r.operatorKey()) {
		if _, err := keyfile.Read(r.operatorKey(), password); err != nil && !errors.Is(err, keyfile.ErrRemote) {
			return "", fmt.Errorf("%w: expected its password in --password-file", err)
		}
	}
	r.files[passwordFile] = file{data: []byte(password + "\n"), secret: true}
	return password, r.put(path, r.files[passwordFile])
}

// keyPlaces say where the keys that sign and vote are.
type keyPlaces struct{ dir, operatorKey, password string }

// keysInUse are init's, unless the operator has pointed op-node to others.
func (r *run) keysInUse() keyPlaces {
	node := cmp.Or(r.nodeValue("data-dir"), r.nodeDir())
	return keyPlaces{
		dir:         cmp.Or(r.nodeValue(flags.DataDir.Name), filepath.Join(node, filepath.Base(r.sequencerDir()))),
		operatorKey: cmp.Or(r.nodeValue(flags.OperatorKeyFile.Name), r.operatorKey()),
		password:    r.nodeValue(flags.OperatorPasswordFile.Name),
	}
}

// operatorKeys reads the keys that sign and vote. It makes them only in its own places: the units' user owns op-node's
// settings, and must not choose where root writes.
func (r *run) operatorKeys() (address common.Address, keys cometbft.Keys, err error) {
	if r.isSentry() {
		keys.NodeID, err = r.nodeID("--sentry")
		return address, keys, err
	}
	used := r.keysInUse()
	if used == (keyPlaces{r.sequencerDir(), r.operatorKey(), r.config(passwordFile)}) {
		err = r.createKeys()
	}
	if err == nil {
		address, err = keyfile.Address(used.operatorKey)
	}
	if err == nil {
		keys, err = cometbft.ReadKeys(config.ConsensusDir(used.dir))
	}
	return address, keys, err
}

// createKeys leaves those that are there.
func (r *run) createKeys() error {
	if err := r.makeData(r.nodeDir()); err != nil {
		return err
	}
	password, err := r.password()
	if err != nil || exists(r.operatorKey()) {
		return err
	}
	data, err := r.newOperatorKey(password)
	if err != nil {
		return err
	}
	if err := r.createConsensusKey(password); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s is missing beside a consensus key: put it back, or use another --state-dir", r.operatorKey())
	} else if err != nil {
		return err
	}
	if err := keyfile.Create(r.operatorKey(), data); err != nil {
		return err
	}
	return r.give(r.nodeDir())
}
