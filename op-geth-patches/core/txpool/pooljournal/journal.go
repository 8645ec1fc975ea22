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

// Package pooljournal keeps a pool's transactions across restarts, in a file whose size follows that of the pool.
//
// The file has upstream's format, transactions in RLP one after the other, so either op-geth reads what the other has
// written. That format has no room for conditions, and conditional transactions are left out.
package pooljournal

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
)

const (
	// minGrowth is how many bytes may be appended to a small file before it is rewritten. A larger one may double, so
	// rewriting costs no more than appending did.
	minGrowth = 4 << 20
	// loadBatch is how many transactions the pool gets at once. It applies its limits for a sender after each batch.
	loadBatch = 256
	// op-geth starts before the op-node that checks messages. So what the pool's filter refuses is offered again, this
	// often and this many times.
	retryInterval = 5 * time.Second
	retries       = 120
)

// Pool is what a journal fills at the start, and copies afterwards.
type Pool interface {
	Add(txs []*types.Transaction, sync bool) []error
	ToJournal() map[common.Address]types.Transactions
}

// Config describes a journal.
type Config struct {
	Path string
	// Rewrite is the longest time between two copies of the whole pool, which also have the transactions of peers.
	Rewrite time.Duration
	// Capacity is the pool's, in bytes. It also bounds the transactions that wait to be offered again.
	Capacity uint64
	// Conditional says that the node takes conditional transactions. A file that upstream's code has written to may
	// then have some without their conditions, so only one that this package has closed is loaded.
	Conditional bool
}

// Journal is safe for concurrent use. A nil one keeps nothing. Its failures are only logged: a node works without it.
type Journal struct {
	cfg  Config
	pool Pool

	stop    context.CancelFunc // nil unless it has started
	stopped chan struct{}

	mu       sync.Mutex
	file     *os.File // nil: nothing is appended until the next rewrite
	loaded   bool     // the pool has been offered all of the old file, which may now be replaced
	ours     bool     // only this package has written to the file
	copied   uint64   // bytes of the last rewrite
	appended uint64   // bytes since then
	filtered []*types.Transaction
}

// New makes a journal that does nothing until it is started.
func New(cfg Config, pool Pool) *Journal { return &Journal{cfg: cfg, pool: pool} }

// Start loads the file in the background, so that a large one does not delay the node.
func (j *Journal) Start() {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	old, err := j.open()
	if err != nil {
		log.Error("Cannot open the journal of transactions, so a restart loses those that wait. Check --txpool.journal", "err", err)
		j.file = nil
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	j.stop = stop
	j.stopped = make(chan struct{})
	go j.run(ctx, old)
}

// open returns what the file has so far.
func (j *Journal) open() (old io.Reader, err error) {
	j.file, err = os.OpenFile(j.cfg.Path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	size, err := j.file.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	j.ours = size == 0 || sealed(j.cfg.Path)
	if j.ours || !j.cfg.Conditional {
		return io.NewSectionReader(j.file, 0, size), nil
	}
	log.Warn("Discarding the journal of transactions, which may have conditional ones without their conditions. Senders must send them again",
		"file", j.cfg.Path, "size", common.StorageSize(size))
	j.ours = true
	return io.NewSectionReader(j.file, 0, 0), j.file.Truncate(0)
}

// Stop copies the pool once more. Close the pool first, which ends a wait for its filter, and the chain afterwards.
func (j *Journal) Stop() {
	if j == nil || j.stop == nil {
		return
	}
	j.stop()
	<-j.stopped
	j.mu.Lock()
	defer j.mu.Unlock()
	j.rewrite()
	if j.file == nil {
		return
	}
	err := errors.Join(j.file.Sync(), j.file.Close())
	j.file = nil
	if err == nil && j.ours {
		err = seal(j.cfg.Path)
	}
	if err != nil {
		log.Warn("Cannot close the journal of transactions, so some that wait may be lost", "file", j.cfg.Path, "err", err)
	}
}

// Append records a transaction that the pool has taken, so that it also survives a crash.
func (j *Journal) Append(tx *types.Transaction) {
	if j == nil || !mayReturn(tx) {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		return
	}
	if err := rlp.Encode(j.file, tx); err != nil {
		log.Debug("Cannot append to the journal of transactions", "file", j.cfg.Path, "err", err) // the next rewrite warns
	}
	j.appended += tx.Size()
	if j.appended > max(minGrowth, j.copied) {
		j.rewrite()
	}
}

// mayReturn is false for a transaction that would be another after a restart: a record has only what is signed.
func mayReturn(tx *types.Transaction) bool { return tx.Conditional() == nil && !tx.Rejected() }

func (j *Journal) run(ctx context.Context, old io.Reader) {
	defer close(j.stopped)
	if !j.load(ctx, old) {
		return
	}
	rewrite := time.NewTicker(j.cfg.Rewrite)
	defer rewrite.Stop()
	retry := time.NewTicker(retryInterval)
	defer retry.Stop()
	for left := retries; ; {
		select {
		case <-ctx.Done():
			return
		case <-rewrite.C:
			j.mu.Lock()
			j.rewrite()
			j.mu.Unlock()
		case <-retry.C:
			left--
			j.retry(left > 0)
			if left == 0 {
				retry.Stop()
			}
		}
	}
}

// load offers the old file to the pool, and replaces it by what the pool has kept. It returns false if it was stopped.
func (j *Journal) load(ctx context.Context, old io.Reader) bool {
	records := newRecords(old)
	var filtered []*types.Transaction
	room := j.cfg.Capacity
	for batch := records.next(loadBatch); len(batch) > 0; batch = records.next(loadBatch) {
		if ctx.Err() != nil {
			return false
		}
		for _, tx := range j.offer(batch) {
			if tx.Size() <= room {
				room -= tx.Size()
				filtered = append(filtered, tx)
			}
		}
	}
	if records.skipped > 0 || records.err != nil {
		log.Warn("The journal of transactions is damaged. Senders of the lost ones must send them again",
			"file", j.cfg.Path, "read", records.count, "skipped", common.StorageSize(records.skipped), "err", records.err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.loaded = true
	j.filtered = filtered
	j.rewrite()
	log.Info("Loaded the journal of transactions", "read", records.count, "kept", common.StorageSize(j.copied))
	return true
}

// offer returns the transactions that the pool's filter has refused.
func (j *Journal) offer(txs []*types.Transaction) (filtered []*types.Transaction) {
	for i, err := range j.pool.Add(txs, true) {
		if errors.Is(err, core.ErrTxFilteredOut) {
			filtered = append(filtered, txs[i])
		}
	}
	return filtered
}

// retry runs on the only goroutine that changes j.filtered.
func (j *Journal) retry(again bool) {
	var still []*types.Transaction
	for batch := range slices.Chunk(j.filtered, loadBatch) {
		still = append(still, j.offer(batch)...)
	}
	if !again {
		still = nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.filtered = still
}

// rewrite replaces the file by a copy of the pool. The caller holds the lock.
func (j *Journal) rewrite() {
	if !j.loaded {
		return
	}
	txs := slices.Clone(j.filtered)
	for _, own := range j.pool.ToJournal() {
		txs = append(txs, own...)
	}
	txs = slices.DeleteFunc(txs, func(tx *types.Transaction) bool { return !mayReturn(tx) })
	if j.file != nil {
		j.file.Close() // all that it has is about to be written again
	}
	var err error
	j.file, j.copied, err = replace(j.cfg.Path, txs)
	j.appended = 0
	if err != nil {
		log.Warn("Cannot write the journal of transactions. Until that works, a restart loses those that wait", "file", j.cfg.Path, "err", err)
		return
	}
	j.ours = true
}
