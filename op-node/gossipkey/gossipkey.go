// Package gossipkey compares the key that signs a chain's gossiped blocks with the one that replicas
// expect. That is the unsafeBlockSigner in the chain's SystemConfig on L1. If they differ, replicas refuse
// all gossiped blocks. Nothing else fails, so operators would not notice. Rotating changes the key when L1 does.
package gossipkey

import (
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/p2p"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// L1 reads the state of contracts. ethclient.Client implements it.
type L1 interface {
	StorageAt(ctx context.Context, account common.Address, key common.Hash, block *big.Int) ([]byte, error)
}

// Mismatch is a chain whose replicas refuse the gossiped blocks of this node.
type Mismatch struct {
	Chain        eth.ChainID
	Key          common.Address // of this node's signer; zero if it has none
	Expected     common.Address // on L1; zero if it is not set
	SystemConfig common.Address
}

func (m *Mismatch) String() string {
	key := "--" + flags.GossipKeyFile.Name
	on := fmt.Sprintf("L1's unsafeBlockSigner (SystemConfig %s)", m.SystemConfig)
	switch {
	case m.Expected == (common.Address{}):
		return fmt.Sprintf("chain %s: %s is not set: replicas refuse its gossiped blocks: is it the right contract in the rollup config, and the right L1?", m.Chain, on)
	case m.Key == (common.Address{}):
		return fmt.Sprintf("chain %s: no key signs its gossiped blocks, and replicas get none: expected the key of %s, %s, in %s %s=<file>", m.Chain, m.Expected, on, key, m.Chain)
	}
	return fmt.Sprintf("chain %s: its gossiped blocks are signed by %s, and %s is %s: replicas refuse them: expected that one's key in %s %s=<file>", m.Chain, m.Key, on, m.Expected, key, m.Chain)
}

// Check compares a chain's key with L1. It returns nil if they agree, or if the chain has no gossip.
func Check(ctx context.Context, l1 L1, n *opnodeconfig.Config) (*Mismatch, error) {
	if !n.P2PEnabled() {
		return nil, nil
	}
	return Compare(ctx, l1, n)
}

// Compare is Check also for a chain without gossip.
func Compare(ctx context.Context, l1 L1, n *opnodeconfig.Config) (*Mismatch, error) {
	m := &Mismatch{Chain: eth.ChainIDFromBig(n.Rollup.L2ChainID), SystemConfig: n.Rollup.L1SystemConfigAddress}
	var err error
	if m.Key, err = signer(ctx, n.P2PSigner, m.Chain); err != nil {
		return nil, fmt.Errorf("chain %s: the key that signs its gossiped blocks: %w", m.Chain, err)
	}
	if m.Expected, err = OnL1(ctx, l1, m.SystemConfig); err != nil {
		return nil, fmt.Errorf("chain %s: %w", m.Chain, err)
	}
	if m.Expected == m.Key && m.Key != (common.Address{}) {
		return nil, nil
	}
	if r, ok := n.P2PSigner.(*Rotating); ok && r.inFiles()[m.Expected] != nil {
		return nil, nil // it switches when replicas are ready
	}
	return m, nil
}

// signer returns the address of a signer. Upstream's does not tell its address, so signer asks it
// for a signature of a hash that no block has, and recovers the address.
func signer(ctx context.Context, setup p2p.SignerSetup, chain eth.ChainID) (common.Address, error) {
	if setup == nil {
		return common.Address{}, nil
	}
	if r, ok := setup.(*Rotating); ok {
		current, _ := r.Keys()
		return current.Address(), nil
	}
	s, err := setup.SetupSigner(ctx)
	if err != nil || s == nil {
		return common.Address{}, err
	}
	hash := crypto.Keccak256Hash([]byte("op-node asks whose key this is"))
	sig, err := s.SignBlockV1(ctx, chain, hash)
	if err != nil {
		return common.Address{}, err
	}
	msg := opsigner.BlockSigningMessage{Domain: opsigner.SigningDomainBlocksV1, ChainID: chain, PayloadHash: hash}
	signed := msg.ToSigningHash()
	key, err := crypto.SigToPub(signed[:], sig[:])
	if err != nil {
		return common.Address{}, err
	}
	return crypto.PubkeyToAddress(*key), nil
}
