package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum-optimism/optimism/op-node/chaincfg"
	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	opflags "github.com/ethereum-optimism/optimism/op-service/flags"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// replaced are a virtual node's flags with other values for some. An empty value unsets a flag.
type replaced struct {
	*snflags.VirtualCLI
	values map[string]string
}

func (r replaced) IsSet(name string) bool {
	if value, ok := r.values[name]; ok {
		return value != ""
	}
	return r.VirtualCLI.IsSet(name)
}

func (r replaced) String(name string) string {
	if value, ok := r.values[name]; ok {
		return value
	}
	return r.VirtualCLI.String(name)
}

func (r replaced) Path(name string) string {
	if value, ok := r.values[name]; ok {
		return value
	}
	return r.VirtualCLI.Path(name)
}

// listed returns what the registry in dir, or this release's, says of a chain: nil if it does not have it.
func listed(dir string, id uint64) (*registry.Chain, error) {
	chain, err := registry.Find(dir, id)
	if errors.Is(err, registry.ErrUnknown) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flags.Registry.Name, err)
	}
	return chain, nil
}

// withRegistry gives upstream our registry's chain as files, as it reads no checkout. Upstream then applies
// its overrides and checks. chain may be nil.
func (t *texts) withRegistry(args *snflags.VirtualCLI, id uint64, chain *registry.Chain) (replaced, error) {
	out := replaced{args, map[string]string{}}
	files := map[string]any{}
	if network := args.String(opflags.NetworkFlagName); network != "" && !args.IsSet(opflags.RollupConfigFlagName) {
		embedded := chaincfg.ChainByName(network) // knows aliases
		switch {
		case chain != nil && (strings.EqualFold(network, chain.Name) || embedded != nil && embedded.ChainID == id):
			out.values[opflags.NetworkFlagName] = ""
			files[opflags.RollupConfigFlagName] = chain.Rollup
		case embedded != nil && embedded.ChainID == id:
			return out, fmt.Errorf("--%s does not have %s: expected a Superchain Registry checkout with it, or its rollup config", flags.Registry.Name, network)
		}
	}
	if name := opnodeflags.InteropDependencySet.Name; chain != nil && !args.IsSet(name) {
		files[name] = chain.Set
	}
	for name, content := range files {
		text, err := json.Marshal(content)
		if err != nil {
			return out, err
		}
		if out.values[name], err = t.write(fmt.Sprintf("the Superchain Registry's %s", name), text); err != nil {
			return out, err
		}
	}
	return out, nil
}
