package bundlepool

import (
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pool holds bundles. Its methods may be called concurrently.
type Pool struct {
	memory
	admission *admission
	store     *store

	promised promisedMeasures // only the deprecated Measured fills it
}

// New makes an empty pool at slot 0: Advance before the first Add.
func New(cfg Config, logger log.Logger) *Pool {
	p := &Pool{
		memory: memory{
			cfg: cfg.withDefaults(), log: logger,
			contents: newContents(), heads: map[sequence.ChainID]uint64{}, changed: make(chan struct{}),
		},
		promised: newPromisedMeasures(),
	}
	p.tally.Set = cfg.Set
	p.admission = newAdmission(&p.cfg)
	p.store = newStore(&p.memory, p.admission, logger)
	return p
}
