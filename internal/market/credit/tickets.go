package credit

import (
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/math"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ticketTime is how much of a leader's time a ticket's misses may take. The last one may overdraw it.
const ticketTime = 100 * time.Millisecond

// Wallet is an account on one chain. Its tips on another may have gone to its own vault.
type Wallet struct {
	Home    sequence.ChainID
	Address common.Address
}

// ticket is what a wallet's last included transaction has bought. Package walletqueue says what it is for.
type ticket struct {
	tip    *big.Int
	left   time.Duration
	paidAt time.Time
}

// Paid gives a wallet a ticket in place of its last.
func (b *Book) Paid(w Wallet, tip *big.Int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tickets.Add(w, &ticket{tip, ticketTime, b.now()})
}

// Ticket returns the highest tip that a wallet's ticket covers, or nil if it has none left.
func (b *Book) Ticket(w Wallet) *big.Int {
	if b == nil {
		return math.MaxBig256
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	t, ok := b.tickets.Peek(w)
	if !ok || t.left <= 0 || b.now().Sub(t.paidAt) > lately {
		return nil
	}
	return t.tip
}

// Missed takes time from a wallet's ticket.
func (b *Book) Missed(w Wallet, took time.Duration) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if t, ok := b.tickets.Peek(w); ok {
		t.left -= took
	}
}
