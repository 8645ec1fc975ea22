package service

import (
	"context"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/p2p"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
)

// rotateGossipKeys has the keys from files follow L1 until the service stops, whichever sequencer uses them.
func (s *Service) rotateGossipKeys() {
	l1 := func(context.Context) string { return s.cfg.Host.L1NodeAddr }
	if s.l1 != nil {
		l1 = s.l1.rpc.URL
	}
	for id, n := range s.cfg.Nodes {
		if key, ok := n.P2PSigner.(*gossipkey.Rotating); ok {
			go key.Follow(s.failed, l1, n.Rollup.L1SystemConfigAddress, s.log.New("chain", id))
		}
	}
}

// withLastingSigners returns copies of the nodes' configurations, with signers that nodes cannot close. When a
// block is invalidated, op-supernode stops a virtual node, and makes another one from the same configuration.
// The first node has closed the signer then, and the second could not sign its gossiped blocks.
func withLastingSigners(nodes nodeConfigs) nodeConfigs {
	return changed(nodes, func(_ eth.ChainID, c *opnodeconfig.Config) {
		if _, lasts := c.P2PSigner.(*gossipkey.Rotating); c.P2PSigner != nil && !lasts {
			c.P2PSigner = lastingSigner{c.P2PSigner}
		}
	})
}

type lastingSigner struct{ p2p.SignerSetup }

func (l lastingSigner) SetupSigner(ctx context.Context) (p2p.Signer, error) {
	s, err := l.SignerSetup.SetupSigner(ctx)
	if s == nil || err != nil {
		return nil, err
	}
	return openSigner{s}, nil
}

type openSigner struct{ p2p.Signer }

func (openSigner) Close() error { return nil }
