package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/daserver"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// altDAChain is a chain with Alt-DA whose server is known.
type altDAChain struct {
	server string
	config *rollup.AltDAConfig
}

// readDAServers needs the chains' files. Of a chain with Alt-DA that has no server, the check of the settings warns.
func (r *run) readDAServers() error {
	r.altDA = map[uint64]altDAChain{}
	for _, given := range r.DAServers {
		chain, server, _ := strings.Cut(input.Unquote(given), "=")
		server = strings.TrimRight(strings.TrimSpace(server), "/") // upstream's client appends /get
		id, err := input.ParseNumber(strings.TrimSpace(chain))
		if err != nil || !daserver.IsURL(server) {
			return errors.New("--da-server: expected <chain>=<HTTP URL>, as 901=http://127.0.0.1:3100")
		}
		if _, twice := r.altDA[id]; twice {
			return fmt.Errorf("--da-server: chain %d is named twice: expected one server for it", id)
		}
		config, err := r.altDAConfig(id)
		if err != nil {
			return fmt.Errorf("--da-server: chain %d: %w", id, err)
		}
		r.altDA[id] = altDAChain{server, config}
	}
	return nil
}

func (r *run) altDAConfig(id uint64) (*rollup.AltDAConfig, error) {
	if !slices.ContainsFunc(r.Chains, func(c Chain) bool { return c.ID == id }) {
		return nil, fmt.Errorf("expected one of the chains %s", r.chainList())
	}
	name := Chain{ID: id}.name(rollupFile)
	config, err := r.rollupConfig(id, name)
	if err != nil {
		return nil, err
	}
	if config.AltDAConfig == nil {
		return nil, fmt.Errorf("its rollup config has no alt_da section: expected one in %s, if the chain uses Alt-DA", r.given(name))
	}
	return config.AltDAConfig, nil
}

// rollupConfig is that in the named file, or else the Superchain Registry's.
func (r *run) rollupConfig(id uint64, name string) (*rollup.Config, error) {
	if !r.files.has(name) {
		listed, err := registry.Find("", id)
		if err != nil {
			return nil, err
		}
		return listed.Rollup, nil
	}
	text, err := input.Text(r.files[name].data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.given(name), err)
	}
	config, _, err := upgrades.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.given(name), err)
	}
	return config, nil
}

func (r *run) daNodeSettings(s *settings, c Chain) {
	if da, ok := r.altDA[c.ID]; ok {
		for _, x := range daserver.ForNode(da.server) {
			s.set(c.name("vn.%d.")+x.Flag, x.Value)
		}
	}
}

func (r *run) daBatcherSettings(s *settings, c Chain) {
	if da, ok := r.altDA[c.ID]; ok {
		for _, x := range daserver.ForBatcher(da.server, da.config) {
			s.set(x.Flag, x.Value)
		}
	}
}
