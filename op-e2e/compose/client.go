package compose

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
)

// client returns the image and the arguments of an operator's execution client.
func (l *layout) client(number int, chain uint64) (from string, args []string, err error) {
	if l.Reth == "" {
		return image("op-geth"), l.gethArgs(number, chain), nil
	}
	everywhere := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.IPv4Unspecified(), port) }
	node := reth.Node{
		Chain: "/genesis/" + genesis.L2File(chain), DataDir: "/data", Public: everywhere(rpcPort), Modules: embedded.PublicModules(),
		// op-reth takes no host name here, so the secret alone keeps the other networks out.
		Auth: everywhere(authPort), JWTFile: "/config/jwt.hex",
		Filter: fmt.Sprintf("http://%s:%d", nodeService(number), sequencerRPC),
	}
	if l.sharesPool(number) {
		node.Network = &reth.Network{Listen: everywhere(enginePeerPort), KeyFile: "/config/nodekey"}
		node.Network.Peers, err = l.enginePeers(number, chain)
	}
	return l.Reth, slices.Concat([]string{"node"}, node.Flags(), reth.DevFlags(), []string{"--metrics=" + everywhere(gethMetrics).String()}), err
}

// clientArgs tell op-node which kind of execution client it has.
func (l *layout) clientArgs(number int) (args []string) {
	if l.Reth == "" {
		return []string{"--vn.all.l2.enginekind=geth"}
	}
	for _, id := range l.ChainIDs {
		args = append(args, fmt.Sprintf("--shared-sequencer.engines.public=%d=ws://%s:%d", id, engineAlias(number, id), rpcPort))
	}
	return append(args, "--vn.all.l2.enginekind=reth")
}
