package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/supervise"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Start runs an operator's execution clients and op-node in place of systemd, until the context or one of them ends.
func (l Layout) Start(ctx context.Context, out io.Writer) error {
	node, err := envfile.Read(l.config(nodeFile))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: run init first; an operator of a set gets its settings from init --operators", err)
	}
	if err != nil {
		return err
	}
	ids, err := input.ParseNumbers(node[snflags.ChainsFlag.EnvVars[0]])
	if err != nil {
		return fmt.Errorf("%s: %s: %w", l.config(nodeFile), snflags.ChainsFlag.EnvVars[0], err)
	}
	nodeDir := filepath.Clean(cmp.Or(node[snflags.DataDirFlag.EnvVars[0]], l.nodeDir()))
	var programs []supervise.Program
	for _, id := range ids {
		c := Chain{ID: id}
		// After a change to --engine or --op-reth, the settings of the chain's former client are still there.
		secret := node[c.name("OP_SUPERNODE_VN_%d_L2_ENGINE_AUTH")]
		if filepath.Base(secret) == c.name(clientJWTFile) {
			continue
		}
		unpatched := strings.Contains(","+node[flags.EnginesPublic.EnvVars[0]], c.name(",%d="))
		if script := l.config(c.name(rethFile)); unpatched && exists(script) {
			command, err := reth.Command(script)
			if err != nil {
				return err
			}
			log := filepath.Join(filepath.Dir(nodeDir), c.name("reth-%d.log"))
			programs = append(programs, supervise.Program{Name: "op-reth", Command: command, Log: log})
			continue
		}
		if !exists(l.config(c.name(gethFile))) {
			continue
		}
		env, err := envfile.Read(l.config(c.name(gethFile)))
		if err != nil {
			return err
		}
		geth := supervise.Program{Name: "op-geth", Env: env, Log: logBeside(cmp.Or(env[gethVariable("datadir")], l.gethDir(c)))}
		if genesis := l.config(c.name(genesisFile)); exists(genesis) {
			geth.Prepare = []string{"init", genesis}
		}
		programs = append(programs, geth)
	}
	return supervise.Run(ctx, append(programs, supervise.Program{Name: "op-node", Env: node, Log: logBeside(nodeDir)}), out)
}

func logBeside(dataDir string) string { return filepath.Clean(dataDir) + ".log" }
