package interop

import "github.com/ethereum-optimism/optimism/op-node/node/safedb"

// acrossGaps lets the verifier pass a gap in a SafeDB, so that blocks go on becoming cross-safe. Its results for those
// blocks name too late an L1 block, which super roots do not take over.
var acrossGaps = safedb.AcrossGaps
