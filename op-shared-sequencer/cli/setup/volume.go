package setup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

const (
	// clientsDir is the part of Layout.Config that the execution clients' containers see.
	clientsDir    = "clients"
	clientKeyFile = "client-%d.nodekey"
)

// PrepareVolume is the part of init that a Helm chart cannot render. It keeps a node's keys in State, which is its volume, writes
// the secrets of one pod to Config, and prints the card.
//
// If From has the pod's settings, each chain's op-geth also gets its configuration file there.
//
// With a node's ID it refuses every volume but that node's. So settings that are copied, or that outlive their volume, start nothing.
func PrepareVolume(p Plan, node string, out io.Writer) error {
	at, err := p.listeners()
	if err != nil {
		return err
	}
	r := &run{Plan: p, at: at, files: files{}}
	if err := r.checkVolume(node); err != nil {
		return err
	}
	create := r.createKeys
	if r.follows() {
		create = r.createNodeKey
	}
	if err := inOrder(r.moveSigners, r.readSigners, create, r.addVolumeCard, r.addPodGeths); err != nil {
		return err
	}
	if err := r.addSecret(adminJWTFile); err != nil {
		return err
	}
	if err := r.addSecret(filepath.Join(clientsDir, jwtFile)); err != nil {
		return err
	}
	for name, f := range r.files {
		if err := r.put(r.config(name), f); err != nil {
			return err
		}
	}
	return json.NewEncoder(out).Encode(r.card)
}

// addPodGeths gives each op-geth the fork times that init would. A chart can read neither the chains' files nor the registry.
func (r *run) addPodGeths() error {
	if r.From == "" {
		return nil
	}
	env, err := envfile.Read(filepath.Join(r.From, nodeFile))
	if err != nil {
		return err
	}
	for _, c := range r.Chains {
		text, err := os.ReadFile(filepath.Join(r.From, c.name(gethPeersFile)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a client without peers has none
			return err
		}
		overrides, err := r.podForks(c, env)
		if err != nil {
			return fmt.Errorf("chain %d: %w", c.ID, err)
		}
		text = append(text, "\n[Eth]\n"...)
		for _, o := range overrides {
			fork := strings.TrimPrefix(o.flag, "override.")
			text = fmt.Appendf(text, "OverrideOptimism%s%s = %s\n", strings.ToUpper(fork[:1]), fork[1:], o.value)
		}
		r.files[filepath.Join(clientsDir, c.name(gethPeersFile))] = file{data: text}
	}
	return nil
}

// podForks is gethForks for op-node's variables. The chart has a chain's genesis beside its rollup config.
func (r *run) podForks(c Chain, env map[string]string) (settings, error) {
	pod := &run{Plan: r.Plan, nodeFlags: nodeFlags(r.Chains), files: files{nodeFile: {env: env}}}
	if path := pod.nodeValue(c.name("vn.%d.rollup.config")); path != "" {
		genesis := filepath.Join(filepath.Dir(path), filepath.Base(c.name(genesisFile)))
		if err := errors.Join(pod.files.copy(c.name(rollupFile), path, false), pod.files.copy(c.name(genesisFile), genesis, false)); err != nil {
			return nil, err
		}
	}
	return pod.gethForks(c), nil
}

func (r *run) checkVolume(node string) error {
	if r.follows() && exists(r.operatorKey()) {
		return fmt.Errorf("--follower: %s is an operator's key: expected another volume", r.operatorKey())
	}
	if node == "" {
		return nil
	}
	keys, err := cometbft.ReadKeys(r.consensusDir())
	if err == nil && keys.NodeID != node {
		err = fmt.Errorf("it is that of %s", keys.NodeID)
	}
	if err != nil {
		return fmt.Errorf("%s is not the volume of node %s: %w. On any other volume that node could sign twice: see docs/kubernetes.md", r.State, node, err)
	}
	return nil
}

// moveSigners lets --signers change where a remote key is reached, as nobody can edit a file in a pod.
func (r *run) moveSigners() error {
	var given map[string]remotekey.Reference
	data, _ := input.File(r.Signers, maxFile) // readSigners reports both
	_ = input.JSON(data, &given)
	for name, path := range r.signerPlaces() {
		var old remotekey.Reference
		data, _ := input.File(path, maxFile) // there may be none yet
		ref, ok := given[name]
		if ok && keyfile.Remote(data) && json.Unmarshal(data, &old) == nil && old.Address == ref.Address && old.PublicKey == ref.PublicKey {
			data, err := encodeSigner(name, ref)
			if err == nil {
				err = keyfile.Replace(path, data)
			}
			if err != nil {
				return fmt.Errorf("--signers: %s: %w", name, err)
			}
		}
	}
	return nil
}

// addVolumeCard also makes the lasting keys that init would keep among the settings.
func (r *run) addVolumeCard() error {
	keys, err := cometbft.ReadKeys(r.consensusDir())
	if err != nil {
		return err
	}
	r.card = &card.Card{Peer: cometbft.FollowerPrefix + keys.NodeID}
	if !r.hasPeers() {
		return nil
	}
	volume := &run{Plan: Plan{Layout: Layout{Config: r.State}}, files: files{}}
	r.card.Enodes = map[uint64]string{}
	if !r.follows() {
		r.card.ConsensusKey, r.card.Peer = keys.ConsensusKey, keys.NodeID+"@"+net.JoinHostPort(r.Set.Host, fmt.Sprint(r.at[consensus].port))
		if r.card.Address, err = keyfile.Address(r.operatorKey()); err != nil {
			return err
		}
		err = volume.addSecret(encryptionFile)
	}
	for i, c := range r.Chains {
		key, err := volume.addKey(c.name(clientKeyFile))
		if err != nil {
			return err
		}
		r.files[filepath.Join(clientsDir, c.name(clientKeyFile))] = file{data: fmt.Appendf(nil, "%x", crypto.FromECDSA(key)), secret: true}
		r.card.Enodes[c.ID] = r.enode(i, c, key)
	}
	for name, f := range volume.files {
		if f.from == "" { // it is new
			putErr := volume.put(volume.config(name), f)
			err = cmp.Or(err, putErr)
		}
	}
	return err
}
