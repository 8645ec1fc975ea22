package setup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	opflags "github.com/ethereum-optimism/optimism/op-service/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// lagoonFile has the transactions of Lagoon's first block, under upstream's name.
const lagoonFile = "genesis/lagoon_nut_bundle.json"

// gethForks gives op-geth those of op-node's fork times that it may not have by itself.
//
// op-geth's database keeps the times of the genesis file from which it was made, and stores no override. So a time that has
// changed needs an override for good, even if the new genesis file has it, or if the fork is called off.
func (r *run) gethForks(c Chain) (s settings) {
	node := r.nodeRollup(c)
	if node == nil {
		return nil
	}
	genesis := r.files[c.name(genesisFile)].data
	times := []map[forks.Name]*uint64{gethTimes(c, genesis)}
	if replaced, err := input.File(r.config(c.name(genesisFile)), maxFile); err == nil && !bytes.Equal(replaced, genesis) {
		times = append(times, gethTimes(c, replaced))
	}
	written := r.last.Files[c.name(gethFile)]
	effective := func(at *uint64) uint64 {
		if at == nil {
			return upgrades.Never
		}
		return max(*at, node.Genesis.L2Time)
	}
	for _, fork := range forks.From(forks.Canyon) {
		at, flag := node.ActivationTime(fork), upgrades.GethFlag(fork)
		differs := slices.ContainsFunc(times, func(own map[forks.Name]*uint64) bool { return effective(own[fork]) != effective(at) })
		overridden := strings.Contains(written, "\n"+gethVariable(flag)+"=")
		switch {
		case fork == forks.Delta: // it changes only batches
		case !differs && !overridden:
		case at == nil:
			s.set(flag, upgrades.Never)
		default:
			s.set(flag, *at)
		}
	}
	return s
}

// nodeRollup is the rollup config that op-node will have, with the operator's edits. It is nil if op-node would
// refuse the settings, which check reports.
func (r *run) nodeRollup(c Chain) *rollup.Config {
	config := new(rollup.Config)
	if name := c.name(rollupFile); r.files.has(name) {
		if json.Unmarshal(r.files[name].data, config) != nil {
			return nil
		}
	} else if listed, err := registry.Find(r.nodeValue(flags.Registry.Name), c.ID); err == nil {
		config = listed.Rollup
	} else {
		return nil
	}
	for _, fork := range opflags.OverridableForks {
		name := opflags.OverrideName(fork)
		if at, err := input.ParseNumber(cmp.Or(r.nodeValue(c.name("vn.%d.")+name), r.nodeValue("vn.all."+name))); err == nil {
			config.SetActivationTime(fork, &at)
		}
	}
	return config
}

// gethTimes are the forks that op-geth has without flags. Its registry, which has this release's times, wins over
// a genesis file. Of a copied data directory nothing is known.
func gethTimes(c Chain, genesisJSON []byte) map[forks.Name]*uint64 {
	times := map[forks.Name]*uint64{}
	listed, err := registry.Find("", c.ID)
	builtIn := err == nil && c.clientsKnow()
	var genesis struct{ Config map[string]json.RawMessage }
	if !builtIn && json.Unmarshal(genesisJSON, &genesis) != nil {
		return nil
	}
	for _, fork := range forks.From(forks.Canyon) {
		var at *uint64
		if builtIn {
			times[fork] = listed.Rollup.ActivationTime(fork)
		} else if json.Unmarshal(genesis.Config[string(fork)+"Time"], &at) == nil {
			times[fork] = at
		}
	}
	return times
}
