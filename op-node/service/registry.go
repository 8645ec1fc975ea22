package service

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// newRegistryWatch makes the view of the set's registry. It reads once in each L1 slot.
func (a *agreement) newRegistryWatch() *stake.Watch {
	return stake.NewWatch(stake.WatchConfig{
		Set: a.cfg.Agreement.Operators.ID(), Clock: a.clock, Report: a.reportRegistry,
		Params:   func() protocol.Params { return a.comet.Operators().Params() },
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
	case errors.Is(err, stake.ErrOtherVersion):
		why = "the set has adopted it as another version, and so certifies no pay and no exit. Amend the parameter registry-version to what registry show prints"
	case errors.Is(err, stake.ErrNoContract):
		why = "L1 has no contract at its address. Amend the parameter registry"
	case err != nil:
		why = "the L1 node does not answer eth_call at the finalized block"
	}
	if a.troubles.ReadRegistry(why) && err != nil {
		a.log.Warn("Operator registry cannot be read: this operator votes for none of its entries", "err", err)
	}
}

// adoptionTime is how long an approval waits for L1.
const adoptionTime = 5 * time.Second

// checkRegistry refuses an operator's approval of a registry that the set could not follow. Every honest approval passes
// this at some node, so the quorum's do.
func (a *agreement) checkRegistry(c *operators.SignedChange) error {
	set, next := a.comet.Operators(), c.Change.Amendment.Params
	same := next.Registry == set.Params().Registry && next.RegistryVersion == set.Params().RegistryVersion
	if c.Change.Kind != operators.Amend || same || next.Registry == (common.Address{}) {
		return nil
	}
	signer, _ := c.Signer(set.ID())
	if _, member := set.Operator(signer); !member {
		return nil // the rotation refuses it, at no cost to L1
	}
	ctx, cancel := context.WithTimeout(context.Background(), adoptionTime)
	defer cancel()
	switch err := a.registry.Check(ctx, next); {
	case errors.Is(err, stake.ErrOtherSet), errors.Is(err, stake.ErrOtherVersion), errors.Is(err, stake.ErrNoContract):
		return fmt.Errorf("%w: registry: %w", operators.ErrNotApplicable, err)
	case err != nil:
		a.log.Warn("Proposed registry cannot be read", "registry", next.Registry, "err", err) // it may have L1's URL
		return fmt.Errorf("%w: L1 does not answer as a registry at %s: check the address, and try again", rpc.ErrUnavailable, next.Registry)
	}
	return nil
}

// registryStatus is the result of sharedseq_registry.
func (a *agreement) registryStatus() *client.Registry {
	out := a.comet.Registry()
	out.Final = hexutil.Uint64(a.registry.Count())
	out.Funds = a.funds.Funds(out.Address)
	return out
}
