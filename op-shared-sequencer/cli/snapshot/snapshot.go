// Package snapshot copies what was agreed on to a new or returning operator: from running peers (Fetch), or in a
// file (Create, CreateLive, Restore). A snapshot never contains keys, or a record of what they signed.
package snapshot

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/gofrs/flock"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Names in a data directory.
const (
	ledgerDir   = "ledger"
	messagesDir = "messages"
	lockFile    = "LOCK"
)

// manifestName is the name of a snapshot's first file.
const manifestName = "snapshot.json"

const version = 1

// Limits bound the content of a snapshot. Restore refuses a larger one before it fills the disk.
type Limits struct {
	Files int
	Bytes int64
}

// DefaultLimits are far above the size of the blocks that operators keep.
var DefaultLimits = Limits{Files: 1 << 20, Bytes: 256 << 30}

var (
	// ErrRunning means that a node uses the data.
	ErrRunning = errors.New("a node runs on the data: stop it first")
	// ErrNotEmpty means that the directory contains more than the keys of a new operator.
	ErrNotEmpty = errors.New("the directory is not a new operator's")
	// ErrBad means that the file is not a snapshot, is damaged, or contains something that it must not.
	ErrBad = errors.New("bad snapshot")
)

// Position is the last slot of a ledger.
type Position struct {
	Set       common.Hash   `json:"set"` // ID of the operators' set
	Slot      sequence.Slot `json:"slot"`
	Height    uint64        `json:"height"`    // of the slot's last subblock
	AppHash   common.Hash   `json:"appHash"`   // at this height
	BlockHash common.Hash   `json:"blockHash"` // of CometBFT's block at this height
	Chains    []Head        `json:"chains"`    // ascending
}

// Head is the last block of a chain.
type Head struct {
	Chain  sequence.ChainID `json:"chain"`
	Number uint64           `json:"number"`
	Hash   common.Hash      `json:"hash"`
}

type manifest struct {
	Version  int      `json:"version"`
	Position Position `json:"position"`
	Files    int      `json:"files"` // without the manifest
	Bytes    int64    `json:"bytes"`
}

// shared says whether a snapshot contains a file. The name is its path in the data directory, with slashes. Only
// files that are known to be safe for others are shared.
func shared(name string) bool {
	if path.Clean(name) != name || !filepath.IsLocal(filepath.FromSlash(name)) {
		return false
	}
	switch base := path.Base(name); {
	case base == lockFile, base == "LOG", base == "LOG.old", strings.HasSuffix(base, ".tmp"):
		return false
	}
	parts := strings.Split(name, "/")
	switch parts[0] {
	case ledgerDir:
		return len(parts) == 2
	case messagesDir:
		return len(parts) > 1 && !slices.ContainsFunc(parts, func(p string) bool { return strings.HasSuffix(p, ".damaged") })
	}
	return slices.ContainsFunc(sharedDirs(), func(dir string) bool {
		rest, ok := strings.CutPrefix(name, dir+"/")
		return ok && !strings.Contains(rest, "/")
	})
}

// sharedDirs are the consensus directories that a snapshot contains, as paths in a data directory.
func sharedDirs() []string {
	var dirs []string
	for _, dir := range cometbft.SharedDirs() {
		dirs = append(dirs, filepath.ToSlash(config.ConsensusDir(""))+"/"+dir)
	}
	return dirs
}

// positionOf opens a ledger and returns its last position. The caller closes the ledger, which is locked until
// then.
func positionOf(dir string, l log.Logger) (*ledger.Ledger, *Position, error) {
	led, err := ledger.Open(dir, l)
	if errors.Is(err, ledger.ErrInUse) {
		return nil, nil, fmt.Errorf("%w: %w", ErrRunning, err)
	}
	if err != nil {
		return nil, nil, err
	}
	p, err := lastPosition(led)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("ledger %s: %w", dir, err), led.Close())
	}
	return led, p, nil
}

func lastPosition(led *ledger.Ledger) (*Position, error) {
	agreement, err := led.Agreement()
	if err != nil {
		return nil, err
	}
	if len(agreement) == 0 {
		return nil, errors.New("no operators have agreed on its newest slot: there is nothing to give to another one")
	}
	a, err := cometbft.DecodeAgreement(agreement)
	if err != nil {
		return nil, err
	}
	p := &Position{Set: a.Set.ID(), Height: a.Height, AppHash: a.AppHash}
	p.Slot, _, _ = led.Last()
	if n := len(a.Votes); n > 0 {
		p.BlockHash = common.BytesToHash(a.Votes[n-1].BlockID.Hash)
	}
	for _, id := range led.Chains() {
		var head eth.BlockID
		head, _, _ = led.Head(id)
		p.Chains = append(p.Chains, Head{Chain: id, Number: head.Number, Hash: head.Hash})
	}
	return p, nil
}

// Create writes a snapshot of a stopped operator's data. It returns ErrRunning if the operator runs.
func Create(ctx context.Context, dataDir string, w io.Writer, l log.Logger) (_ *Position, err error) {
	if err := checkDataDir(dataDir); err != nil {
		return nil, err
	}
	// A node opens the ledger first and closes it last. So no node can start while this ledger is open.
	led, position, err := positionOf(filepath.Join(dataDir, ledgerDir), l)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, led.Close()) }()
	messages, err := lockMessages(dataDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, messages.Close()) }()
	files, err := list(dataDir, append(sharedDirs(), ledgerDir, messagesDir))
	if err != nil {
		return nil, err
	}
	return position, pack(ctx, w, position, files)
}

// checkDataDir fails if a directory is missing. Without this check the ledger would create its own.
func checkDataDir(dataDir string) error {
	for _, dir := range append(sharedDirs(), ledgerDir) {
		info, err := os.Lstat(filepath.Join(dataDir, filepath.FromSlash(dir)))
		if err != nil {
			return fmt.Errorf("%s is not the data directory of an operator that agrees with others: %w", dataDir, err)
		}
		if !info.IsDir() {
			return fmt.Errorf("%s in %s is not a directory", dir, dataDir)
		}
	}
	return nil
}

// lockMessages keeps a node from writing messages. There may be none: a node can make them again from the
// chains.
func lockMessages(dataDir string) (*flock.Flock, error) {
	lock := flock.New(filepath.Join(dataDir, messagesDir, lockFile), flock.SetFlag(os.O_RDWR))
	ok, err := lock.TryLock()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("lock %s: %w", lock.Path(), err)
	}
	if err == nil && !ok {
		return nil, fmt.Errorf("%w: %s is locked", ErrRunning, lock.Path())
	}
	return lock, nil
}

// pack writes the manifest and the files.
func pack(ctx context.Context, w io.Writer, position *Position, files []file) error {
	m := manifest{Version: version, Position: *position, Files: len(files)}
	for _, f := range files {
		m.Bytes += f.size
	}
	z, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		return err
	}
	t := tar.NewWriter(z)
	head, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err := t.WriteHeader(header(manifestName, int64(len(head)))); err != nil {
		return err
	}
	if _, err := t.Write(head); err != nil {
		return err
	}
	for _, f := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := packFile(t, f); err != nil {
			return fmt.Errorf("pack %s: %w", f.name, err)
		}
	}
	return errors.Join(t.Close(), z.Close())
}

// file is a file of a snapshot.
type file struct {
	name string // its path in the data directory, with slashes
	size int64
	open func() (io.ReadCloser, error)
}

// header has no owner and no time, so that equal data make equal snapshots.
func header(name string, size int64) *tar.Header {
	return &tar.Header{Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o600}
}

// list returns the files that a snapshot contains of some directories in a data directory.
func list(dataDir string, dirs []string) (files []file, _ error) {
	for _, top := range dirs {
		err := filepath.WalkDir(filepath.Join(dataDir, filepath.FromSlash(top)), func(at string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) && top == messagesDir {
				return nil
			}
			if err != nil || d.IsDir() {
				return err
			}
			rel, err := filepath.Rel(dataDir, at)
			if err != nil {
				return err
			}
			name := filepath.ToSlash(rel)
			if !shared(name) {
				return nil
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			if !info.Mode().IsRegular() {
				return fmt.Errorf("%s is not a regular file", at)
			}
			files = append(files, file{name, info.Size(), func() (io.ReadCloser, error) { return os.Open(at) }})
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

func packFile(t *tar.Writer, f file) error {
	in, err := f.open()
	if err != nil {
		return err
	}
	defer in.Close()
	if err := t.WriteHeader(header(f.name, f.size)); err != nil {
		return err
	}
	_, err = io.CopyN(t, in, f.size)
	return err
}
