// Package overview forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/overview.
package overview

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Agreement = overview.Agreement
	Block     = overview.Block
	Bundles   = overview.Bundles
	Chain     = overview.Chain
	Limits    = overview.Limits
	Node      = overview.Node
	Operator  = overview.Operator
	Overview  = overview.Overview
	Problem   = overview.Problem
	RPC       = overview.RPC
	Sequencer = overview.Sequencer
	Style     = overview.Style
	Taker     = overview.Taker
	Turn      = overview.Turn
)

// Forwarded functions and variables.
var (
	Names   = overview.Names
	NewRPC  = overview.NewRPC
	NewTurn = overview.NewTurn
)
