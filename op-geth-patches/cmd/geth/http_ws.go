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
	"github.com/ethereum/go-ethereum/internal/flags"
	"github.com/ethereum/go-ethereum/node"
	"github.com/urfave/cli/v2"
)

var httpWSFlag = &cli.BoolFlag{
	Name:     "http.ws",
	Usage:    "Also serve the eth API over WebSocket at the HTTP server's address and port, unless --ws is given",
	Category: flags.APICategory,
}

// shareHTTPPort needs no second address. On a shared port, --ws.addr would silently replace --http.addr.
func shareHTTPPort(ctx *cli.Context, cfg *node.Config) {
	if !ctx.Bool(httpWSFlag.Name) || ctx.IsSet(utils.WSEnabledFlag.Name) || cfg.WSHost != "" {
		return
	}
	cfg.WSHost, cfg.WSPort = cfg.HTTPHost, cfg.HTTPPort
	if !ctx.IsSet(utils.WSApiFlag.Name) {
		cfg.WSModules = []string{"eth"}
	}
}
