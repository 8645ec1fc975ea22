// Package audit forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/audit.
package audit

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Agreement  = audit.Agreement
	Config     = audit.Config
	Deviation  = audit.Deviation
	Deviations = audit.Deviations
	FCFS       = audit.FCFS
	Fill       = audit.Fill
	Found      = audit.Found
	Leader     = audit.Leader
	Pattern    = audit.Pattern
	Priority   = audit.Priority
	Report     = audit.Report
	Rule       = audit.Rule
	Tx         = audit.Tx
	Unproven   = audit.Unproven
	Violation  = audit.Violation
)

// Forwarded constants.
const (
	KindAgreement    = audit.KindAgreement
	KindBlock        = audit.KindBlock
	KindOrder        = audit.KindOrder
	KindParent       = audit.KindParent
	KindPlace        = audit.KindPlace
	KindResult       = audit.KindResult
	KindTransactions = audit.KindTransactions
)

// Forwarded functions and variables.
var (
	Run = audit.Run
)

// Before is how far before the first audited slot the records should begin.
const Before = 64
