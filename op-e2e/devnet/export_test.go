package devnet

import (
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/node"
)

// EngineSettings are the arguments of the first operator's op-geth, and the settings that it has if it is embedded.
func (d *Devnet) EngineSettings(chain uint64) (args []string, _ *ethconfig.Config, _ *node.Config, _ error) {
	cfg, err := d.Operators()[0].local.engineConfig(chain)
	if err != nil {
		return nil, nil, nil, err
	}
	args, err = opGeth{}.args(&Geth{cfg: cfg}, 0, 0)
	embedded := cfg.embedded()
	ec, nc := embedded.Settings()
	asOperators(ec, nc)
	return args, ec, nc, err
}
