package stake

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/lmittmann/w3"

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
