package signing

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/cometbft/cometbft/privval"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// ErrUsed says that a directory cannot take a copy of another node's blocks.
var ErrUsed = errors.New("the consensus directory was used already")

// CheckUnused says whether a directory has only one operator's keys, and all or none of its records. Errors: ErrUsed.
func CheckUnused(dir string) error {
	there, log, err := ownFiles(dir)
	if err != nil {
		return err
	}
	var state privval.FilePVLastSignState
	if there[VoteStateFile] {
		if err := readJSON(filepath.Join(dir, VoteStateFile), &state); err != nil {
			return err
		}
	}
	signs := there[SignerStateFile]
	hasVoteFiles := there[VoteKeyFile] && there[VoteStateFile]
	switch {
	case (signs || log) && !hasVoteFiles:
		return fmt.Errorf("%w: it has votes or signatures, and not the keys in %s and %s", ErrUsed, VoteKeyFile, VoteStateFile)
	case state.Height > 0 && !log:
		return fmt.Errorf("%w: its key has voted, at height %d last, and %s is missing", ErrUsed, state.Height, walDir)
	case state.Height > 0 && operators.SignStateLost(filepath.Join(dir, SignerStateFile)):
		return fmt.Errorf("%w: its key has voted, at height %d last, and %s is missing", ErrUsed, state.Height, SignerStateFile)
	}
	return nil
}

// ownFiles lists the files in a directory, and says whether there is a log of votes. A file that does
// not belong to one operator alone is an error.
func ownFiles(dir string) (there map[string]bool, log bool, err error) {
	there = map[string]bool{}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) && path == dir {
			return nil
		}
		if err != nil || path == dir {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		there[name] = true
		switch name {
		case "config", "data", walDir:
			if d.IsDir() {
				return nil
			}
		case NodeKeyFile, VoteKeyFile, VoteStateFile, SignerStateFile, operators.SignStateLock(SignerStateFile), statementFile, EvidenceFile, addressBook:
			if d.Type().IsRegular() {
				return nil
			}
		default:
			if strings.HasPrefix(name, walDir+"/") && d.Type().IsRegular() {
				log = true
				return nil
			}
		}
		return fmt.Errorf("%w: %s is there", ErrUsed, path)
	})
	return there, log, err
}

// ErrOld says that a copy of another node's blocks ends before the last vote of the operator that wants to go
// on from it.
var ErrOld = errors.New("the blocks are older than this operator's votes")

// CheckCopy says whether the operator of dir can go on from blocks that end at a height. Errors: ErrOld.
func CheckCopy(dir string, ends func() (int64, error)) error {
	var voted privval.FilePVLastSignState
	if err := readJSON(filepath.Join(dir, VoteStateFile), &voted); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if voted.Height <= 1 {
		return nil
	}
	height, err := ends()
	if err != nil {
		return err
	}
	if height < voted.Height-1 {
		return fmt.Errorf("%w: they end with height %d, and it voted at height %d last. Take a snapshot that was made after height %d was agreed on",
			ErrOld, height, voted.Height, voted.Height-1)
	}
	return nil
}
