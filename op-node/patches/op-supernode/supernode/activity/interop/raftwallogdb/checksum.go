package raftwallogdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"
)

// raft-wal checks only its last write, and only when it opens. So each entry has a checksum in its extensions, which upstream
// and earlier releases neither write nor read.

func sumOf(index uint64, data []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, checked.Sum(binary.BigEndian.AppendUint64(nil, index), data))
}

// checkEntry takes the entry that was read for an index.
func checkEntry(index uint64, entry *raft.Log) error {
	wrongSum := len(entry.Extensions) > 0 && !bytes.Equal(entry.Extensions, sumOf(index, entry.Data))
	if wrongSum || entry.Index != index {
		return fmt.Errorf("%w: block %d is %w", interop.ErrDatabaseFailure, blockNumFor(index), checked.ErrDamaged)
	}
	return nil
}

// readWithoutPanic is for raft-wal's decoder, which trusts the lengths in an entry.
func (d *DB) readWithoutPanic(index uint64) (blockRecord, error) {
	record, err := checked.Read(func() (blockRecord, error) { return d.readEntry(index) })
	if err != nil && !errors.Is(err, interop.ErrDatabaseFailure) {
		err = fmt.Errorf("%w: block %d is %w", interop.ErrDatabaseFailure, blockNumFor(index), err)
	}
	return record, err
}
