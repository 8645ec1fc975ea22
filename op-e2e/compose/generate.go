package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/progress"
)

// Names in the directory. A node's containers see only what is that node's.
const (
	genesisDir   = "genesis" // L1, every chain, those that may join later too
	setFile      = "shared/operators.json"
	operatorsDir = "operators"
	followersDir = "followers"
	consensusDir = "consensus" // a node's keys for the agreement
	composeFile  = "docker-compose.yml"
	envFile      = ".env"
)

// spareChains is how many chains can be added: their contracts are on L1 from the start.
const spareChains = 2

// Generate writes all that a devnet is made of to dir, which it makes: genesis, keys,
// secrets, docker-compose.yml and .env. All or nothing.
func Generate(ctx context.Context, dir string, cfg Config) error {
	if err := cfg.Check(); err != nil {
		return err
	}
	dir, err := absolute(dir)
	if err != nil {
		return err
	}
	if exists(dir) {
		return fmt.Errorf("%s exists and holds no devnet: remove it, or choose another directory", dir)
	}
	l := newLayout(cfg)
	if err = l.writeGenesis(ctx, dir); err == nil {
		_, err = l.render(ctx, dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return nil
}

func newLayout(cfg Config) *layout {
	l := &layout{Config: cfg}
	l.BlockTime = cmp.Or(l.BlockTime, DefaultBlockTime)
	for i := range cfg.Chains {
		l.ChainIDs = append(l.ChainIDs, firstChain+uint64(i))
	}
	for i, power := range Powers(cfg.Operators) {
		l.Members = append(l.Members, operator{Number: i + 1, Power: power})
	}
	for _, number := range cfg.followerNumbers() {
		l.Owned = append(l.Owned, operator{Number: number})
	}
	return l
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// chainIDs that the genesis has: those there are, and those that may be added.
func (c *Config) withSpares() []uint64 {
	var out []uint64
	for i := range min(c.Chains+spareChains, MaxChains) {
		out = append(out, firstChain+uint64(i))
	}
	return out
}

func (l *layout) writeGenesis(ctx context.Context, dir string) error {
	artifacts, err := l.Artifacts, error(nil)
	if artifacts == "" {
		if artifacts, err = genesis.FindArtifacts("."); err != nil {
			return err
		}
	}
	gc := genesis.DevConfig(artifacts, uint64(time.Now().Unix()), l.withSpares()...)
	for i := range gc.Chains {
		gc.Chains[i].BlockTime = l.BlockTime
	}
	if gc.Sets, err = genesis.ParseSets(l.DependencySets); err != nil {
		return err
	}
	gc.CacheDir = filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	var stop func()
	gc.Progress, stop = progress.Show(os.Stderr)
	defer stop()
	out, err := genesis.Build(ctx, gc)
	if err != nil {
		return err
	}
	return out.Write(filepath.Join(dir, genesisDir))
}

// render writes what follows from the layout. It is done again after a change of the layout, and ends with the
// layout itself.
func (l *layout) render(ctx context.Context, dir string) (*network.Network, error) {
	g, err := genesis.Load(filepath.Join(dir, genesisDir))
	if err != nil {
		return nil, err
	}
	n, err := l.makeNetwork(ctx, dir)
	env := fmt.Appendf(nil, "COMPOSE_PROJECT_NAME=%s\nTAG=%s\n", l.Project, l.Tag)
	// Also after a failure: init has made secrets private that running containers need at their next start.
	if err := errors.Join(err, l.writeMonitoring(dir, g), writeFile(filepath.Join(dir, envFile), env), open(dir)); err != nil {
		return nil, err
	}
	file, err := l.compose(dir, g, n)
	if err != nil {
		return nil, err
	}
	if err := writeFile(filepath.Join(dir, composeFile), file); err != nil {
		return nil, err
	}
	return n, l.write(dir)
}

// open lets the containers, which run as another user, read the files through their mounts.
// On this machine nobody else gets past the directory itself.
func open(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == dir:
			return os.Chmod(path, 0o700)
		case d.IsDir():
			return os.Chmod(path, 0o755)
		}
		return os.Chmod(path, 0o644)
	})
}

// InstallKeys copies an operator's consensus keys into its volume, once: from is a directory
// as Generate makes it, to is an op-node's shared sequencer data directory. Keys that are
// there already stay, with the state of their votes; if they are another operator's or of
// an earlier devnet, that is an error.
func InstallKeys(from, to string) error {
	to = filepath.Join(to, consensusDir)
	// What was voted comes first: a key without it is refused.
	files := []string{
		filepath.Join("data", "priv_validator_state.json"),
		filepath.Join("config", "node_key.json"),
		filepath.Join("config", "priv_validator_key.json"),
	}
	last := files[len(files)-1]
	key, err := os.ReadFile(filepath.Join(from, last))
	if err != nil {
		return err
	}
	switch there, err := os.ReadFile(filepath.Join(to, last)); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !slices.Equal(there, key):
		return errors.New("the volume holds another operator's consensus key, perhaps of an earlier devnet: make devnet-down removes the volumes")
	default:
		return nil
	}
	for _, name := range files {
		data, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return err
		}
		if err := writeAs(filepath.Join(to, name), data, 0o700, 0o600); err != nil {
			return err
		}
	}
	return nil
}
