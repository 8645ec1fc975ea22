package verifiers

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
)

// rootFile is apart from the recordFile, which an operator deletes to correct a set.
const rootFile = "root-set.json"

// root says whose super roots the RPC's root serves. It never passes to another set: a proposer at its old URL would stake bonds on
// that set's roots, and a challenger would attack honest proposals.
type root struct {
	Version int `json:"version"`
	// Chains are the last ones that it has served, even if they have left. Empty: it has never served any.
	Chains depsets.Members `json:"chains"`
	// Split says that these chains have gone into several sets, of which none has got it.
	Split bool `json:"split,omitempty"`
}

func readRoot(dataDir string, last *record) (r root, err error) {
	if err := load(filepath.Join(dataDir, rootFile), &r, &r.Version); err != nil {
		return r, err
	}
	switch {
	case len(last.AtRoot) > 0 && !slices.Equal(last.AtRoot, r.Chains): // an earlier release has run last
		return root{Chains: last.AtRoot}, nil
	case r.Version != 0:
		return r, nil
	}
	// Only a set at the root gets the first verifier.
	r.Chains, err = numbered(dataDir, logsPrefix)
	if err == nil && len(r.Chains) == 0 && last.Version == 0 {
		r.Chains, err = withSafeHeads(dataDir)
	}
	return r, err
}

// withSafeHeads returns the chains of a directory from before Lagoon, as op-supernode and releases without a record leave it.
func withSafeHeads(dataDir string) (depsets.Members, error) {
	chains, err := numbered(dataDir, "")
	return slices.DeleteFunc(chains, func(id uint64) bool {
		_, err := os.Stat(filepath.Join(dataDir, fmt.Sprint(id), "safe_db"))
		return errors.Is(err, fs.ErrNotExist)
	}), err
}

// pass returns the index of the set at the RPC's root, or -1, and what the next start must know.
func (r root) pass(sets []Set) (int, root) {
	unused := len(r.Chains) == 0
	var heirs []int
	for i, set := range sets {
		if unused || set.Members.HasAny(r.Chains) {
			heirs = append(heirs, i)
		}
	}
	for _, i := range heirs {
		hasAll := count(r.Chains, sets[i].Members) == len(r.Chains)
		onlyHeir := len(heirs) == 1 && (hasAll || !r.Split)
		chosen := len(heirs) > 1 && sets[i].Main
		if onlyHeir || chosen {
			return i, root{Version: recordVersion, Chains: sets[i].Hosted}
		}
	}
	return -1, root{Version: recordVersion, Chains: r.Chains, Split: r.Split || !unused && len(heirs) > 1}
}

// count returns how many of some chains are among others.
func count(chains, among depsets.Members) (n int) {
	for _, id := range chains {
		if among.Has(id) {
			n++
		}
	}
	return n
}
