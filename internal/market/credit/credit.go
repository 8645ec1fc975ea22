// Package credit shares the work that nobody pays for: bundles that fail, and simulations.
//
// Failing is free and so are accounts, so neither a limit per account nor a pause for everybody protects those who pay.
// Instead, gas that an account has paid for lately earns it credit, and unpaid work uses that up. Work is ranked by how much
// of its gas the credit leaves uncovered: paying senders come first, and a newcomer's small bundle before a flood of heavy ones.
package credit

import (
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
)

// Use is a kind of unpaid work. Each has its own balances, so that simulating a bundle does not delay its execution.
type Use int

const (
	Attempts Use = iota
	Simulations
	Bytes // of bundles that are taken in
	Sends // their bytes and gas, which go first while a node is overloaded
	uses
)

// earns is the credit for one gas that was paid. Twice covers the margin of a gas limit, and leaves failing little cheaper
// than succeeding. Senders simulate a bundle several times, and most never send it. A send declares more gas than
// it uses, and may be repeated.
var earns = [uses]uint64{Attempts: 2, Simulations: 20, Bytes: 1, Sends: 4}

const (
	maxPaid  = 30_000_000 // gas for which an account can have credit
	lately   = time.Hour  // after its last payment, an account keeps its credit
	accounts = 1 << 16    // that have paid last are remembered
)

// Work is gas or bytes, by the account that answers for it.
type Work map[common.Address]uint64

// Total is the gas of all accounts.
func (w Work) Total() (gas uint64) {
	for _, g := range w {
		gas += g
	}
	return gas
}

// Book has the accounts' credit. It is safe for concurrent use. A nil Book covers all work.
type Book struct {
	now func() time.Time

	mu      sync.Mutex
	of      lru.BasicLRU[common.Address, *account]
	tickets lru.BasicLRU[Wallet, *ticket]
}

type account struct {
	balance [uses]uint64
	paidAt  time.Time
}

// NewBook makes a book without credit.
func NewBook(now func() time.Time) *Book {
	return &Book{now: now, of: lru.NewBasicLRU[common.Address, *account](accounts), tickets: lru.NewBasicLRU[Wallet, *ticket](accounts)}
}

// Earn records bundles that were paid for.
func (b *Book) Earn(paid Work) {
	for address, gas := range paid {
		for use := range uses {
			b.EarnFor(use, address, gas)
		}
	}
}

// EarnFor records gas that was paid for, and that earns only one kind of credit.
func (b *Book) EarnFor(use Use, address common.Address, gas uint64) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.account(address)
	a.paidAt = b.now()
	a.balance[use] = min(a.balance[use]+earns[use]*min(gas, maxPaid), earns[use]*maxPaid)
	b.of.Add(address, a)
}

// Uncovered returns how much of the gas exceeds its accounts' credit.
func (b *Book) Uncovered(use Use, w Work) uint64 { return b.cover(use, w, false) }

// Spend takes work from its accounts' credit, and returns what that has not covered.
func (b *Book) Spend(use Use, w Work) uint64 { return b.cover(use, w, true) }

func (b *Book) cover(use Use, w Work, spend bool) (uncovered uint64) {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for address, gas := range w {
		balance := &b.account(address).balance[use]
		covered := min(gas, *balance)
		uncovered += gas - covered
		if spend {
			*balance -= covered
		}
	}
	return uncovered
}

// account returns an empty one that is not in the book, unless the address has paid lately.
func (b *Book) account(address common.Address) *account {
	if a, ok := b.of.Peek(address); ok && b.now().Sub(a.paidAt) <= lately {
		return a
	}
	return new(account)
}
