package statuspage

import (
	"context"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// IntentFinder is a Source that also knows what intents have done.
//
// Deprecated: the page shows the calls that a Tracer gives it.
type IntentFinder interface {
	Intent(bundle common.Hash) *intent.Intent
	Input(ctx context.Context, tx bundlepool.ItemResult) ([]byte, error)
}
