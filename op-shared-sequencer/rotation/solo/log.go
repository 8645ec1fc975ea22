package solo

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// magic begins each file of a Log. Its last byte is the version of the format.
const magic = "opsssub\x01"

// Disk is what a Log needs of a file system.
type Disk interface {
	durable.FS
	Open(path string) (io.ReadCloser, error)
}

// Log is the write-ahead log of the subblocks that follow the ledger's newest slot. It does for one operator what
// CometBFT's block store does for a set.
//
// Each subblock has a file, which is written whole and named by its place after that slot: 0, 1, … The next slot
// overwrites the files. Nothing is deleted, because a file counts only if its subblock follows the one before.
type Log struct {
	disk    Disk
	dir     string
	written func(error) error
	// subblocks are on the disk, and not in the ledger. Those of an abandoned slot stay: the next slot follows them.
	subblocks []*sequence.Subblock
}

// OpenLog reads the log in a directory. last is the hash of the ledger's newest subblock. written receives the result
// of each write, and returns it.
func OpenLog(disk Disk, dir string, last common.Hash, written func(error) error) (*Log, error) {
	l := &Log{disk: disk, dir: dir, written: written}
	for {
		sub, hash, err := l.read(l.nextPath())
		if errors.Is(err, fs.ErrNotExist) {
			return l, nil
		} else if err != nil {
			return nil, fmt.Errorf("reading %s (%s): %w", l.nextPath(), l.remedy(), err)
		}
		if sub.Parent != last {
			return l, nil
		}
		l.subblocks = append(l.subblocks, sub)
		last = hash
	}
}

// Len is the number of subblocks that the ledger lacks.
func (l *Log) Len() int { return len(l.subblocks) }

func (l *Log) nextPath() string { return filepath.Join(l.dir, strconv.Itoa(len(l.subblocks))) }

func (l *Log) remedy() string {
	return fmt.Sprintf("move %s away to start without the confirmed subblocks of an unsealed slot", l.dir)
}

func (l *Log) read(path string) (*sequence.Subblock, common.Hash, error) {
	f, err := l.disk.Open(path)
	if err != nil {
		return nil, common.Hash{}, err
	}
	data, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, common.Hash{}, err
	}
	data, ok := bytes.CutPrefix(data, []byte(magic))
	if !ok || len(data) < common.HashLength {
		return nil, common.Hash{}, errors.New("it is damaged, or a newer release wrote it")
	}
	hash, encoded := common.Hash(data[:common.HashLength]), data[common.HashLength:]
	if sequence.HashSubblock(encoded) != hash {
		return nil, common.Hash{}, errors.New("it is damaged")
	}
	sub, err := sequence.DecodeSubblock(encoded)
	return sub, hash, err
}

// append returns when the subblock is on the disk. After an error it may be there or not.
func (l *Log) append(sub *sequence.Subblock) error {
	encoded := sub.Encode()
	hash := sequence.HashSubblock(encoded)
	data := bytes.Join([][]byte{[]byte(magic), hash[:], encoded}, nil)
	if err := l.written(durable.Replace(l.disk, l.nextPath(), data)); err != nil {
		return fmt.Errorf("writing subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
	}
	l.subblocks = append(l.subblocks, sub)
	return nil
}

// needs says whether a subblock has to be in the log before it is committed. A slot of one subblock does not: it is
// in the ledger before anybody hears of it, except for what it does to encrypted bundles.
func (l *Log) needs(sub *sequence.Subblock) bool {
	return !sub.Last() || len(l.subblocks) > 0 || sub.Lane != nil
}

// closing returns a subblock that ends the open slot and adds nothing to it, nil if no slot is open. Its seals are
// deferred, so it needs no engine, no driver and no L1, and it fits whatever the configuration has become.
func (l *Log) closing() *sequence.Subblock {
	n := len(l.subblocks)
	if n == 0 || l.subblocks[n-1].Last() {
		return nil
	}
	before := l.subblocks[n-1]
	sub := &sequence.Subblock{Slot: before.Slot, Index: before.Index + 1, Parent: before.Hash(), Version: before.Version, Results: before.Results}
	for _, o := range l.subblocks[n-1-int(before.Index)].Openings {
		sub.Seals = append(sub.Seals, sequence.Seal{Chain: o.Chain, Number: o.ParentNumber + 1})
	}
	return sub
}
