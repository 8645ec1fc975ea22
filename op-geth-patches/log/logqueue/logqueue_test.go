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
	"bytes"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
)

// slowReader takes some time for each line.
type slowReader struct {
	perLine time.Duration
	bytes.Buffer
}

func (r *slowReader) Write(line []byte) (int, error) {
	time.Sleep(r.perLine)
	return r.Buffer.Write(line)
}

func TestHungReaderCostsTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fit, all = 64, 100
		reader, pipe := io.Pipe()
		dropped, began := 0, time.Now()
		q := &queue{out: pipe, report: func(lines int) { dropped += lines }}
		var want []byte
		for i := range all {
			line := bytes.Repeat([]byte{byte(i)}, room/fit)
			q.Write(line)
			if i == 0 || i >= all-fit { // the first is being written
				want = append(want, line...)
			}
			time.Sleep(time.Second)
		}
		require.Equal(t, all*time.Second+patience, time.Since(began), "only the first line is waited for")

		began = time.Now()
		Flush()
		require.Equal(t, hungAfter, time.Since(began))

		got := make([]byte, len(want))
		_, err := io.ReadFull(reader, got)
		require.NoError(t, err)
		Flush()
		require.True(t, bytes.Equal(want, got))
		require.Equal(t, all-fit-1, dropped)
	})
}

// Nothing runs after a panic or a kill.
func TestLineIsOutWhenWriteReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := &slowReader{perLine: patience / 2}
		q := &queue{out: reader}
		for i := range 3 {
			q.Write([]byte("a"))
			require.Equal(t, i+1, reader.Len())
			time.Sleep(time.Second)
		}
	})
}

func TestSlowReaderGetsTheLastLines(t *testing.T) {
	for name, end := range map[string]func(slog.Handler){
		"an exit":         func(slog.Handler) { Flush() },
		"a critical line": func(h slog.Handler) { log.NewLogger(h).With("a", 1).Write(log.LevelCrit, "critical") },
	} {
		synctest.Test(t, func(t *testing.T) {
			const lines = 1000
			reader, began := &slowReader{perLine: patience / 4}, time.Now()
			handler := FlushOnCrit(log.LogfmtHandler(&queue{out: reader}))
			for range lines {
				log.NewLogger(handler).Info("usual")
			}
			require.LessOrEqual(t, time.Since(began), patience, name)
			end(handler)
			require.Equal(t, lines, bytes.Count(reader.Bytes(), []byte("usual")), name)
		})
	}
}

func TestFileKeepsEveryLine(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer file.Close()
	require.Same(t, file, New(file))
}
