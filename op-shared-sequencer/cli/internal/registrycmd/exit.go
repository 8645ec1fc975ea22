package registrycmd

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
)

var toFlag = &cli.StringFlag{Name: "to", Usage: "Who gets the bond.", DefaultText: "the holder"}

func leave(r *run) (*plan, error) {
	a, err := r.account()
	if err != nil {
		return nil, err
	}
	return planOf(r.registry.Leave(a.Address)).then("Keep the node running until the set has removed it. Then run `registry withdraw %s`, which starts the unbonding delay.", a.Address), nil
}

// revoke lets an operator leave without its holder.
func revoke(r *run) (*plan, error) {
	holder, err := parseAddress("holder", r.c.Args().First())
	if err != nil {
		return nil, err
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	p := planOf(r.registry.Revoke(holder))
	p.final = fmt.Sprintf("%s can never bond for operator %s again, and the operator leaves if it has", holder, r.from)
	return p, nil
}

func withdraw(r *run) (*plan, error) {
	to, err := r.addressFlag(toFlag, r.from)
	if err != nil {
		return nil, err
	}
	a, err := r.account()
	if err != nil {
		return nil, err
	}
	if a.Status == client.BondReplaced {
		calls, err := r.confirmExit(a)
		if err != nil {
			return nil, err
		}
		return planOf(calls...).then("In %s at the latest, the bond no longer answers for this key.", seconds(r.registry.Terms.UnbondingDelay)), nil
	}
	if a.Status != client.BondLeaving {
		return nil, statusError(a)
	}
	head, err := r.l1.HeaderByNumber(r.ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("eth_getBlockByNumber: %w", err)
	}
	left := int64(a.WithdrawableAt) - int64(head.Time)
	due := stake.Date(time.Unix(int64(a.WithdrawableAt), 0))
	delay := r.registry.Terms.UnbondingDelay
	switch {
	case left <= 0:
		return planOf(r.registry.Withdraw(a, to)), nil
	case left <= int64(delay): // the exit is confirmed, or that would gain nothing
		return nil, fmt.Errorf("the bond is still unbonding: wait until %s", due)
	}
	calls, err := r.confirmExit(a)
	if err != nil {
		return nil, fmt.Errorf("%w. Run this again later; without a certified exit, the bond is free from %s", stake.Explain(err), due)
	}
	return planOf(calls...).then("The bond is unbonding. Run this again in %s to get it.", seconds(delay)), nil
}

func (r *run) confirmExit(a *client.Account) ([]transact.Call, error) {
	certified, err := r.standing()
	if err != nil {
		return nil, err
	}
	calls, err := r.handOvers(certified)
	if err != nil {
		return nil, err
	}
	calls = append(calls, r.registry.ConfirmExit(a.Address, certified))
	return calls, r.try(calls)
}
