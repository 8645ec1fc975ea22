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

package debug

import (
	"io"

	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"
)

// queued keeps a node from waiting for the reader of its log. A command such as init or dump keeps every line.
func queued(ctx *cli.Context, out io.Writer) io.Writer {
	if isCommand := ctx.Args().Present(); isCommand {
		return out
	}
	return logqueue.New(out)
}

// queuedFile is for --log.file, which may name a pipe.
func queuedFile(ctx *cli.Context, file io.WriteCloser) io.WriteCloser {
	return struct {
		io.Writer
		io.Closer
	}{queued(ctx, file), file}
}
