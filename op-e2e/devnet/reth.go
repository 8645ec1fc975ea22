package devnet

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
)

// opReth is the clientProgram of op-reth.
type opReth struct{}

func (opReth) name() string { return "op-reth" }

// prepare leaves the database to op-reth, which makes it at its first start.
func (opReth) prepare(_ context.Context, g *Geth) error { return g.writeGenesis() }

func (opReth) args(g *Geth, port, authPort int) ([]string, error) {
	node := reth.Node{
		Chain: g.genesisPath(), DataDir: filepath.Join(g.cfg.Dir, "reth"), Public: reth.Loopback(port), Modules: embedded.PublicModules(),
		Auth: reth.Loopback(authPort), JWTFile: g.JWTPath(), Filter: g.cfg.Ingress,
	}
	if p := g.cfg.P2P; p != nil {
		if err := crypto.SaveECDSA(g.nodeKeyPath(), p.Key); err != nil {
			return nil, err
		}
		node.Network = &reth.Network{Listen: reth.Loopback(p.Port), KeyFile: g.nodeKeyPath()}
		for _, peer := range p.Peers {
			node.Network.Peers = append(node.Network.Peers, peer.URLv4())
		}
	}
	return slices.Concat([]string{"node"}, node.Flags(), reth.DevFlags(), []string{"--http.corsdomain=*", "--ws.origins=*"}), nil
}

// rethTrouble is a logged error, a refusal of the command line, or a panic.
var rethTrouble = regexp.MustCompile(` ERROR |^[Ee]rror|panicked`)

func (opReth) read(line string) clientOutput {
	addr, auth := reth.Listens(line)
	return clientOutput{listens: addr, auth: auth, trouble: rethTrouble.MatchString(line)}
}
