package genesis

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ethereum-optimism/optimism/op-deployer/pkg/deployer/state"
	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"
)

// cacheVersion changes when the same config and artifacts give another result: with this package or upstream's version.
const cacheVersion = "9 optimism v1.22.0"

// cachedDeploy is deploy with its result kept in cfg.CacheDir. A file there that cannot be read is made again.
func cachedDeploy(ctx context.Context, cfg *Config) (*state.State, error) {
	if cfg.CacheDir == "" {
		return deploy(ctx, cfg)
	}
	key, err := cacheKey(cfg)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(cfg.CacheDir, "deployment-"+key+".json")
	if st, err := readState(file); err == nil {
		return st, nil
	}
	st, err := deploy(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(cfg.CacheDir, 0o755); err != nil {
		return nil, fmt.Errorf("genesis: cache: %w", err)
	}
	if err := jsonutil.WriteJSON(st, ioutil.ToAtomicFile(file, 0o600)); err != nil {
		return nil, fmt.Errorf("genesis: cache: %w", err)
	}
	return st, nil
}

func readState(file string) (*state.State, error) {
	st, err := jsonutil.LoadJSON[state.State](file)
	if err != nil {
		return nil, err
	}
	if st.AppliedIntent == nil || st.L1StateDump == nil || st.L1StateDump.Data == nil || len(st.Chains) == 0 {
		return nil, fmt.Errorf("%s is not a finished deployment", file)
	}
	return st, nil
}

// cacheKey is a hash over all that deploy's result depends on.
func cacheKey(cfg *Config) (string, error) {
	h := sha256.New()
	fmt.Fprintln(h, cacheVersion)
	chains := slices.Clone(cfg.Chains)
	for i := range chains {
		chains[i].GasLimit = chains[i].gasLimit()
	}
	if err := json.NewEncoder(h).Encode([]any{
		cfg.l1ChainID(), chains, cfg.ProofMaturityDelay, cfg.FinalityDelay, cfg.SequencerWindow, cfg.Karst, cfg.Lagoon, shortGames(cfg.GameClock), cfg.OwnContracts,
	}); err != nil {
		return "", err
	}
	if len(cfg.Sets) > 0 {
		fmt.Fprintln(h, cfg.sets())
	}
	fsys := os.DirFS(cfg.Artifacts)
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(fsys, name)
		fmt.Fprintf(h, "%s %d\n", name, len(content))
		h.Write(content)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("genesis: read contract artifacts: %w", err)
	}
	return hex.EncodeToString(h.Sum(nil))[:32], nil
}
