package schedule

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	recordFile    = "fork-schedule.json"
	recordVersion = 1
)

type record struct {
	Version int         `json:"version"`
	Genesis common.Hash `json:"genesis"`
	Forks   Schedule    `json:"forks"`
}

// Recorded reads the schedule in a chain's directory. It is nil if there is none of that chain.
func Recorded(dir string, chain *rollup.Config) (Schedule, error) {
	path := filepath.Join(dir, recordFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("%s: %w: check the chain's fork times and delete it, and op-node writes it again", path, err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("%s has version %d, expected %d: start the release that wrote it", path, r.Version, recordVersion)
	}
	if r.Genesis != chain.Genesis.L2.Hash {
		return nil, nil
	}
	return r.Forks, nil
}

// Record writes a chain's schedule to its directory.
func Record(dir string, chain *rollup.Config) error {
	data, err := json.Marshal(record{recordVersion, chain.Genesis.L2.Hash, Of(chain)})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, filepath.Join(dir, recordFile), data)
}
