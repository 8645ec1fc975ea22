package service

import (
	"errors"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
)

// newRegistryWatch makes the view of the set's registry. It reads once in each L1 slot.
func (a *agreement) newRegistryWatch() *stake.Watch {
	return stake.NewWatch(stake.WatchConfig{
		Set: a.cfg.Agreement.Operators.ID(), Clock: a.clock, Report: a.reportRegistry,
		Interval: time.Duration(l1Slot(a.all.Nodes[a.cfg.Chains[0].ID()])) * time.Second,
	})
}

// fundsSlots is how many L1 slots pass between two reads of bonds and pay, which take two calls for each operator.
const fundsSlots = 5

func (a *agreement) newFundsWatch() *stake.FundsWatch {
	return &stake.FundsWatch{
		Clock: a.clock, Log: a.log, Interval: fundsSlots * time.Duration(l1Slot(a.all.Nodes[a.cfg.Chains[0].ID()])) * time.Second,
		Set: func() (_ common.Address, members []stake.Listed) {
			set := a.comet.Operators()
			for _, o := range set.Operators() {
				members = append(members, stake.Listed{Address: o.Address, Name: o.Name})
			}
			return set.Params().Registry, members
		},
	}
}

// reportRegistry keeps the error out of the trouble, which everybody can read: it may have L1's URL.
func (a *agreement) reportRegistry(err error) {
	why := ""
	switch {
	case errors.Is(err, stake.ErrOtherSet):
		why = "it was deployed for another set. Amend the parameter registry"
	case errors.Is(err, stake.ErrNoContract):
		why = "L1 has no contract at its address. Amend the parameter registry"
	case err != nil:
		why = "the L1 node does not answer eth_call at the finalized block"
	}
	if a.troubles.ReadRegistry(why) && err != nil {
		a.log.Warn("Operator registry cannot be read: this operator votes for none of its entries", "err", err)
	}
}

// registryStatus is the result of sharedseq_registry.
func (a *agreement) registryStatus() *client.Registry {
	out := a.comet.Registry()
	out.Final = hexutil.Uint64(a.registry.Count())
	out.Funds = a.funds.Funds(out.Address)
	return out
}
