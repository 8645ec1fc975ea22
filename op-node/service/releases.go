package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// releaseInterval is how often an op-geth is asked for its release, and how long it has to answer. It can be replaced while op-node runs.
const releaseInterval = 10 * time.Second

// releaseWatch knows which protocol versions the node's op-geths serve.
type releaseWatch struct {
	mu sync.Mutex
	// known has each one's last answer, and the zero value before the first. It lacks the chains whose sessions run in this process.
	known   map[sequence.ChainID]engine.Release
	clients map[sequence.ChainID]*engine.Client
}

func newReleaseWatch() *releaseWatch {
	return &releaseWatch{known: map[sequence.ChainID]engine.Release{}, clients: map[sequence.ChainID]*engine.Client{}}
}

func (w *releaseWatch) note(chain sequence.ChainID, release engine.Release) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.known[chain] = release
}

// connected takes the engine that dialing has found.
func (w *releaseWatch) connected(ctx context.Context, e engine.Engine) {
	c, patched := e.(*engine.Client)
	if patched {
		w.ask(ctx, c)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if patched {
		w.clients[e.Chain()] = c
	} else {
		delete(w.known, e.Chain())
	}
}

func (w *releaseWatch) ask(ctx context.Context, c *engine.Client) {
	ctx, cancel := context.WithTimeout(ctx, releaseInterval)
	defer cancel()
	if release, err := c.Release(ctx); err == nil { // its chain reports an engine that is away
		w.note(c.Chain(), release)
	}
}

func (w *releaseWatch) run(ctx context.Context, e *env) {
	for e.clock.SleepCtx(ctx, releaseInterval) == nil {
		var asking sync.WaitGroup
		w.mu.Lock()
		for _, c := range w.clients {
			asking.Go(func() { w.ask(ctx, c) })
		}
		w.mu.Unlock()
		asking.Wait()
	}
}

func (w *releaseWatch) list() (out []client.EngineProgram) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, chain := range slices.Sorted(maps.Keys(w.known)) {
		release := w.known[chain]
		out = append(out, client.EngineProgram{ChainID: hexutil.Uint64(chain), Program: release.Program, Newest: hexutil.Uint64(release.Newest)})
	}
	return out
}

// limit lowers an announcement to the version of the oldest op-geth, and names that one. Leaders of every release then wait with
// a higher version. A client that has never answered holds back only versions above the one in force.
func (w *releaseWatch) limit(a protocol.Announcement, inForce uint64) protocol.Announcement {
	node := a.Program
	for _, e := range w.list() {
		if newest := cmp.Or(uint64(e.Newest), inForce); newest < a.Newest {
			a.Newest = newest
			a.Program = fmt.Sprintf("%s with %s on chain %d", node, cmp.Or(e.Program, "a client that has not answered"), e.ChainID)
		}
	}
	return a
}
