package stake

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

var (
	funcOwed = w3.MustNewFunc("owed(address)", "uint256")
	funcPot  = w3.MustNewFunc("pot()", "uint256")
)

// Account returns an operator's bond and pay, without its name.
func (r *Registry) Account(ctx context.Context, operator common.Address) (*client.Account, error) {
	a := &client.Account{Address: operator, Bond: new(hexutil.Big)}
	var status uint8
	var withdrawableAt uint64
	if err := r.read(ctx, funcBondOf, []any{operator}, &a.Holder, &status, new(uint64), a.Bond.ToInt(), &withdrawableAt); err != nil {
		return nil, err
	}
	if int(status) >= len(statuses) {
		return nil, fmt.Errorf("operator %s has status %d in %s: expected an OperatorRegistry", operator, status, r.Address)
	}
	a.Status = statuses[status]
	switch a.Status {
	case client.BondNone:
		a.Holder = operator
	case client.BondLeaving:
		a.WithdrawableAt = hexutil.Uint64(withdrawableAt)
	}
	owed, err := r.Owed(ctx, a.Holder)
	a.Owed = (*hexutil.Big)(owed)
	return a, err
}

// Owed returns what a payee can claim.
func (r *Registry) Owed(ctx context.Context, payee common.Address) (*big.Int, error) {
	owed := new(big.Int)
	return owed, r.Distributor.read(ctx, funcOwed, []any{payee}, owed)
}

// Pot returns what the next distribution divides.
func (r *Registry) Pot(ctx context.Context) (*big.Int, error) {
	pot := new(big.Int)
	return pot, r.Distributor.read(ctx, funcPot, nil, pot)
}

// Funds returns the pot, the accounts of a set's members, and those of others that have a bond, pay or a slashing to show.
func (r *Registry) Funds(ctx context.Context, now time.Time, members, others []Listed) (*client.Funds, error) {
	pot, err := r.Pot(ctx)
	if err != nil {
		return nil, err
	}
	f := &client.Funds{ReadAt: hexutil.Uint64(now.Unix()), Pot: (*hexutil.Big)(pot), Accounts: []client.Account{}}
	seen := map[common.Address]bool{}
	for i, o := range slices.Concat(members, others) {
		if seen[o.Address] {
			continue
		}
		seen[o.Address] = true
		a, err := r.Account(ctx, o.Address)
		if err != nil {
			return nil, err
		}
		a.Name = o.Name
		if i < len(members) || a.Status != client.BondWithdrawn || a.Owed.ToInt().Sign() > 0 {
			f.Accounts = append(f.Accounts, *a)
		}
	}
	return f, nil
}

// maxOthers bounds the accounts that a node reads besides those of its set.
const maxOthers = 64

// FundsWatch keeps a registry's funds in memory, so that callers neither load L1 nor wait for it.
type FundsWatch struct {
	Clock    clock.Clock
	Interval time.Duration // between two reads
	// Set returns the registry that the set follows, zero if none, and the set's operators.
	Set func() (common.Address, []Listed)
	Log log.Logger

	registry *Registry
	roster   Roster
	last     atomic.Pointer[fundsOf]
}

type fundsOf struct {
	registry common.Address
	funds    *client.Funds
}

// Funds returns what was last read from a registry, or nil. The caller must not change it.
func (w *FundsWatch) Funds(registry common.Address) *client.Funds {
	if last := w.last.Load(); last != nil && last.registry == registry {
		return last.funds
	}
	return nil
}

// Run reads until ctx ends. Without a registry it does not ask L1.
func (w *FundsWatch) Run(ctx context.Context, l1 Caller) {
	for {
		reading, cancel := context.WithTimeout(ctx, readTimeout)
		if err := w.read(reading, l1); err != nil {
			w.Log.Debug("Bonds and pay cannot be read", "err", err) // Watch reports the trouble
		}
		cancel()
		if w.Clock.SleepCtx(ctx, w.Interval) != nil {
			return
		}
	}
}

func (w *FundsWatch) read(ctx context.Context, l1 Caller) error {
	address, members := w.Set()
	if address == (common.Address{}) {
		return nil
	}
	if w.registry == nil || w.registry.Address != address {
		registry, err := Open(ctx, l1, address)
		if err != nil {
			return err
		}
		w.registry = registry
		w.roster = Roster{}
	}
	// Final entries never change, so each is read once.
	if err := w.roster.Extend(ctx, w.registry.Finalized()); err != nil && !errors.Is(err, ErrNoContract) {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(w.roster.Operators), func(o Listed) bool {
		return slices.ContainsFunc(members, func(m Listed) bool { return m.Address == o.Address })
	})
	funds, err := w.registry.Funds(ctx, w.Clock.Now(), members, others[max(0, len(others)-maxOthers):])
	if err == nil {
		w.last.Store(&fundsOf{address, funds})
	}
	return err
}
