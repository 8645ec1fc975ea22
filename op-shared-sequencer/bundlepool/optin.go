package bundlepool

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SetSyncChains says which chains have opted in to synchronous calls.
func (p *Pool) SetSyncChains(chains []sequence.ChainID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.syncChains = slices.Clone(chains)
}
