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

package miner

import (
	"bytes"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/consensus/ethash"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
)

type shutdownLines struct{ atomic.Int64 }

func (s *shutdownLines) Write(line []byte) (int, error) {
	s.Add(int64(bytes.Count(line, []byte("miner-shutdown"))))
	return len(line), nil
}

func TestClosedMinerDoesNotSpin(t *testing.T) {
	var lines shutdownLines
	defer log.SetDefault(log.Root())
	log.SetDefault(log.NewLogger(log.LogfmtHandler(&lines)))
	miner, backend := newTestWorker(t, params.TestChainConfig, ethash.NewFaker(), rawdb.NewMemoryDatabase(), 0)
	head := backend.chain.CurrentBlock()
	if _, err := miner.BuildPayload(t.Context(), &BuildPayloadArgs{Parent: head.Hash(), Timestamp: head.Time + 600}, false); err != nil {
		t.Fatal(err)
	}
	miner.Close()
	building := func() bool {
		var stacks strings.Builder
		if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(stacks.String(), ".buildPayload.")
	}
	for lines.Load() == 0 || lines.Load() == 1 && building() {
		time.Sleep(time.Millisecond)
	}
	if n := lines.Load(); n != 1 {
		t.Fatalf("the builder has logged its end %d times", n)
	}
}
