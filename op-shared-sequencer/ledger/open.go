package ledger

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/gofrs/flock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
)

// Open opens or creates the log in a directory, for this Ledger alone. A record that a
// crash tore off is dropped with a warning: its Append never returned.
// Errors: ErrInUse, ErrCorrupt.
func Open(dir string, logger log.Logger, opts ...Option) (*Ledger, error) {
	return OpenContext(context.Background(), dir, logger, opts...)
}

// OpenContext is Open that gives up when the context ends.
func OpenContext(ctx context.Context, dir string, logger log.Logger, opts ...Option) (*Ledger, error) {
	l := newLedger(dir, logger)
	for _, opt := range opts {
		opt(l)
	}
	if l.unlock == nil {
		if err := l.lock(dir); err != nil {
			return nil, fmt.Errorf("ledger %s: %w", dir, err)
		}
	}
	if err := l.load(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("ledger %s: %w", dir, err), l.Close())
	}
	l.updateStats()
	slot, _, _ := l.Last()
	l.log.Info("Opened ledger", "dir", dir, "segments", len(l.segments), "records", len(l.state.entries), "slot", slot)
	return l, nil
}

func newLedger(dir string, logger log.Logger) *Ledger {
	return &Ledger{log: logger, dir: osDir(dir), rand: rand.Reader, segmentSize: 64 << 20, maxRecord: 128 << 20, state: newState(), metrics: NoMetrics{}, now: noTime}
}

// openAttempts is how often a log that is pruned meanwhile is tried to be read.
const openAttempts = 5

// OpenReadOnly opens the log in a directory for reading, as it is at this moment. The process
// whose log it is may go on writing: nothing is locked, and nothing is changed. A record
// that is being written is left out. Errors: ErrNotFound, ErrCorrupt.
func OpenReadOnly(dir string, logger log.Logger, opts ...Option) (*Ledger, error) {
	for attempt := 1; ; attempt++ {
		l := newLedger(dir, logger)
		l.dir, l.readOnly, l.unlock = readOnlyDir{osDir(dir)}, true, func() error { return nil }
		for _, opt := range opts {
			opt(l)
		}
		err := l.load(context.Background())
		if err == nil && len(l.segments) == 0 {
			err = fmt.Errorf("%w: there is no log", ErrNotFound)
		}
		if err == nil {
			l.updateStats()
			return l, nil
		}
		err = errors.Join(fmt.Errorf("ledger %s: %w", dir, err), l.Close())
		if !errors.Is(err, os.ErrNotExist) || attempt == openAttempts {
			return nil, err
		} // else the oldest segment went away after it was listed
	}
}

// lock makes the directory if it is not there, and takes it for this Ledger alone.
func (l *Ledger) lock(dir string) error {
	if err := makeDir(dir); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(dir, "LOCK"))
	locked, err := lock.TryLock()
	if err != nil {
		return fmt.Errorf("lock: %w", err)
	}
	if !locked {
		return fmt.Errorf("%w: stop the other process or give this one another directory", ErrInUse)
	}
	l.unlock = lock.Close
	return nil
}

// makeDir makes the directory, durably.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return osDir(filepath.Dir(dir)).sync()
}

// load reads the segments into l.state.
func (l *Ledger) load(ctx context.Context) error {
	names, err := l.segmentNames()
	if err != nil {
		return err
	}
	step := longtask.Begin(ctx, l.log, "Reading the ledger's segments")
	for i, name := range names {
		if err := step(i, len(names)); err != nil {
			return err
		}
		if err := l.loadSegment(name, i == len(names)-1); err != nil {
			return err
		}
	}
	if l.readOnly {
		return nil
	}
	if len(l.segments) == 0 {
		l.seq = 1
		if _, err := l.addSegment(); err != nil {
			return err
		}
	}
	return l.removeUnused()
}

// segmentNames lists the segments in their order, and removes those that were never finished.
func (l *Ledger) segmentNames() ([]string, error) {
	names, err := l.dir.list()
	if err != nil {
		return nil, err
	}
	var segments []string
	for _, name := range names {
		if isSegment(name) {
			segments = append(segments, name)
		} else if stem, ok := strings.CutSuffix(name, tempSuffix); ok && isSegment(stem) && !l.readOnly {
			if err := l.dir.remove(name); err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(segments) // fixed-width hex
	return segments, nil
}

func (l *Ledger) loadSegment(name string, last bool) error {
	seg, err := openSegment(l.dir, name)
	if err != nil {
		return err
	}
	oldest := len(l.segments) == 0
	l.segments = append(l.segments, seg)
	if !oldest && seg.first != l.seq {
		return seg.corrupt(0, fmt.Sprintf("a segment is missing before it: it begins with frame %d, the one before ends in front of %d", seg.first, l.seq))
	}
	l.seq = seg.first
	if l.useSummaries && !last {
		if frames := l.readSummary(seg); frames != nil {
			seg.summarized = true
			return l.replaySummary(oldest, frames)
		}
	}
	fileSize := seg.size
	var lastFrame int64
	torn, err := seg.scan(last, func(seq uint64, off int64, body []byte) error {
		l.seq, lastFrame = seq+1, off
		return l.replay(oldest, frameAt{seg, off, len(body)}, body)
	})
	if err != nil {
		return err
	}
	if l.readOnly {
		return nil // what is torn may be a write under way
	}
	if torn {
		l.log.Warn("Dropped a record that a crash tore off", "segment", name, "offset", seg.size, "bytes", fileSize-seg.size)
		if err := truncate(seg); err != nil {
			return fmt.Errorf("cut segment %s at offset %d: %w", name, seg.size, err)
		}
	}
	if last {
		if err := l.rewriteFrom(seg, lastFrame); err != nil {
			return fmt.Errorf("sync segment %s: %w", name, err)
		}
	}
	return nil
}

// rewriteFrom makes what was read from the last segment durable, given where its last frame is. The process that wrote it
// may have died between the last frame's write and its sync, or the sync may have
// failed; then the frame is in the page cache but, with its pages clean again, no sync
// takes it to the disk. So it is written once more, unchanged.
func (l *Ledger) rewriteFrom(seg *segment, lastFrame int64) error {
	frame := make([]byte, seg.size-lastFrame)
	if _, err := seg.file.ReadAt(frame, lastFrame); err != nil {
		return err
	}
	if _, err := seg.file.WriteAt(frame, lastFrame); err != nil {
		return err
	}
	return errors.Join(seg.file.Sync(), l.dir.sync())
}

// truncate makes a segment's file as long as its size says.
func truncate(s *segment) error {
	if err := s.file.Truncate(s.size); err != nil {
		return err
	}
	return s.file.Sync()
}

func (l *Ledger) replaySummary(oldestSegment bool, frames []summarizedFrame) error {
	for _, f := range frames {
		if err := l.replay(oldestSegment, f.frameAt, f.front); err != nil {
			return f.seg.corrupt(f.off, err.Error())
		}
		l.seq++
	}
	return nil
}

// replay enters one frame into the state. The front of its body is enough.
func (l *Ledger) replay(oldestSegment bool, at frameAt, body []byte) error {
	if len(body) == 0 {
		return errors.New("an empty frame")
	}
	if (at.off == segmentHeader) != (body[0] == kindState) {
		return errors.New("a segment's first frame, and no other, holds the log's state")
	}
	switch body[0] {
	case kindState:
		if oldestSegment {
			return replayBody(body, "the log's state", l.state.restore)
		}
		if !bytes.Equal(body, encodeBody(kindState, l.state.body())) {
			return errors.New("the state in front of the segment is not that of the segments before it")
		}
	case kindSlot:
		idx, _, err := decodeIndexFront(body, at.size-len(body))
		if err != nil {
			return err
		}
		l.state.addSlot(idx, at)
	case kindMade:
		idx, _, err := decodeMadeFront(body, at.size-len(body))
		if err != nil {
			return err
		}
		l.state.made(idx, at)
	case kindRewind:
		return replayBody(body, "a rewind", l.state.rewind)
	case kindAdvance:
		return replayBody(body, "an advance", l.state.advance)
	case kindPrune:
		return replayBody(body, "a prune", l.state.prune)
	case kindFinal:
		return replayBody(body, "a final block", l.state.finalize)
	default:
		return fmt.Errorf("unknown kind %d of a frame", body[0])
	}
	return nil
}

func replayBody[T any](body []byte, name string, apply func(T)) error {
	var content T
	if err := rlp.DecodeBytes(body[1:], &content); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	apply(content)
	return nil
}
