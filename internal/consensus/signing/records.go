package signing

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// walDir is the directory of CometBFT's write-ahead log. The newest file is called wal. When it is too
// long it gets a number, and for some seconds there is no file of that name.
const walDir = "data/cs.wal"

// checkRecords says whether this operator still has the records of what it voted for and signed.
// Without them it could contradict itself. They are CometBFT's write-ahead log, which has the block
// that the operator is locked on, and the sign state of its subblocks. LoadKeys checks the third
// record, the state of its votes. CometBFT does not report that the log is missing: it makes a new one.
func (g *Guard) checkRecords(stored int64) error {
	voted, wal := g.key.LastSignState.Height, filepath.Join(g.cfg.Dir, walDir, "wal")
	if voted == 0 || stored == 0 {
		// This operator has not voted with this directory yet. From now on there is always a log, also
		// if the process ends before the first vote.
		return touch(wal)
	}
	if files, err := os.ReadDir(filepath.Dir(wal)); len(files) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
		return fmt.Errorf("consensus: %s is missing, the log of this operator's votes. It voted at height %d, and without the log it could vote against "+
			"that. Restore the log from this disk, not from an old copy. If it is lost: wait until the other operators have agreed on height %d, "+
			"then make an empty file in its place", wal, voted, voted+2)
	} else if err != nil {
		return fmt.Errorf("consensus: the log of the votes: %w", err)
	}
	if signed := filepath.Join(g.cfg.Dir, SignerStateFile); g.cfg.OperatorKey != nil && operators.SignStateLost(signed) {
		return fmt.Errorf("consensus: %s is missing, which says what this operator signed. Without it, it could sign two subblocks for one height. "+
			"Restore the file from this disk, not from an old copy. If it is lost: remove %s too; the operator then signs nothing "+
			"below height %d", signed, operators.SignStateLock(signed), g.mayHaveSigned(stored)+1)
	}
	return nil
}

// OpenRecords checks and opens the records of a node that has stored the blocks up to a height. set is that of its ledger.
func (g *Guard) OpenRecords(stored int64, set *operators.Set) (err error) {
	if err := g.checkRecords(stored); err != nil || g.cfg.OperatorKey == nil {
		return err
	}
	if g.subblocks, err = operators.OpenSignerWith(filepath.Join(g.cfg.Dir, SignerStateFile), g.cfg.OperatorKey, set.ID()); err != nil {
		return err
	}
	if o, ok := set.Operator(g.Operator); ok && agreed.VoterOf(o.ConsensusKey) != g.Self {
		return fmt.Errorf("consensus: operator %s votes with %s in the set, and with %x here: the key in %s is another operator's, or not the one in the genesis",
			o.Name, o.ConsensusKey, g.key.Key.PubKey.Bytes(), g.cfg.Dir)
	}
	if g.statement, err = readStatementRecord(filepath.Join(g.cfg.Dir, statementFile), set.ID()); err != nil {
		return err
	}
	if remote := g.key.remote; remote != nil {
		if err := remote.Listen(g.cfg.Genesis.Set, g.Node.PrivKey); err != nil {
			return err
		}
	}
	// There are blocks or votes, and no sign state. They may come from another node, or from the time
	// before this one had an operator key. Or the sign state was lost, and the operator may have
	// signed up to this height.
	if highest := g.mayHaveSigned(stored); g.subblocks.Fresh() && highest > 1 {
		return g.subblocks.SkipTo(highest + 1)
	}
	return nil
}

// mayHaveSigned returns the highest height for which this operator can have signed a subblock: the one
// after the newest block or vote.
func (g *Guard) mayHaveSigned(stored int64) uint64 {
	return uint64(max(stored, g.key.LastSignState.Height)) + 1
}

// touch makes an empty file, unless the file exists.
func touch(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}
