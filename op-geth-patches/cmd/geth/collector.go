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
	"github.com/ethereum/go-ethereum/cmd/utils"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/urfave/cli/v2"
)

// maxGarbage is what anybody can add to the process by asking for large answers, beside those answers themselves.
const maxGarbage = 192 << 20

// paceCollector allows a sixth of --cache for garbage, up to maxGarbage.
func paceCollector(ctx *cli.Context) {
	go miner.PaceCollector(min(uint64(max(ctx.Int(utils.CacheFlag.Name), 0))<<20/6, maxGarbage), 100)
}
