package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// newRegistryWatch makes the view of the set's registry. It reads once in each L1 slot.
func (sh *shared) newRegistryWatch(cfg *config.Config) *stake.Watch {
	return stake.NewWatch(stake.WatchConfig{
		Set: sh.cfg.Agreement.Operators.ID(), Clock: sh.clock, Report: sh.reportRegistry,
		Interval: time.Duration(l1Slot(cfg.Nodes[sh.cfg.Chains[0].ID()])) * time.Second,
	})
}

// fundsSlots is how many L1 slots pass between two reads of bonds and pay, which take two calls for each operator.
const fundsSlots = 5

func (sh *shared) newFundsWatch(cfg *config.Config) *stake.FundsWatch {
	return &stake.FundsWatch{
		Clock: sh.clock, Log: sh.log, Interval: fundsSlots * time.Duration(l1Slot(cfg.Nodes[sh.cfg.Chains[0].ID()])) * time.Second,
		Set: func() (_ common.Address, members []stake.Listed) {
			set := sh.comet.Operators()
			for _, o := range set.Operators() {
				members = append(members, stake.Listed{Address: o.Address, Name: o.Name})
			}
			return set.Params().Registry, members
		},
	}
}

func (sh *shared) watchRegistry(ctx context.Context) {
	l1 := sh.l1.rpc.Client()
	var readers sync.WaitGroup
	readers.Go(func() { sh.funds.Run(ctx, l1) })
	sh.registry.Run(ctx, l1)
	readers.Wait()
}

// reportRegistry keeps the error out of the trouble, which everybody can read: it may have L1's URL.
func (sh *shared) reportRegistry(err error) {
	why := ""
	switch {
	case errors.Is(err, stake.ErrOtherSet):
		why = "it was deployed for another set. Amend the parameter registry"
	case errors.Is(err, stake.ErrNoContract):
		why = "L1 has no contract at its address. Amend the parameter registry"
	case err != nil:
		why = "the L1 node does not answer eth_call at the finalized block"
	}
	if sh.troubles.ReadRegistry(why) && err != nil {
		sh.log.Warn("Operator registry cannot be read: this operator votes for none of its entries", "err", err)
	}
}

// registryStatus is the result of sharedseq_registry.
func (sh *shared) registryStatus() *client.Registry {
	out := sh.comet.Registry()
	out.Final = hexutil.Uint64(sh.registry.Count())
	out.Funds = sh.funds.Funds(out.Address)
	return out
}
