package upgrades

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// scheduled are the forks that have a time.
var scheduled = slices.Concat(forks.From(forks.Regolith), forks.AllOpt)

// Unset is the value of a setting that one side lacks.
const Unset = "unset"

// Difference is a setting in which two nodes of a chain differ.
type Difference struct{ Setting, Ours, Theirs string }

// Compare lists the differences of two rollup configs, by their names in JSON.
func Compare(ours, theirs *rollup.Config) (out []Difference) {
	a, b := fields(ours), fields(theirs)
	all := maps.Clone(a)
	maps.Copy(all, b)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(key, "chain_op_config.") && (ours.ChainOpConfig == nil || theirs.ChainOpConfig == nil) {
			continue // optional
		}
		if a[key] != b[key] {
			out = append(out, Difference{key, cmp.Or(a[key], Unset), cmp.Or(b[key], Unset)})
		}
	}
	return out
}

// CompareSets does the same for dependency sets, which may be nil.
func CompareSets(ours, theirs depset.DependencySet) []Difference {
	if a, b := describe(ours), describe(theirs); a != b {
		return []Difference{{"the dependency set", a, b}}
	}
	return nil
}

func describe(set depset.DependencySet) string {
	if set == nil {
		return Unset
	}
	return fmt.Sprintf("%v with an expiry of %d s", slices.SortedFunc(slices.Values(set.Chains()), eth.ChainID.Cmp), set.MessageExpiryWindow())
}

// fields flattens a config through its JSON, so that fields of a newer upstream are compared too.
func fields(config *rollup.Config) map[string]string {
	c := *config
	for _, fork := range scheduled {
		if at := c.ActivationTime(fork); at != nil && *at <= c.Genesis.L2Time {
			c.SetActivationTime(fork, new(uint64)) // all mean the same
		}
	}
	text, _ := json.Marshal(&c) //nolint:errcheck // numbers, strings and hashes
	out := map[string]string{}
	flatten(out, "", text)
	return out
}

func flatten(out map[string]string, path string, value json.RawMessage) {
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) != nil {
		out[path[1:]] = strings.Trim(string(value), `"`)
	}
	for key, v := range object {
		flatten(out, path+"."+key, v)
	}
}
