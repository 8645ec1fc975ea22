package bundlepool

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A page's file has pageMagic, a frame with its pageIndex, and a frame for each archivedRecord. All here is called without
// memory.mu.
var pageMagic = []byte("op-shared-sequencer/bundlepage/1\n")

// archiveSuffix follows the name of the pool's file in that of the directory with its pages.
const archiveSuffix = ".archive"

type pageIndex struct {
	Stubs     []stub
	Confirmed []confirmedRecord
}

// confirmedRecord is span.confirmedIn.
type confirmedRecord struct {
	Chain sequence.ChainID
	Block eth.BlockID
}

// archivedRecord includes the signers, as recovering them would take most of the time to read it.
type archivedRecord struct {
	Record  storedRecord
	Senders []common.Address
	Name    Name
	Aborts  []abortRecord

	SendersDeferred bool `rlp:"optional"`
}

type abortRecord struct {
	Tx     common.Hash
	Reason string
}

func newPage(dir string, number uint64) *page {
	return &page{number: number, path: filepath.Join(dir, strconv.FormatUint(number, 10))}
}

// pageNumbers lists the pages in a directory, ascending.
func pageNumbers(dir string) (numbers []uint64, _ error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, f := range files {
		if n, err := strconv.ParseUint(f.Name(), 10, 64); err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// write fills a new page and makes it durable. confirmed is contents.confirmedIn, as of the records.
func (pg *page) write(records []record, confirmed map[sequence.ChainID]eth.BlockID) error {
	var index pageIndex
	var frames []byte
	for i := range records {
		r := &records[i]
		stored := archivedRecord{Record: r.stored(), Senders: r.entry.Senders, Name: r.entry.name, SendersDeferred: r.entry.sendersDeferred}
		for tx, reason := range r.aborts {
			stored.Aborts = append(stored.Aborts, abortRecord{tx, reason})
		}
		frame, s := frameKey(nil).frame(&stored), r.stub()
		s.Offset, s.Size = uint32(len(frames)), uint32(len(frame))
		index.Stubs = append(index.Stubs, s)
		frames = append(frames, frame...)
	}
	pg.setStubs(index.Stubs)
	pg.addOperatorKeys(records)
	for chain, on := range pg.spans {
		if head, ok := confirmed[chain]; ok && head.Number >= on.last {
			on.confirmedIn = head
			index.Confirmed = append(index.Confirmed, confirmedRecord{chain, head})
		}
	}
	front := slices.Concat(pageMagic, frameKey(nil).frame(&index))
	pg.recordsAt = int64(len(front))
	return durable.Replace(durable.OS{}, pg.path, append(front, frames...))
}

// readIndex fills a new page from its file, without the bundles of chains that have left the set.
func (s *store) readIndex(pg *page) error {
	f, err := s.openPage(pg.path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	header := make([]byte, len(pageMagic)+frameHeaderSize)
	if _, err := f.ReadAt(header, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	pg.recordsAt = int64(len(header)) + int64(binary.BigEndian.Uint32(header[len(pageMagic)+len(frameMark):]))
	if !bytes.HasPrefix(header, pageMagic) || pg.recordsAt > info.Size() {
		return fmt.Errorf("%w: it does not begin with %q and an index", ErrDamaged, pageMagic)
	}
	var index pageIndex
	if err := readFrame(f, int64(len(pageMagic)), int(pg.recordsAt)-len(pageMagic), &index); err != nil {
		return err
	}
	pg.setStubs(slices.DeleteFunc(index.Stubs, s.isOnDepartedChain))
	for _, c := range index.Confirmed {
		if on := pg.spans[c.Chain]; on != nil {
			on.confirmedIn = c.Block
		}
	}
	return nil
}

func readFrame(f io.ReaderAt, offset int64, size int, into any) error {
	data := make([]byte, size)
	n, err := f.ReadAt(data, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	body, _, _, ok := frameKey(nil).cut(data[:n])
	if !ok {
		return fmt.Errorf("%w: the checksum at offset %d is wrong", ErrDamaged, offset)
	}
	return rlp.DecodeBytes(body, into)
}

// failed says what to do about a page that cannot be read.
func (pg *page) failed(err error) error {
	return fmt.Errorf("reading executed bundles from %s (check the disk; move the file away to start without its bundles): %w", pg.path, err)
}

// read returns the records of some of a page's bundles.
func (s *store) read(pg *page, stubs ...stub) ([]*record, error) {
	f, err := s.openPage(pg.path)
	if err != nil {
		return nil, pg.failed(err)
	}
	defer f.Close()
	records := make([]*record, len(stubs))
	for i := range stubs {
		st := &stubs[i]
		var stored archivedRecord
		if err := readFrame(f, pg.recordsAt+int64(st.Offset), int(st.Size), &stored); err != nil {
			return nil, pg.failed(err)
		}
		records[i], err = stored.decode(st)
		if err != nil {
			return nil, pg.failed(fmt.Errorf("%w: bundle %s: %w", ErrDamaged, st.Hash, err))
		}
	}
	return records, nil
}

func (a *archivedRecord) decode(s *stub) (*record, error) {
	e, err := a.entry()
	if err != nil {
		return nil, err
	}
	if e.Hash != s.Hash {
		return nil, fmt.Errorf("the record is that of %s", e.Hash)
	}
	r, err := a.Record.record(e)
	if err != nil {
		return nil, err
	}
	r.state = s.state()
	r.aborts = map[common.Hash]string{}
	for _, abort := range a.Aborts {
		r.aborts[abort.Tx] = abort.Reason
	}
	return r, nil
}

// entry is admission.decode without the checks, which the bundle passed before it was archived.
func (a *archivedRecord) entry() (*Entry, error) {
	b, err := sequence.DecodeBundle(a.Record.Bundle)
	if err != nil {
		return nil, err
	}
	if len(a.Senders) != len(b.Items) {
		return nil, fmt.Errorf("%d senders of %d items", len(a.Senders), len(b.Items))
	}
	e := &Entry{
		Hash: b.Hash(), Bundle: b, Size: len(a.Record.Bundle), Bid: new(big.Int),
		Transactions: make([]*types.Transaction, len(b.Items)), Senders: a.Senders, name: a.Name, sendersDeferred: a.SendersDeferred,
	}
	e.tag = sequence.TagOf(e.Hash)
	if in := b.Intent(); in != nil {
		e.enterIntent(in)
		return e, nil
	}
	for i := range b.Items {
		if b.Items[i].Relay() {
			continue
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(b.Items[i].Transaction); err != nil {
			return nil, err
		}
		e.Transactions[i] = tx
		e.Bid.Add(e.Bid, maxTip(tx))
	}
	return e, nil
}
