package verifiers

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// Verified is a chain's newest block in a verifier's results.
type Verified struct {
	Block eth.BlockID
	dir   string
}

// LastVerified finds them also for a chain whose Lagoon is no longer scheduled. No verifier may be running.
func LastVerified(dataDir string, chain uint64) (all []Verified, _ error) {
	later, err := numbered(filepath.Join(dataDir, "sets"), "")
	if err != nil {
		return nil, err
	}
	dirs := []string{dataDir}
	for _, id := range later {
		dirs = append(dirs, filepath.Join(dataDir, "sets", fmt.Sprint(id)))
	}
	for _, dir := range dirs {
		heads, err := lastHeads(dir)
		if err != nil {
			return nil, err
		}
		if block, ok := heads[eth.ChainIDFromUInt64(chain)]; ok {
			all = append(all, Verified{block, dir})
		}
	}
	return all, nil
}

func lastHeads(dir string) (_ map[eth.ChainID]eth.BlockID, err error) {
	if _, err := os.Stat(filepath.Join(dir, resultsFile)); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	db, err := interop.OpenVerifiedDB(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	last, ok := db.LastTimestamp()
	if !ok {
		return nil, nil
	}
	result, err := db.Get(last)
	return result.L2Heads, err
}

// Void deletes all results and logs of that verifier, which then starts as a new one. Lagoon is the last fork, so they all
// come after a block that a changed schedule has voided. The results go last: after a crash, LastVerified finds them again.
func (v Verified) Void() error {
	chains, err := numbered(v.dir, logsPrefix)
	if err != nil {
		return err
	}
	for _, id := range chains {
		logs := Place{Dir: v.dir}.Logs(id)
		if err := os.RemoveAll(logs); err != nil {
			return err
		}
		if err := os.Mkdir(logs, 0o755); err != nil { // it says whose verifier this is
			return err
		}
	}
	return os.RemoveAll(filepath.Join(v.dir, resultsFile))
}
