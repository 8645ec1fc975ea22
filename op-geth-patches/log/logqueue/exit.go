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

package logqueue

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/log"
)

const (
	// hungAfter is for how long an ending process waits for a reader that takes no line.
	hungAfter = time.Second
	// flushTime is for how long it waits for one that is only slow.
	flushTime = 10 * time.Second
)

var (
	// isService says that this process has called New or NewPlain.
	isService atomic.Bool
	// busy has the queues with lines that wait, as its keys.
	busy sync.Map
)

// Flush waits until the lines of all queues are written, unless their readers hang. Call it before the process ends.
func Flush() {
	var all sync.WaitGroup
	for q := range busy.Range {
		all.Add(1)
		go func() {
			defer all.Done()
			q.(*queue).flush()
		}()
	}
	all.Wait()
}

func (q *queue) flush() {
	idle, written := q.progress()
	for end := time.Now().Add(flushTime); idle != nil && time.Now().Before(end); {
		select {
		case <-idle:
			return
		case <-time.After(hungAfter):
		}
		before := written
		if idle, written = q.progress(); written == before {
			return
		}
	}
}

func (q *queue) progress() (idle chan struct{}, written uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.idle, q.written
}

// Fail is Flush for a process that will print its error, and exit with code 1. A service also exits if it cannot print, so that
// it is restarted. A command waits for its reader.
func Fail() {
	Flush()
	if isService.Load() {
		time.AfterFunc(hungAfter, func() { os.Exit(1) })
	}
}

// FlushOnCrit has a handler flush after a critical line, with which the logger ends the process.
func FlushOnCrit(h slog.Handler) slog.Handler { return flushing{h} }

type flushing struct{ slog.Handler }

// Unwrap lets op-node's admin_setLogLevel reach the handler that has the level.
func (h flushing) Unwrap() slog.Handler { return h.Handler }

func (h flushing) WithAttrs(attrs []slog.Attr) slog.Handler {
	return flushing{h.Handler.WithAttrs(attrs)}
}

func (h flushing) WithGroup(name string) slog.Handler { return flushing{h.Handler.WithGroup(name)} }

func (h flushing) Handle(ctx context.Context, r slog.Record) error {
	err := h.Handler.Handle(ctx, r)
	if r.Level >= log.LevelCrit {
		Flush()
	}
	return err
}
