package stock

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// difference is a block that the client has made in another way than it was run here, with all that is needed to make
// it again.
type difference struct {
	Time        time.Time `json:"time"`
	Client      string    `json:"client"`
	Differences []string  `json:"differences"`
	// FirstTransaction is the index of the first transaction that differs, if that can be told.
	FirstTransaction *int                   `json:"firstTransaction,omitempty"`
	Parent           eth.BlockID            `json:"parent"`
	Attributes       *eth.PayloadAttributes `json:"attributes"` // with all transactions
	Rollup           *rollup.Config         `json:"rollup"`
	Receipts         types.Receipts         `json:"receipts"` // of op-node
	// Payload and ClientReceipts are the client's, if it has made a block. Not every client gives receipts of a block that
	// is not in its chain.
	Payload        *eth.ExecutionPayloadEnvelope `json:"payload"`
	ClientReceipts types.Receipts                `json:"clientReceipts,omitempty"`
}

// differences writes them to a directory, in the background: neither a client nor a disk that hangs holds up a slot.
type differences struct {
	dir  string // empty: they are not written
	log  log.Logger
	ctx  context.Context // ends with the engine
	stop context.CancelFunc
	done sync.WaitGroup

	mu   sync.Mutex
	last uint64 // block number
	path string // of that block's file; empty if it cannot be written
}

func newDifferences(dir string, l log.Logger) *differences {
	d := &differences{dir: dir, log: l}
	d.ctx, d.stop = context.WithCancel(context.Background())
	return d
}

func (d *differences) close() {
	d.mu.Lock()
	d.stop() // keep starts nothing more
	d.mu.Unlock()
	d.done.Wait()
}

// keep has a file written for a block, and returns its path. A chain that cannot go on makes a new block of the same
// number in each slot: the first one is enough.
func (d *differences) keep(number uint64, name string, write func(path string) error) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.dir == "" || d.ctx.Err() != nil {
		return ""
	}
	if d.last != number {
		path := filepath.Join(d.dir, name)
		d.last, d.path = number, path
		d.done.Go(func() {
			if write(path) == nil {
				return
			}
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.path == path {
				d.path = ""
			}
		})
	}
	return d.path
}

// differs returns the error for a block that the client has made in another way, and has both sides written. payload is
// nil if it has made none.
func (e *Engine) differs(found []string, f *miner.Finished, attrs *eth.PayloadAttributes, payload *eth.ExecutionPayloadEnvelope) error {
	e.differed.Store(true)
	number, hash := f.Header.Number.Uint64(), common.Hash{}
	if payload != nil {
		hash = payload.ExecutionPayload.BlockHash
	}
	err := fmt.Errorf("%w: block %d: %s", engine.ErrDiffers, number, strings.Join(found, "; "))
	name := fmt.Sprintf("%s-%d-%x.json", e.Chain(), number, hash[:4])
	path := e.differences.keep(number, name, func(path string) error {
		return e.writeDifference(path, &difference{
			Time: time.Now().UTC(), Differences: found, Parent: eth.BlockID{Hash: f.Header.ParentHash, Number: number - 1},
			Attributes: attrs, Rollup: e.rollup, Receipts: f.Receipts, Payload: payload,
		})
	})
	if path != "" {
		err = fmt.Errorf("%w. Both sides are in %s", err, path)
	}
	return err
}

// askTime bounds what the client is asked for a difference.
const askTime = 30 * time.Second

func (e *Engine) writeDifference(path string, b *difference) error {
	ctx, cancel := context.WithTimeout(e.differences.ctx, askTime)
	defer cancel()
	b.Client = nameOf(ctx, e.Client, e.public)
	if b.Payload != nil {
		b.ClientReceipts = e.receiptsOf(ctx, b.Payload)
		b.FirstTransaction = firstOther(b)
	}
	b.Receipts = slices.Clone(b.Receipts)
	for i, r := range b.Receipts {
		if r.Logs == nil { // readers expect a list
			r := *r
			r.Logs = []*types.Log{}
			b.Receipts[i] = &r
		}
	}
	l := e.differences.log.New("block", b.Parent.Number+1, "client", b.Client, "differences", strings.Join(b.Differences, "; "))
	if i := b.FirstTransaction; i != nil {
		l = l.New("firstTransaction", *i)
	}
	err := e.differences.write(path, b)
	if err != nil {
		l.Error("The client executes a block in another way than op-node, and both sides cannot be written to a file", "file", path, "err", err)
	} else {
		l.Error("The client executes a block in another way than op-node", "file", path)
	}
	return err
}

// receiptsOf returns the client's receipts of a block that it has made, nil if it does not give them. The client has to
// store the block for that; its head stays.
func (e *Engine) receiptsOf(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) types.Receipts {
	hash := payload.ExecutionPayload.BlockHash
	if err := e.Import(ctx, payload); err != nil {
		e.log.Debug("The client does not take its own block", "err", err)
		return nil
	}
	for _, block := range []any{hash, "pending"} { // a client may know a block that is not in its chain only as the pending one
		var r types.Receipts
		err := e.public.CallContext(ctx, &r, "eth_getBlockReceipts", block)
		ofOtherBlock := slices.ContainsFunc(r, func(r *types.Receipt) bool { return r == nil || r.BlockHash != hash })
		if err == nil && len(r) > 0 && !ofOtherBlock {
			return r
		}
	}
	return nil
}

// firstOther is the index of the first transaction that differs, nil if that cannot be told.
func firstOther(b *difference) *int {
	ours, theirs := b.Attributes.Transactions, b.Payload.ExecutionPayload.Transactions
	for i := range max(len(ours), len(theirs)) {
		if i >= len(ours) || i >= len(theirs) || !bytes.Equal(ours[i], theirs[i]) {
			return &i
		}
	}
	for i := range min(len(b.Receipts), len(b.ClientReceipts)) {
		here, err1 := b.Receipts[i].MarshalBinary() // what the receipts root is made of
		there, err2 := b.ClientReceipts[i].MarshalBinary()
		if err1 != nil || err2 != nil || !bytes.Equal(here, there) {
			return &i
		}
	}
	return nil
}

// How much of the directory is kept. A block of many logs takes some ten megabytes.
const (
	maxDifferences     = 20
	maxDifferenceBytes = 256 << 20
)

func (d *differences) write(path string, b *difference) error {
	data, err := json.MarshalIndent(b, "", " ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	if err := d.makeRoom(int64(len(data))); err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, path, data)
}

// makeRoom removes the oldest files if there would be too many with another one.
func (d *differences) makeRoom(size int64) error {
	if size > maxDifferenceBytes {
		return fmt.Errorf("%d bytes, at most %d are kept", size, maxDifferenceBytes)
	}
	names, err := filepath.Glob(filepath.Join(d.dir, "*-*-*.json*")) // and what a crash has left
	if err != nil {
		return err
	}
	type file struct {
		path string
		fs.FileInfo
	}
	var files []file
	for _, name := range names {
		if info, err := os.Stat(name); err == nil { // another chain's engine may have removed it
			files = append(files, file{name, info})
			size += info.Size()
		}
	}
	slices.SortFunc(files, func(a, b file) int { return cmp.Or(a.ModTime().Compare(b.ModTime()), cmp.Compare(a.path, b.path)) })
	for len(files) >= maxDifferences || size > maxDifferenceBytes {
		if err := os.Remove(files[0].path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		size -= files[0].Size()
		files = files[1:]
	}
	return nil
}
