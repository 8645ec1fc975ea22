package raftwallogdb

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/hashicorp/raft"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Block is a block with the hashes of its logs.
type Block struct {
	eth.BlockRef
	Logs     []common.Hash
	Executes map[uint32]*messages.ExecutingMessage // by the index of the log
}

// AppendBlocks stores consecutive blocks as AddLog and SealBlock do, but waits for the disk only once. After an error
// none of them is stored.
func (d *DB) AppendBlocks(blocks []Block) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hasPending {
		return fmt.Errorf("%w: a block is being added log by log", interop.ErrOutOfOrder)
	}
	last, time, linked := d.latest, d.latestTS, d.hasBlocks
	entries := make([]*raft.Log, len(blocks))
	for i := range blocks {
		b := &blocks[i]
		if linked && (b.Number != last.Number+1 || b.ParentHash != last.Hash || b.Time < time) {
			return fmt.Errorf("%w: block %s at %d does not follow %s at %d", interop.ErrConflict, b.ID(), b.Time, last, time)
		}
		entries[i] = &raft.Log{Index: indexFor(b.Number), Data: b.entry()}
		entries[i].Extensions = sumOf(entries[i].Index, entries[i].Data)
		last, time, linked = b.ID(), b.Time, true
	}
	if len(entries) == 0 {
		return nil
	}
	if err := d.w.StoreLogs(entries); err != nil {
		return fmt.Errorf("storing blocks %d to %d: %w", blocks[0].Number, last.Number, err)
	}
	if !d.hasBlocks {
		d.firstBlock = blocks[0].Number
	}
	d.latest, d.latestTS, d.hasBlocks = last, time, true
	return nil
}

func (b *Block) entry() []byte {
	out := make([]byte, blockRecordSize, blockRecordSize+len(b.Logs)*logHashSize+len(b.Executes)*execMsgRecordSize)
	head := blockRecord{Hash: b.Hash, Timestamp: b.Time, LogCount: uint32(len(b.Logs)), ExecMsgCount: uint32(len(b.Executes))}
	if b.Number > 0 {
		head.ParentHash = b.ParentHash
	}
	head.encodeInto(out)
	for _, hash := range b.Logs {
		out = append(out, hash[:]...)
	}
	for _, index := range slices.Sorted(maps.Keys(b.Executes)) {
		var record [execMsgRecordSize]byte
		encodeExecMsgInto(record[:], index, b.Executes[index])
		out = append(out, record[:]...)
	}
	return out
}
