package ledger

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

var (
	// ErrInUse: another process, or another Ledger of this one, has the directory open.
	ErrInUse = errors.New("the ledger is in use")
	// ErrCorrupt: the log is damaged in a way a crash cannot have caused. It has to be
	// restored or replaced by hand; see CorruptError for the place.
	ErrCorrupt = errors.New("the ledger is corrupt")
	// ErrBadRecord: the record is not well formed, whatever the log holds.
	ErrBadRecord = errors.New("bad ledger record")
	// ErrNotNext: the record does not extend the log.
	ErrNotNext = errors.New("the record does not extend the ledger")
	// ErrTooLarge: the record is larger than the log's limit.
	ErrTooLarge = errors.New("the record is too large for the ledger")
	// ErrBroken: after a failed sync nobody knows what is on the disk. Everything written
	// fails until the log is opened again, which finds out.
	ErrBroken = errors.New("the ledger must be opened again")
	// ErrNotFound: the log does not hold it, or no longer.
	ErrNotFound = errors.New("not in the ledger")
	// ErrClosed: the ledger was closed.
	ErrClosed = errors.New("the ledger is closed")
	// ErrReadOnly: the ledger was opened for reading.
	ErrReadOnly = errors.New("the ledger is open for reading only")
)

// Ledger is an open log. Its methods may be called concurrently. It has no goroutines.
type Ledger struct {
	log         log.Logger
	dir         directory
	unlock      func() error
	rand        io.Reader
	segmentSize int64
	maxRecord   int

	// writing is held over a write, for as long as the disk takes. It is taken first.
	writing  sync.Mutex
	segments []*segment // ascending; the last one is written to
	seq      uint64     // of the next frame
	broken   error      // why nothing can be written

	// files is held over reads from the disk, and exclusively to close a file. It is taken before mu.
	files  sync.RWMutex
	closed bool

	// mu is never held over I/O: what the log holds is known also while the disk does not answer.
	// The state only changes while writing is held too.
	mu    sync.RWMutex
	state *state

	stats    atomic.Pointer[Stats]
	metrics  Metrics
	now      func() time.Time
	readOnly bool

	useSummaries bool
}

// Option changes how a log is kept.
type Option func(*Ledger)

// WithSegmentSize sets the size in bytes from which a new file is begun: what pruning
// frees at a time. 64 MiB unless set.
func WithSegmentSize(bytes int64) Option { return func(l *Ledger) { l.segmentSize = bytes } }

// WithMaxRecord sets the size in bytes above which a record is refused, 128 MiB unless
// set, at most 1 GiB. Larger records that are already in the log stay readable.
func WithMaxRecord(bytes int) Option { return func(l *Ledger) { l.maxRecord = min(bytes, 1<<30) } }

// WithRand sets where segments' marks come from, crypto/rand unless set. It must be
// unpredictable to users where they may send transactions.
func WithRand(r io.Reader) Option { return func(l *Ledger) { l.rand = r } }

func withDirectory(wrap func(directory) directory) Option {
	return func(l *Ledger) { l.dir = wrap(l.dir) }
}

// Close releases the directory. Everything that was appended is on the disk already.
func (l *Ledger) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.files.Lock()
	defer l.files.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	var errs []error
	for _, seg := range l.segments {
		errs = append(errs, seg.file.Close())
	}
	return errors.Join(append(errs, l.unlock())...)
}
