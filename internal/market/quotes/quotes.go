// Package quotes tells nodes that never lead what operators ask of wallets: each chain's going tip, and the level of its budget.
// Only a leader knows the first, and a node that has restarted would miscount the second for as long as demand lasts.
package quotes

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// holds is how long an operator's quotes count. It repeats them every two seconds.
	holds = 10 * time.Second
	// full is the level of a budget of which nothing is spent.
	full = 1_000_000_000
)

// ErrMalformed is the error for a message that no operator sends.
var ErrMalformed = errors.New("malformed quotes")

// quote is an operator's for one chain. spec/consensus.md has its encoding.
type quote struct {
	Chain    sequence.ChainID
	GoingTip *big.Int
	Level    uint64
}

type heard struct {
	at     time.Time
	quotes []quote
}

// Board has this node's quotes, and those that it has heard. It is safe for concurrent use.
type Board struct {
	Chains []sequence.ChainID
	// OwnTip is the going tip of this node's builder.
	OwnTip  func(sequence.ChainID) *big.Int
	Subsidy *subsidy.Budget
	Slot    func() sequence.Slot
	Now     func() time.Time

	mu sync.Mutex
	of map[common.Address]heard
}

// Own returns the message with this operator's quotes.
func (b *Board) Own() []byte {
	purse := b.Subsidy.At(b.Slot())
	var own []quote
	for _, id := range b.Chains {
		own = append(own, quote{id, b.OwnTip(id), uint64(purse.Filled(id) * full)})
	}
	data, _ := rlp.EncodeToBytes(own) // no number is negative
	return data
}

// Take takes an operator's message, and sets this node's budgets to the operators' median. Error: ErrMalformed.
func (b *Board) Take(operator common.Address, data []byte) error {
	var told []quote
	if err := rlp.DecodeBytes(data, &told); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	for _, q := range told {
		if q.Level > full || q.GoingTip.BitLen() > 256 {
			return fmt.Errorf("%w: a number for chain %s is out of range", ErrMalformed, q.Chain)
		}
	}
	slot := b.Slot()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.of == nil {
		b.of = map[common.Address]heard{}
	}
	b.of[operator] = heard{b.Now(), told}
	for _, id := range b.Chains {
		if q, ok := b.median(id, func(x, y quote) int { return cmp.Compare(y.Level, x.Level) }); ok {
			b.Subsidy.SetFilled(slot, id, float64(q.Level)/full)
		}
	}
	return nil
}

// GoingTip returns the operators' median, or this node's own if it hears none, as an operator does. It must not be changed.
func (b *Board) GoingTip(chain sequence.ChainID) *big.Int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if q, ok := b.median(chain, func(x, y quote) int { return x.GoingTip.Cmp(y.GoingTip) }); ok {
		return q.GoingTip
	}
	return b.OwnTip(chain)
}

// median takes the cheaper of two in the middle, so that only a majority can have users refused.
func (b *Board) median(chain sequence.ChainID, cheaperFirst func(x, y quote) int) (quote, bool) {
	maps.DeleteFunc(b.of, func(_ common.Address, h heard) bool { return b.Now().Sub(h.at) > holds })
	var all []quote
	for _, h := range b.of {
		if i := slices.IndexFunc(h.quotes, func(q quote) bool { return q.Chain == chain }); i >= 0 {
			all = append(all, h.quotes[i])
		}
	}
	if len(all) == 0 {
		return quote{}, false
	}
	slices.SortFunc(all, cheaperFirst)
	return all[(len(all)-1)/2], true
}
