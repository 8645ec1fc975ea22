package walletqueue

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// MaxLateSearch is the gas that a search may reach once the queue's time is over.
const MaxLateSearch = 1 << 24

// Tx is a transaction that waits, with what the leader knows of it.
type Tx struct {
	credit.Wallet
	Bundle  common.Hash
	Nonce   uint64
	Gas     uint64
	Tip     *big.Int
	Arrival uint64
	Measure *fees.Measure // nil if no gateway has passed one on

	// NeverAlone says that it has opted out of running alone, or declares messages.
	NeverAlone bool
	// HasMissed says that its measure has proved wrong at this leader.
	HasMissed bool
	// Runnable says that its nonce was next and its sender had the funds, when last seen.
	Runnable bool
	// Paused says that it is offered only right after its predecessor. It still stands before its sender's later ones.
	Paused bool

	rank     *big.Int // its tip, or its ticket's
	noMargin bool     // twice its measure cannot be served now
	light    bool     // what isLight said when it was offered
	passes   bool     // it has got its turn out of the light ones' share, ahead of a better one
}

func (tx *Tx) mayBind() bool { return tx.light && !tx.NeverAlone && !tx.noMargin }

// isLight says that it cannot miss, or that its measure shows a short search. One that was measured as local is not light: the
// state may have changed, and if it bound, its catch would run.
func (tx *Tx) isLight() bool {
	switch {
	case tx.Gas <= params.TxGas:
		return true
	case tx.HasMissed:
		return false
	case !tx.Measure.Bracketed():
		return false
	}
	grown := tx.Measure.Twice()
	return !slices.ContainsFunc(grown.Chains(), func(id sequence.ChainID) bool { return grown.Search+grown.Limits(id) > MaxLateSearch })
}

// The longest pauses, in seconds. With longer ones a transaction could expire while it is able to run.
const (
	maxReadPause = 4
	maxMissPause = 16
)

// Pause keeps a transaction from taking the leader's time in every turn. It doubles with each useless attempt.
type Pause struct {
	since       sequence.Slot // of the first such attempt
	from, until sequence.Slot // the first slot in which it holds, and the first in which it no longer does
}

// AfterRead begins a pause with the next slot: a fill of this one may bring the nonce or the funds.
func (p *Pause) AfterRead(slot sequence.Slot) {
	p.from, p.until = slot+1, slot+min(p.age(slot), maxReadPause)
}

// AfterMiss begins a pause at once.
func (p *Pause) AfterMiss(slot sequence.Slot) {
	p.from, p.until = slot, slot+min(max(p.age(slot), 1), maxMissPause)
}

func (p *Pause) age(slot sequence.Slot) sequence.Slot {
	p.since = min(cmp.Or(p.since, slot), slot) // slots go back after an L1 reorg
	return slot - p.since
}

// Holds says whether the transaction pauses in a slot.
func (p *Pause) Holds(slot sequence.Slot) bool { return p.from <= slot && slot < p.until }
