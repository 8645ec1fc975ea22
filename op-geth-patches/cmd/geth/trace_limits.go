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

package main

import (
	"math"

	"github.com/ethereum/go-ethereum/cmd/utils"
	"github.com/ethereum/go-ethereum/eth/tracers"
	"github.com/ethereum/go-ethereum/internal/flags"
	"github.com/urfave/cli/v2"
)

var (
	traceMemoryFlag = &cli.Int64Flag{
		Name:     "rpc.tracememory",
		Usage:    "Megabytes of memory that one trace of a call, a transaction or a block may take",
		Value:    tracers.Limits.Memory >> 20,
		Category: flags.APICategory,
	}
	jsTracersFlag = &cli.BoolFlag{
		Name:     "rpc.jstracers",
		Usage:    "Run tracers in JavaScript. Their memory has no bound, so let no stranger call the debug API",
		Category: flags.APICategory,
	}
)

func limitTraces(ctx *cli.Context) {
	megabytes := ctx.Int64(traceMemoryFlag.Name)
	if megabytes < 1 || megabytes > math.MaxInt32 {
		utils.Fatalf("--%s is %d: expected from 1 to %d megabytes", traceMemoryFlag.Name, megabytes, math.MaxInt32)
	}
	tracers.Limits.Memory = megabytes << 20
	tracers.Limits.JavaScript = ctx.Bool(jsTracersFlag.Name)
}
