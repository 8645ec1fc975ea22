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

// Package logqueue keeps the reader of a service's log from holding the service up. A pipe takes 64 KiB, and then blocks whoever logs.
//
// While the reader keeps up, a line is written before Write returns, so it survives a panic or a kill. Otherwise lines wait in
// memory, and the oldest make way. That is right only for a service: a command writes its output directly.
package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

const (
	// room is days of a healthy node's log.
	room = 8 << 20
	// patience is for how long in each second callers wait for their lines, together.
	patience = 20 * time.Millisecond
)

// queue passes lines on in their order. A line is what one call of Write has.
type queue struct {
	out    io.Writer
	report func(dropped int) // may write to the queue

	mu      sync.Mutex
	lines   []line
	size    int
	dropped int
	written uint64        // counts lines
	idle    chan struct{} // is closed when all lines are written; nil if they are
	behind  bool          // a caller has waited in vain, and lines have waited ever since
	second  time.Time     // when the second began for which waited counts
	waited  time.Duration
}

type line struct {
	text    []byte
	written chan struct{} // nil if nobody waits for it
}

const droppedLines = "The reader of this log has fallen behind, and lines were dropped"

// New returns what a service's logger should write to, given its os.File. Dropped lines are reported through the root logger, so
// that the log keeps its format.
//
// From then on, the process also outlives its reader. Go would end it at its next line.
func New(out io.Writer) io.Writer {
	return before(out, func(dropped int) { log.Warn(droppedLines, "lines", dropped) })
}

// NewPlain is New for what a service prints without a logger.
func NewPlain(out io.Writer) io.Writer {
	return before(out, func(dropped int) { fmt.Fprintf(out, "%s: %d\n", droppedLines, dropped) })
}

func before(out io.Writer, report func(dropped int)) io.Writer {
	if !isService.Swap(true) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // child processes would inherit signal.Ignore
	}
	if !hasReader(out) {
		return out
	}
	return &queue{out: out, report: report}
}

// hasReader is true of a pipe, a socket and a terminal. A file on a disk waits for nobody, and keeps every line.
func hasReader(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err != nil || !info.Mode().IsRegular()
}

// Write never fails, and waits only briefly.
func (q *queue) Write(text []byte) (int, error) {
	began := time.Now()
	written, allowed := q.add(bytes.Clone(text), began)
	if written == nil {
		return len(text), nil
	}
	timeout := time.NewTimer(allowed)
	defer timeout.Stop()
	inVain := false
	select {
	case <-written:
	case <-timeout.C:
		inVain = true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waited += time.Since(began)
	if inVain && q.idle != nil {
		q.behind = true
	}
	return len(text), nil
}

// add queues a line, and says for how long its caller may wait for it. written is nil if it may not.
func (q *queue) add(text []byte, now time.Time) (written chan struct{}, allowed time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now.Sub(q.second) >= time.Second {
		q.second, q.waited = now, 0
	}
	for len(q.lines) > 0 && q.size+len(text) > room {
		q.takeOldest()
		q.dropped++
		q.behind = true
	}
	if !q.behind && q.waited < patience {
		written = make(chan struct{})
	}
	q.lines = append(q.lines, line{text, written})
	q.size += len(text)
	if q.idle == nil {
		q.idle = make(chan struct{})
		busy.Store(q, nil)
		go q.drain()
	}
	return written, patience - q.waited
}

func (q *queue) takeOldest() line {
	oldest := q.lines[0]
	q.lines[0] = line{}
	q.lines = q.lines[1:]
	q.size -= len(oldest.text)
	return oldest
}

func (q *queue) drain() {
	var reported time.Time
	for next, more := q.next(); more; next, more = q.next() {
		_, _ = q.out.Write(next.text) // there is nowhere to report a failure
		if next.written != nil {
			close(next.written)
		}
		// Each report takes the room of further lines, so a reader that stays slow gets few of them.
		if dropped := q.takeDropped(time.Since(reported) >= time.Minute); dropped > 0 {
			reported = time.Now()
			q.report(dropped)
		}
	}
}

// next ends the draining if no line waits.
func (q *queue) next() (_ line, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > 0 {
		return q.takeOldest(), true
	}
	busy.Delete(q)
	close(q.idle)
	q.idle, q.lines, q.behind = nil, nil, false
	return line{}, false
}

// takeDropped follows each written line. It returns how many lines to report, if a report is due or the reader has caught up.
func (q *queue) takeDropped(due bool) (dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.written++
	if due || len(q.lines) == 0 {
		dropped, q.dropped = q.dropped, 0
	}
	return dropped
}
