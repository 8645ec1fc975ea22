package setup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

const (
	proverFile = "prover.key"

	// In --signers, these two name keys in the data. The others are among the settings.
	operatorSigner  = "operator"
	consensusSigner = "consensus"
)

// signerPlaces returns the key files that this node has a use for, by their names in --signers.
func (r *run) signerPlaces() map[string]string {
	places := map[string]string{}
	for _, c := range r.Chains {
		places[c.name("p2p-%d")] = r.config(c.name(gossipFile))
	}
	if r.leads() {
		places["relayer"] = r.config(relayerFile)
	}
	if r.Set != nil {
		places["prover"] = r.config(proverFile)
	}
	if r.Set != nil && r.leads() {
		places[operatorSigner], places[consensusSigner] = r.operatorKey(), cometbft.VoteKeyPath(r.consensusDir())
	}
	return places
}

// readSigners takes the references to remote keys. It replaces no key file, as that may be a key's only copy.
func (r *run) readSigners() error {
	if data, err := input.File(r.config(proverFile), maxFile); err == nil && keyfile.Remote(data) {
		r.files[proverFile] = file{data: data, secret: true}
	}
	if r.Signers == "" {
		return nil
	}
	var given map[string]remotekey.Reference
	data, err := input.File(r.Signers, 1<<20)
	if err == nil {
		err = input.JSON(data, &given)
	}
	if err != nil {
		return fmt.Errorf("--signers: %w", err)
	}
	r.remote = map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if err := r.addSigner(name, given[name]); err != nil {
			return fmt.Errorf("--signers: %.40s: %w", name, err)
		}
	}
	return nil
}

func (r *run) addSigner(name string, ref remotekey.Reference) error {
	places := r.signerPlaces()
	path, ok := places[name]
	if !ok {
		return fmt.Errorf("this node has no such key: expected some of %s", strings.Join(slices.Sorted(maps.Keys(places)), ", "))
	}
	data, err := encodeSigner(name, ref)
	if err != nil {
		return err
	}
	if old, err := input.File(path, maxFile); err == nil && !bytes.Equal(old, data) {
		return fmt.Errorf("%s has a key or another signer already: edit that file instead (docs/keys.md#remote-signers)", path)
	}
	if name == operatorSigner || name == consensusSigner {
		r.remote[name] = data
	} else {
		r.files[strings.TrimPrefix(path, r.Config+"/")] = file{data: data, secret: true, from: r.Signers}
	}
	return nil
}

// encodeSigner returns the content of a key's file.
func encodeSigner(name string, ref remotekey.Reference) ([]byte, error) {
	if err := checkSigner(name, &ref); err != nil {
		return nil, err
	}
	data, err := json.MarshalIndent(ref, "", "  ")
	return append(data, '\n'), err
}

func checkSigner(name string, ref *remotekey.Reference) error {
	if name == consensusSigner {
		_, err := ref.Validator()
		return err
	}
	key, err := ref.Key()
	if err == nil && name == operatorSigner {
		err = remotekey.CheckOperator(key)
	}
	return err
}

// newOperatorKey returns the content of its file.
func (r *run) newOperatorKey(password keyfile.Password) ([]byte, error) {
	if ref := r.remote[operatorSigner]; ref != nil {
		return ref, nil
	}
	return newKey(password, r.Set.Cost)
}

func (r *run) createConsensusKey(password keyfile.Password) error {
	ref := r.remote[consensusSigner]
	if ref == nil {
		_, err := signing.CreateKeys(r.consensusDir(), signing.Protection{Password: password, Cost: r.Set.Cost})
		return err
	}
	keys, err := signing.ImportKeys(r.consensusDir(), ref, nil, "", signing.Protection{})
	if err == nil {
		r.note("the signer of the consensus key has to dial node %s, with the set's name as its chain ID", keys.NodeID)
	}
	return err
}
