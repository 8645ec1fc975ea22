package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	opflags "github.com/ethereum-optimism/optimism/op-service/flags"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxTextFile is more than the size of any configuration file, also of a genesis file of L1.
const maxTextFile = 64 << 20

// textFlags are the flags that name text files which upstream reads for a virtual node.
var textFlags = []string{
	opflags.RollupConfigFlagName, opnodeflags.L1ChainConfig.Name, opnodeflags.L2EngineJWTSecret.Name,
	opnodeflags.InteropDependencySet.Name, opnodeflags.P2PPrivPathName,
}

// rewrites has, by flag, what makes a file readable for upstream. Each returns nil for a text that it leaves as it is.
var rewrites = map[string]func([]byte) []byte{
	opnodeflags.InteropDependencySet.Name: decimalChains, opnodeflags.L1ChainConfig.Name: withoutIdleKeys,
}

// texts lets upstream read files that it would refuse: those with a byte-order mark, and those that rewrites
// changes. Until close, the flags of such files name copies in a form that upstream reads.
type texts struct {
	ctx    *cli.Context
	dir    string
	given  map[string]string // the values that the user has given, by flag
	copies []string          // names of copies, each followed by the name of its original
}

// readable changes the flags of the given chains' nodes. Errors: input.ErrEncoding.
func (t *texts) readable(chains []uint64) (errs []error) {
	prefixes := []string{snflags.VNFlagGlobalPrefix}
	for _, id := range chains {
		prefixes = append(prefixes, fmt.Sprintf("%s%d.", snflags.VNFlagNamePrefix, id))
	}
	for _, prefix := range prefixes {
		for _, name := range textFlags {
			rewrite := rewrites[name]
			if name = prefix + name; !t.ctx.IsSet(name) {
				continue
			}
			given := t.ctx.Path(name)
			path, err := t.path(given, rewrite)
			if err == nil && path != given {
				t.given[name] = given
				err = t.ctx.Set(name, path)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("--%s: %w", name, err))
			}
		}
	}
	return errs
}

// path returns the path of the file, or that of a copy if one is needed. It does not report files that cannot
// be read; upstream does when it reads them.
func (t *texts) path(path string, rewrite func([]byte) []byte) (string, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxTextFile {
		return path, nil //nolint:nilerr // see above
	}
	text, err := input.File(path, maxTextFile)
	if errors.Is(err, input.ErrEncoding) {
		return "", err
	}
	if err != nil {
		return path, nil //nolint:nilerr // see above
	}
	changed := int64(len(text)) != info.Size()
	if rewrite != nil {
		if other := rewrite(text); other != nil {
			text, changed = other, true
		}
	}
	if !changed {
		return path, nil
	}
	return t.write(path, text)
}

// write makes a file that stays until close. Errors about it will name the original.
func (t *texts) write(original string, text []byte) (path string, err error) {
	if t.dir == "" {
		if t.dir, err = os.MkdirTemp("", "op-node-"); err != nil {
			return "", err
		}
	}
	f, err := os.CreateTemp(t.dir, "*-"+filepath.Base(original)) // only its owner can read it
	if err != nil {
		return "", err
	}
	t.copies = append(t.copies, f.Name(), original)
	_, err = f.Write(text)
	return f.Name(), errors.Join(err, f.Close())
}

// named replaces the names of copies in errors by those of the originals.
func (t *texts) named(errs []error) []error {
	names := strings.NewReplacer(t.copies...)
	for i, err := range errs {
		if text := names.Replace(err.Error()); text != err.Error() {
			errs[i] = errors.New(text)
		}
	}
	return errs
}

// decimalChains converts the chain IDs of a dependency set to decimal. It returns nil if they are decimal
// already, or if the text is no dependency set.
func decimalChains(text []byte) []byte {
	var set, chains map[string]json.RawMessage
	if json.Unmarshal(text, &set) != nil || json.Unmarshal(set["dependencies"], &chains) != nil {
		return nil
	}
	decimal := make(map[string]json.RawMessage, len(chains))
	changed := false
	for name, dependency := range chains {
		if id, err := input.ParseNumber(name); err == nil && name != strconv.FormatUint(id, 10) {
			name, changed = strconv.FormatUint(id, 10), true
		}
		decimal[name] = dependency
	}
	if !changed || len(decimal) < len(chains) { // upstream refuses a set that names a chain twice
		return nil
	}
	var err error
	if set["dependencies"], err = json.Marshal(decimal); err != nil {
		return nil
	}
	text, err = json.Marshal(set)
	if err != nil {
		return nil
	}
	return text
}

// withoutIdleKeys takes an L1's config or genesis file, and drops the keys that geth does not have and that mean nothing
// to derivation. Upstream still refuses other unknown keys: they may be forks, or misspelt.
func withoutIdleKeys(text []byte) []byte {
	var genesis struct{ Config json.RawMessage }
	if json.Unmarshal(text, &genesis) == nil && genesis.Config != nil {
		text = genesis.Config
	}
	var config map[string]json.RawMessage
	if json.Unmarshal(text, &config) != nil {
		return nil
	}
	before := len(config)
	maps.DeleteFunc(config, func(key string, _ json.RawMessage) bool {
		return key == "terminalTotalDifficultyPassed" || key == "eip150Hash" || strings.HasSuffix(key, "RequestContractAddress")
	})
	text, err := json.Marshal(map[string]any{"config": config})
	if err != nil || len(config) == before {
		return nil
	}
	return text
}

func (t *texts) close() error {
	var errs []error
	for name, given := range t.given {
		errs = append(errs, t.ctx.Set(name, given))
	}
	if t.dir != "" {
		errs = append(errs, os.RemoveAll(t.dir))
	}
	return errors.Join(errs...)
}
