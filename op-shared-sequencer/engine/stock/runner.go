package stock

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// runner reads the state of a block under construction, in few round trips whatever its transactions do.
//
// A transaction whose values are cached just runs. After a few cache misses, the runner interrupts it, finds out what it
// and the transactions after it will read, fetches that in batches, and runs it again. This only fills the cache: results
// are those of the last run, on true values, and so do not depend on what an operator had cached.
type runner struct {
	*reader
	purpose local.Purpose // of the call in progress
	e       *Engine
	users   *users // with whom it shares single reads; nil: it is a block's

	header  *types.Header  // of the block, once a transaction has run
	block   *state.StateDB // that a transaction runs on, or has last
	running bool           // a transaction may be interrupted
	singles int            // misses that are still read one by one
	misses  int            // of runs
	fetched int            // values that were read in batches

	expected  []*types.Transaction
	rehearsed map[*types.Transaction]int // how often; maxRehearsals if there is no need for more
	warmth    warmth                     // nil in a real block, where a wrong guess would cost a slot's time
}

var _ miner.RemoteReader = (*runner)(nil)

// maxSingles is how many misses are read one by one before a batch: for so few, it does not pay.
const maxSingles = 4

// remedy finds values that an interrupted transaction will read.
type remedy int

const (
	// rehearse runs it here, with zero for what is missing. That finds all keys which do not depend on missing values.
	rehearse remedy = iota
	// trace has the client run it, which finds the others too. The client is given those of the block's changes that the
	// rehearsal has met.
	trace
	// traceExactly gives the client all of the block's changes.
	traceExactly
)

// remedies are applied to a transaction in this order, one after each interruption.
var remedies = []remedy{rehearse, trace, rehearse, traceExactly, rehearse}

// stateAt returns the state with a root.
func (e *Engine) stateAt(root common.Hash) (*state.StateDB, error) {
	l := e.states.layer(root)
	if l == nil {
		return nil, fmt.Errorf("no block with the state %s is known", root)
	}
	r := &reader{states: e.states, rpc: e.public, layer: l, turn: make(chan struct{}, 1), ctx: context.Background()}
	return state.NewWithReader(root, e.states.db, &runner{reader: r, e: e})
}

// runnerOf returns the reader of a state that stateAt has made.
func runnerOf(r state.Reader) *runner { return r.(*runner) }

// Expect begins a call that runs transactions.
func (r *runner) Expect(txs []*types.Transaction) {
	r.expected = txs
	r.rehearsed = nil
	r.singles = maxSingles
}

// Run runs a transaction. It fails with engine.ErrCold if the transaction is a choice, and the remedies or the time are
// used up.
func (r *runner) Run(header *types.Header, db *state.StateDB, tx *types.Transaction, apply, undo func()) error {
	if r.header == nil {
		r.header = types.CopyHeader(header)
	}
	r.block = db
	fill := r.purpose == local.FromPool
	if r.purpose != local.Obliged && r.e.cold.waits(tx, fill, header.Number.Uint64()) {
		return engine.ErrCold
	}
	putOff := func() error {
		if !engine.IsPassive(r.ctx) {
			r.e.cold.putOff(tx, fill, header.Number.Uint64())
		}
		return engine.ErrCold
	}
	defer r.ran(tx)
	var met values
	for round := 0; !r.completes(apply); round++ {
		undo()
		exhausted := round == len(remedies) || round > 0 && engine.IsLate(r.ctx)
		if r.purpose != local.Obliged && exhausted {
			return putOff()
		}
		if fill && r.rehearsed == nil {
			r.expected = r.e.unread.list()
		}
		s := r.scout(db)
		switch next := remedies[min(round, len(remedies)-1)]; next {
		case rehearse:
			r.rehearse(s, tx)
			met = s.met
		case trace:
			s.trace(r.ctx, r.header, r.e.mirror.signer, tx, met)
		case traceExactly:
			if all, _, err := changesOf(db.Copy()); err == nil {
				s.trace(r.ctx, r.header, r.e.mirror.signer, tx, all)
			}
		}
		if r.purpose != local.Obliged && s.missing() >= manyValues && engine.IsLate(r.ctx) {
			return putOff()
		}
		r.fetch(s)
		// A transaction that defeats the remedies has to be read one by one. Each round runs it again, so there are few.
		r.singles = maxSingles
		if beyond := round + 1 - len(remedies); r.purpose == local.Obliged && beyond >= 0 {
			r.singles <<= min(2*beyond+2, 20)
		}
	}
	r.singles = min(r.singles, maxSingles)
	return nil
}

// fetch reads what a scout has missed. If that fails, the single reads that follow report the reason.
func (r *runner) fetch(s *scout) {
	ctx, cancel := context.WithTimeout(r.ctx, readTime)
	defer cancel()
	r.fetched += s.missing()
	if err := s.fetch(ctx); err != nil {
		r.e.log.Debug("State cannot be read in a batch", "err", err)
	}
}

// ran notes that a transaction needs no rehearsal any more.
func (r *runner) ran(tx *types.Transaction) {
	if len(r.expected) > 0 && r.expected[0] == tx {
		r.expected = r.expected[1:]
	} else if r.rehearsed != nil {
		r.rehearsed[tx] = maxRehearsals
	}
}

// interruption is the panic that ends a run. A reader has no other way out of the EVM: an error or a wrong value would stay
// in the StateDB for the rest of the block.
type interruption struct{}

// completes runs a transaction, and says whether it was not interrupted.
func (r *runner) completes(apply func()) (completed bool) {
	r.running = true
	defer func() {
		r.running = false
		if p := recover(); p != nil && p != (interruption{}) {
			panic(p)
		}
	}()
	apply()
	return true
}

// miss is called before a value is read on its own.
func (r *runner) miss() {
	if !r.running || r.failed.Load() != nil {
		return
	}
	r.misses++
	if r.singles == 0 {
		panic(interruption{})
	}
	r.singles--
}

// share has a user's value cached, together with those of others. The read that follows finds it, or the failure.
func (r *runner) share(note func(*scout)) {
	if r.users != nil {
		_ = r.call("the state", func(ctx context.Context) error { return r.users.cache(ctx, r.layer, note) })
	}
}

func (r *runner) Account(addr common.Address) (*types.StateAccount, error) {
	a, ok, _, err := find(r.layer, addr, accountsOf)
	switch {
	case err == nil && !ok:
		r.miss()
		r.share(func(s *scout) { s.accounts[addr] = true })
		return r.reader.Account(addr)
	case a == nil:
		return nil, err
	}
	return a.Copy(), nil
}

func (r *runner) Storage(addr common.Address, key common.Hash) (common.Hash, error) {
	at := slot{addr, key}
	v, ok, _, err := find(r.layer, at, slotsOf)
	if err != nil || ok {
		return v, err
	}
	if r.running && isIdleChecksum(r.block, at) {
		return common.Hash{}, nil
	}
	r.miss()
	r.share(func(s *scout) { s.slots[at] = true })
	return r.reader.Storage(addr, key)
}
