package registry

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ethereum-optimism/optimism/op-core/superchain"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	chainFiles  = "superchain/configs/*/*.toml"
	networkFile = "superchain.toml"
	maxFile     = 1 << 20
)

var (
	upgradeKey = regexp.MustCompile(`^hardforks\.(\w+)_time$`)
	// consensusKey is in a table that decides what a chain's blocks are. Other tables may have keys that we lack.
	consensusKey = regexp.MustCompile(`^(hardforks|interop|optimism|alt_da|genesis)\.`)
)

func fromCheckout(dir string, id uint64) (*Chain, error) {
	names, err := fs.Glob(os.DirFS(dir), chainFiles)
	if err != nil || len(names) == 0 {
		return nil, fmt.Errorf("%s has no readable %s: expected a checkout of ethereum-optimism/superchain-registry", dir, chainFiles)
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		var head struct {
			ChainID   uint64         `toml:"chain_id"`
			Hardforks map[string]any `toml:"hardforks"`
		}
		if err := decode(path, &head, anyKey); err != nil {
			return nil, err
		}
		if head.ChainID == id {
			return readChain(path, head.Hardforks)
		}
	}
	return nil, fmt.Errorf("%s: %w %d", dir, ErrUnknown, id)
}

func readChain(path string, hardforks map[string]any) (*Chain, error) {
	var config superchain.ChainConfig
	unknown := map[string]uint64{}
	err := decode(path, &config, func(key string) bool {
		m := upgradeKey.FindStringSubmatch(key)
		if m == nil {
			return !consensusKey.MatchString(key)
		}
		at, ok := hardforks[m[1]+"_time"].(int64)
		unknown[m[1]] = uint64(at)
		return ok && at >= 0
	})
	if err != nil {
		return nil, fmt.Errorf("%w: install a release that reads this version of the Superchain Registry", err)
	}
	var network superchain.Superchain
	dir := filepath.Dir(path)
	if err := decode(filepath.Join(dir, networkFile), &network, anyKey); err != nil {
		return nil, err
	}
	c, err := newChain(strings.TrimSuffix(filepath.Base(path), ".toml")+"-"+filepath.Base(dir), &config, network.L1.ChainID)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	c.Unknown = unknown
	return c, nil
}

func anyKey(string) bool { return true }

func decode(path string, into any, mayBeUnknown func(key string) bool) error {
	text, err := input.File(path, maxFile)
	if err != nil {
		return err
	}
	if err := jsonutil.DecodeTOMLStrict(bytes.NewReader(text), into, mayBeUnknown); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
