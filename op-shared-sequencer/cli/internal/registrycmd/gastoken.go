package registrycmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var shareChainFlag = &cli.StringFlag{Name: "chain", Usage: "The listed chain whose fees are shared. It must have ether as its gas token.", DefaultText: "any of the registry's"}

// checkGasToken refuses a fee share for a chain with a custom gas token. Its message passer takes no value, so a fee vault that
// withdraws to L1 reverts. Without --chain, every chain that has opted in must be fit.
func (r *run) checkGasToken() error {
	chains, err := r.sharingChains()
	if err != nil {
		return err
	}
	for _, chain := range chains {
		config, err := r.registry.SystemConfig(r.ctx, chain)
		if err != nil {
			return err
		}
		if config == (common.Address{}) {
			return fmt.Errorf("chain %d is not listed, so its gas token is unknown: the registry's owner runs registry list-chain first", chain)
		}
		custom, err := stake.Contract{L1: r.l1, Address: config}.IsCustomGasToken(r.ctx)
		if err != nil {
			return fmt.Errorf("the gas token of chain %d: %w", chain, err)
		}
		if custom {
			return fmt.Errorf("chain %d has a custom gas token, so its fee vaults cannot pay out to L1, where a fee share is: "+
				"pay its operators on the chain, or name another chain with --%s", chain, shareChainFlag.Name)
		}
	}
	return nil
}

func (r *run) sharingChains() ([]uint64, error) {
	if r.c.IsSet(shareChainFlag.Name) {
		chain, err := input.ParseNumber(r.c.String(shareChainFlag.Name))
		if err != nil {
			return nil, program.UsageError("--%s: %w", shareChainFlag.Name, err)
		}
		return []uint64{chain}, nil
	}
	var roster stake.Roster
	if err := roster.Extend(r.ctx, r.registry.Contract); err != nil {
		return nil, err
	}
	maps.DeleteFunc(roster.Chains, func(_ uint64, optedIn bool) bool { return !optedIn })
	return slices.Sorted(maps.Keys(roster.Chains)), nil
}
