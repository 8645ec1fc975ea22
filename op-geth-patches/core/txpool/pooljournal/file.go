// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package pooljournal

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
)

// maxRecord is the largest transaction of a pool, and its header in RLP.
const maxRecord = 128<<10 + 9

// records reads a journal's transactions. The format has no frames, so after damage it goes on at the next byte at
// which a transaction begins.
type records struct {
	input   *bufio.Reader
	count   int
	skipped int   // bytes
	err     error // of the disk; it ends the reading
}

func newRecords(r io.Reader) *records { return &records{input: bufio.NewReaderSize(r, 8*maxRecord)} }

// next returns up to limit transactions, and none at the end.
func (r *records) next(limit int) (txs []*types.Transaction) {
	for len(txs) < limit && r.err == nil {
		ahead, err := r.input.Peek(maxRecord)
		if !errors.Is(err, io.EOF) {
			r.err = err
		}
		if len(ahead) == 0 {
			break
		}
		tx, size := first(ahead)
		if tx == nil {
			r.skipped += size
		} else {
			r.count++
			txs = append(txs, tx)
		}
		r.input.Discard(size)
	}
	return txs
}

// first returns the transaction with which data begins, and its size. Without one, that size is a byte.
func first(data []byte) (*types.Transaction, int) {
	_, _, rest, err := rlp.Split(data)
	if err != nil {
		return nil, 1
	}
	size := len(data) - len(rest)
	tx := new(types.Transaction)
	if rlp.DecodeBytes(data[:size], tx) != nil {
		return nil, 1
	}
	return tx, size
}

// replace puts a file with these transactions at path. It returns that file, open at its end, and their size.
func replace(path string, txs []*types.Transaction) (_ *os.File, size uint64, err error) {
	file, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return nil, 0, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, file.Close(), os.Remove(file.Name()))
		}
	}()
	out := bufio.NewWriterSize(file, maxRecord)
	for _, tx := range txs {
		if err := rlp.Encode(out, tx); err != nil {
			return nil, 0, err
		}
		size += tx.Size()
	}
	if err := out.Flush(); err != nil {
		return nil, 0, err
	}
	// Otherwise the new name can reach the disk before the content does, and a power loss leaves an empty journal.
	if err := file.Sync(); err != nil {
		return nil, 0, err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return nil, 0, err
	}
	syncDir(filepath.Dir(path))
	return file, size, nil
}

// syncDir makes a rename durable, where the file system can. If it cannot, a power loss may bring the old journal back, whole.
func syncDir(path string) {
	if dir, err := os.Open(path); err == nil {
		dir.Sync()
		dir.Close()
	}
}

// sealSuffix names the file beside a journal that has its SHA-256 at the last clean stop.
const sealSuffix = ".sum"

func seal(path string) error {
	sum, err := sumOf(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path+sealSuffix, sum, 0o644)
}

// sealed says whether a journal is known to be as it was at seal.
func sealed(path string) bool {
	want, err := os.ReadFile(path + sealSuffix)
	if err != nil {
		return false
	}
	sum, err := sumOf(path)
	return err == nil && bytes.Equal(sum, want)
}

func sumOf(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hash.Sum(nil), err
}
