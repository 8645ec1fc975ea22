// Package checked finds damage in the verifier's stores. bbolt and raft-wal give back whatever the disk has, and panic on
// some of it.
package checked

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"runtime/debug"
	"slices"
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// ErrDamaged says that a store does not have what was written to it.
var ErrDamaged = errors.New("damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Sum is the checksum of a value under a key.
func Sum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// The checksum of a JSON value is the first member of its first object, where upstream and earlier releases ignore it.
const (
	sumName   = `"crc32c":`
	sumFormat = sumName + `"%08x",`
	sumLength = len(sumName + `"01234567",`)
)

// WithSum adds a checksum to JSON that has an object with members.
func WithSum(key, value []byte) []byte {
	at := bytes.IndexByte(value, '{') + 1
	return slices.Concat(value[:at], fmt.Appendf(nil, sumFormat, Sum(key, value)), value[at:])
}

// HasSum says whether a value is one of WithSum.
func HasSum(value []byte) bool {
	rest := value[bytes.IndexByte(value, '{')+1:]
	return len(rest) >= sumLength && bytes.HasPrefix(rest, []byte(sumName))
}

// JSON checks a stored T. Without a checksum, it must at least be the very encoding of a T.
func JSON[T any](key, value []byte) error {
	if HasSum(value) {
		at := bytes.IndexByte(value, '{') + 1
		if !bytes.Equal(value, WithSum(key, slices.Concat(value[:at], value[at+sumLength:]))) {
			return fmt.Errorf("%w: record %x has a wrong checksum", ErrDamaged, key)
		}
		return nil
	}
	var decoded T
	if err := json.Unmarshal(value, &decoded); err != nil {
		return fmt.Errorf("%w: record %x: %w", ErrDamaged, key, err)
	}
	if again, err := json.Marshal(decoded); err != nil || !bytes.Equal(again, value) {
		return fmt.Errorf("%w: record %x has unknown members, or lacks some", ErrDamaged, key)
	}
	return nil
}

// Buckets checks that a file has no other buckets than these. One whose name is damaged would be made again, empty.
func Buckets(tx *bolt.Tx, known ...[]byte) error {
	return tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
		if !slices.ContainsFunc(known, func(k []byte) bool { return bytes.Equal(k, name) }) {
			return fmt.Errorf("%w: unknown bucket %.40q", ErrDamaged, name)
		}
		return nil
	})
}

// Read turns a panic of a read into ErrDamaged, also a fault in a mapped file.
func Read[T any](read func() (T, error)) (value T, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return read()
}

// Open is Read for opening a store. Every error is then ErrDamaged, unless it is the system's, such as a full disk.
func Open[T any](open func() (T, error)) (T, error) {
	store, err := Read(open)
	var system syscall.Errno
	wrongFiles := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) // than the store lists
	bySystem := errors.As(err, &system) && !wrongFiles
	if err == nil || bySystem || errors.Is(err, ErrDamaged) {
		return store, err
	}
	return store, fmt.Errorf("%w: %w", ErrDamaged, err)
}

// Advice follows an error about a store that a node cannot make again by itself.
const Advice = "check the disk, and see docs/backup.md#a-damaged-verifier"
