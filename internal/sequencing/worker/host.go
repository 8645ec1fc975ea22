package worker

import (
	"context"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Host runs the work that waits for one chain's client, and ends work whose time is up. A node uses Go's runtime for both, and
// the simulation its queue of events.
type Host interface {
	// Request runs f, which makes a request to a chain's client, in the background.
	Request(chain sequence.ChainID, f func())
	// Block runs f, which makes or checks a whole block of the chain, in the background.
	Block(chain sequence.ChainID, f func())
	// Within is context.WithTimeout on the host's clock.
	Within(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc)
}

// Runtime is the Host of a node. It is the function that starts a goroutine.
type Runtime func(f func())

// Request implements Host, as do the next ones.
func (start Runtime) Request(_ sequence.ChainID, f func()) { start(f) }

func (start Runtime) Block(_ sequence.ChainID, f func()) { start(f) }

func (Runtime) Within(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}
