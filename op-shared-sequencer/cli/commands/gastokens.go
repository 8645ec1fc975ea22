package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/gastoken"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// warnOfGasTokens warns of a change after which auctions or refunds compare a custom gas token with ether.
func (a *app) warnOfGasTokens(ctx context.Context, operator *rpc.Client, change operators.Change) error {
	if change.Kind != operators.Amend && change.Kind != operators.JoinChain {
		return nil
	}
	status, err := operator.Status(ctx)
	if err != nil {
		return callError(err)
	}
	market, err := marketAfter(ctx, operator, status, change)
	if err != nil {
		return err
	}
	custom := map[uint64]*bool{} // nil: unknown
	if change.Kind == operators.JoinChain {
		custom[uint64(change.Chain)] = nil
	}
	for _, c := range status.Chains {
		custom[uint64(c.ChainID)] = c.CustomGasToken
	}
	if !market.Compares(len(custom)) {
		return nil
	}
	for _, chain := range slices.Sorted(maps.Keys(custom)) {
		switch {
		case custom[chain] == nil:
			fmt.Fprintf(a.Err, "warning: this op-node does not tell whether chain %d has a custom gas token, which auctions and refunds would take for ether: ask the chain's owner\n", chain)
		case *custom[chain]:
			for _, text := range market.Warnings(chain) {
				fmt.Fprintln(a.Err, "warning:", text)
			}
		}
	}
	return nil
}

func marketAfter(ctx context.Context, operator *rpc.Client, status *client.Status, change operators.Change) (market gastoken.Market, _ error) {
	if status.Ordering != nil { // a flag before protocol version 3
		market.BundleOrder = status.Ordering.BundleOrder
	}
	if change.Kind == operators.Amend {
		return market.With(change.Amendment.Params.InForce()), nil
	}
	now, err := operator.Protocol(ctx)
	if client.TooOld(err) || client.ErrorCode(err) == client.CodeUnavailable {
		return market, nil
	}
	if err != nil {
		return market, callError(err)
	}
	return market.With(protocol.SettingsOf(now.Parameters)), nil
}
