package signing

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// A statement follows from agreed blocks alone. But after an upgrade, or with other data, a node may derive another one for a
// height that it is still voting at, and CometBFT's record does not cover a vote's extension. Two signed ones cost a bond.

// statementRecord is the newest statement that the operator key has signed. Its file has it in JSON.
type statementRecord struct {
	Version uint64      `json:"version"`
	Set     common.Hash `json:"set"`
	Height  uint64      `json:"height"`
	Digest  common.Hash `json:"digest"`
	// Time is the latest that it has signed, and Epoch the first that it has not handed over.
	Time  uint64 `json:"time,omitempty"`
	Epoch uint64 `json:"epoch,omitempty"`
}

const statementVersion = 1

func readStatementRecord(path string, set common.Hash) (r statementRecord, _ error) {
	data, err := input.File(path, maxKeyFile)
	if errors.Is(err, fs.ErrNotExist) { // earlier releases kept none
		return statementRecord{Version: statementVersion, Set: set}, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil && (r.Version != statementVersion || r.Set != set) {
		err = fmt.Errorf("it has version %d and set %s, expected %d and %s", r.Version, r.Set, statementVersion, set)
	}
	if err != nil {
		return r, fmt.Errorf("consensus: %s says which statement this operator signed last, and cannot be read: %w. "+
			"Wait until the other operators have agreed on two more heights, then remove it", path, err)
	}
	return r, nil
}

// recordStatement has a statement on disk before it is signed, unless it may contradict a signed one.
func (g *Guard) recordStatement(s *client.Statement, epoch uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	next := g.statement
	next.Height, next.Digest = uint64(s.Height), s.Digest()
	time, timed := stamp.Time(s.Extension)
	switch {
	case next == g.statement:
		return nil
	case g.closed:
		return errors.New("the node has stopped")
	case g.held.Load():
		return ErrHeld
	case next.Height <= g.statement.Height:
		return fmt.Errorf("it has signed statement %s for height %d, and signing %s for height %d could cost its bond: it votes again at a later height. "+
			"If the set waits for its vote, go back to the release and the data that it ran with", g.statement.Digest, g.statement.Height, next.Digest, next.Height)
	case epoch < next.Epoch || (timed && time < next.Time):
		return fmt.Errorf("it has signed up to time %d and epoch %d, and signing time %d of epoch %d for height %d could cost its bond: "+
			"go back to the release and the data that it ran with", next.Time, next.Epoch, time, epoch, next.Height)
	}
	next.Time = max(next.Time, time)
	if s.HandsOver() {
		next.Epoch = epoch + 1
	}
	data, err := json.Marshal(next)
	if err == nil {
		err = durable.Replace(durable.OS{}, filepath.Join(g.cfg.Dir, statementFile), data)
	}
	if err != nil {
		return fmt.Errorf("recording the statement of height %d: %w", next.Height, err)
	}
	g.statement = next
	return nil
}
