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
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExitOnFullDisk(t *testing.T) {
	write := func(err error) {
		defer exitOnFullDisk()
		panic(&fs.PathError{Op: "write", Path: "000011.log", Err: err})
	}
	const child = "TEST_FULL_DISK"
	if os.Getenv(child) != "" {
		defer func() { recover() }() // as the RPC server does
		write(syscall.ENOSPC)
	}
	require.Panics(t, func() { write(errors.New("another cause")) })

	cmd := exec.Command(os.Args[0], "-test.run=^TestExitOnFullDisk$")
	cmd.Env = append(os.Environ(), child+"=1")
	require.EqualError(t, cmd.Run(), "exit status 1")
}
