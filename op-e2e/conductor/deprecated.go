package conductor

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// Percentile is the nearest-rank percentile.
//
// Deprecated: use report.Percentile.
var Percentile = report.Percentile
