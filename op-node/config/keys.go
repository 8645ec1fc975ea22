package config

import (
	"crypto/ecdsa"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
)

// Operator returns the operator key, wherever it is; nil if there is none.
func (a *Agreement) Operator() keys.Key { return keys.Either(a.RemoteOperator, a.OperatorKey) }

// Prover returns the prover's key, wherever it is; nil if there is none.
func (a *Agreement) Prover() keys.Key { return keys.Either(a.RemoteProver, a.ProverKey) }

// Relayer returns the relayer's key, wherever it is; nil if there is none.
func (s *SharedSequencer) Relayer() keys.Key { return keys.Either(s.RemoteRelayer, s.RelayerKey) }

func localOrRemote(key keys.Key) (*ecdsa.PrivateKey, keys.Key) {
	if secret := keys.Secret(key); secret != nil {
		return secret, nil
	}
	return nil, key
}

// RemoteKeys returns the keys at Web3Signer or op-signer, by their names for people. Gossip keys change while the node runs.
func (c *Config) RemoteKeys() map[string]*remotekey.Key {
	all := map[string]*remotekey.Key{}
	add := func(name string, key keys.Key) {
		if remote, ok := key.(*remotekey.Key); ok {
			all[name] = remote
		}
	}
	s := &c.SharedSequencer
	add("operator key", s.Agreement.RemoteOperator)
	add("prover key", s.Agreement.RemoteProver)
	add("relayer key", s.RemoteRelayer)
	for id, n := range c.Nodes {
		if r, ok := n.P2PSigner.(*gossipkey.Rotating); ok {
			current, next := r.Keys()
			add("gossip key of chain "+id.String(), current)
			add("next gossip key of chain "+id.String(), next)
		}
	}
	return all
}

func (a *Agreement) checkRemoteOperator() error {
	if err := remotekey.CheckOperator(a.RemoteOperator); err != nil {
		return fmt.Errorf("%s: %w", flags.OperatorKeyFile.Name, err)
	}
	if a.RemoteOperator != nil && a.EncryptionKey == nil {
		return fmt.Errorf("%s: missing: a remote operator key cannot decrypt bundles: expected a file with 32 random bytes in hex", flags.EncryptionKeyFile.Name)
	}
	return nil
}
