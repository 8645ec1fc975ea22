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

package catalyst

import (
	"errors"
	"syscall"

	"github.com/ethereum/go-ethereum/log"
)

// exitOnFullDisk is deferred by methods that write to the database. Pebble panics when the disk is full, and then blocks
// every write for good. The RPC server would recover from that, and leave a client that hangs until somebody restarts it.
func exitOnFullDisk() {
	r := recover()
	if r == nil {
		return
	}
	if err, ok := r.(error); ok && errors.Is(err, syscall.ENOSPC) {
		log.Crit("The disk is full: free space, and start again", "err", err)
	}
	panic(r)
}
