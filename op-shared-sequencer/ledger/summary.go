package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
)

// A summary is a file beside a full segment, with what Open needs of it: each frame's body without its subblocks,
// payloads and votes. It is a cache, and so is never synced. One that does not fit its segment is ignored.
//
//	summary: magic [8] ‖ the segment's mark [8] ‖ its size [8] ‖ frame… ‖ crc32c of these [4]
//	frame:   size of the body [4] ‖ size of its front [4] ‖ front
const (
	summaryMagic  = "opsssum\x01"
	summarySuffix = ".summary"
)

// WithSummaries has Open skip the segments that have a summary, so that its time does not grow with the size of blocks.
// Open then does not notice damage to those. The caller runs CheckNext, which does.
func WithSummaries() Option { return func(l *Ledger) { l.useSummaries = true } }

func (s *segment) summaryHeader() []byte {
	h := binary.LittleEndian.AppendUint64([]byte(summaryMagic), s.mark)
	return binary.LittleEndian.AppendUint64(h, uint64(s.size))
}

// frontOf returns the part of a body that the log's state depends on.
func frontOf(body []byte) []byte {
	if len(body) < 5 || body[0] != kindSlot && body[0] != kindMade {
		return body
	}
	return body[:min(len(body), 5+int(binary.LittleEndian.Uint32(body[1:])))]
}

// summarize reads a full segment and verifies its checksums.
func (s *segment) summarize() ([]byte, error) {
	out := s.summaryHeader()
	_, err := s.scan(false, func(_ uint64, _ int64, body []byte) error {
		front := frontOf(body)
		out = binary.LittleEndian.AppendUint32(out, uint32(len(body)))
		out = binary.LittleEndian.AppendUint32(out, uint32(len(front)))
		out = append(out, front...)
		return nil
	})
	return binary.LittleEndian.AppendUint32(out, crc32.Checksum(out, castagnoli)), err
}

// summarizedFrame is a frame as a summary has it.
type summarizedFrame struct {
	frameAt
	front []byte
}

// parseSummary returns the segment's frames, nil unless the data is its whole summary.
func (s *segment) parseSummary(data []byte) (frames []summarizedFrame) {
	header, end := s.summaryHeader(), len(data)-4
	if end < len(header) || !slices.Equal(data[:len(header)], header) {
		return nil
	}
	if crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return nil
	}
	off := int64(segmentHeader)
	for rest := data[len(header):end]; len(rest) >= 8; {
		size, frontSize := int(binary.LittleEndian.Uint32(rest)), int(binary.LittleEndian.Uint32(rest[4:]))
		rest = rest[8:]
		if frontSize > min(size, len(rest)) {
			return nil
		}
		frames = append(frames, summarizedFrame{frameAt{s, off, size}, rest[:frontSize]})
		rest = rest[frontSize:]
		off += frameHeader + int64(size)
	}
	if off != s.size {
		return nil
	}
	return frames
}

// readSummary returns nil if the segment itself has to be read, whatever the reason.
func (l *Ledger) readSummary(seg *segment) []summarizedFrame {
	f, err := l.dir.open(seg.name + summarySuffix)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size > seg.size {
		return nil
	}
	data := make([]byte, size)
	if _, err := f.ReadAt(data, 0); err != nil {
		return nil
	}
	return seg.parseSummary(data)
}

// CheckNext verifies the newest full segment that it has not verified since Open, and gives it a summary. It returns false
// if there is none. Appends do not wait for it. After ErrCorrupt, the next Open fails too.
func (l *Ledger) CheckNext() (found bool, _ error) {
	seg := l.takeUnchecked()
	if seg == nil {
		return false, nil
	}
	err := l.checkSegment(seg)
	l.writing.Lock()
	pruned := !slices.Contains(l.segments, seg)
	l.writing.Unlock()
	if pruned || err != nil {
		_ = l.dir.remove(seg.name + summarySuffix) // there may be none
	}
	if pruned {
		return true, nil
	}
	return true, err
}

func (l *Ledger) takeUnchecked() *segment {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.closed {
		return nil
	}
	for _, seg := range slices.Backward(l.segments[:len(l.segments)-1]) {
		if !seg.checked {
			seg.checked = true
			return seg
		}
	}
	return nil
}

func (l *Ledger) checkSegment(seg *segment) error {
	own, err := openSegment(l.dir, seg.name) // a prune may close the other file meanwhile
	if err != nil {
		return err
	}
	defer own.file.Close()
	summary, err := own.summarize()
	if err != nil || seg.summarized {
		return err
	}
	f, err := l.dir.create(seg.name + summarySuffix)
	if err == nil {
		_, err = f.WriteAt(summary, 0)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("write the summary of segment %s: %w", seg.name, err)
	}
	return nil
}

// removeStraySummaries deletes those whose segments are gone.
func (l *Ledger) removeStraySummaries() error {
	names, err := l.dir.list()
	if err != nil {
		return err
	}
	for _, name := range names {
		stem, ok := strings.CutSuffix(name, summarySuffix)
		if !ok || stem >= l.segments[0].name {
			continue
		}
		if err := l.dir.remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return nil
}
