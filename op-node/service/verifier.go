package service

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-service/sources"
	snconfig "github.com/ethereum-optimism/optimism/op-supernode/config"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/checked"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const verifierPoll = time.Second

// spareReceipts makes the clients of --shared-sequencer.receipts-rpc. They dial at their first call, and are not trusted.
func (s *Service) spareReceipts() (snconfig.SpareReceipts, error) {
	const trusted, cached = false, 1
	spare, l := snconfig.SpareReceipts{}, oplog.FromGeth(s.log)
	for id, url := range s.cfg.ReceiptsRPCs {
		connection, err := client.NewRPC(s.failed, l, url, client.WithLazyDial())
		if err != nil {
			return nil, fmt.Errorf("--%s: chain %s: %w", flags.ReceiptsRPC.Name, id, err)
		}
		context.AfterFunc(s.failed, connection.Close)
		spare[id.ID()], err = sources.NewL2Client(connection, l, nil, sources.L2ClientSimpleConfig(&s.cfg.Nodes[id.ID()].Rollup, trusted, cached, cached))
		if err != nil {
			return nil, fmt.Errorf("--%s: chain %s: %w", flags.ReceiptsRPC.Name, id, err)
		}
	}
	return spare, nil
}

// verifierFaults has a sentence for each part of a verifier that is in trouble.
func (s *Service) verifierFaults() map[string]string {
	s.mu.Lock()
	hosts := s.hosts
	s.mu.Unlock()
	found := map[string]string{}
	for _, h := range hosts {
		for _, f := range h.VerifierFaults() {
			what, text := describeFault(f, eth.ChainIDFromUInt64(h.Members[0]))
			found[what] = text
		}
	}
	return found
}

// describeFault takes the lowest chain of the verifier's dependency set.
func describeFault(f interop.Fault, set eth.ChainID) (what, text string) {
	switch f.Kind {
	case interop.IndexRebuilding:
		return "index " + f.Chain.String(), fmt.Sprintf("the verifier's index of the logs of chain %s was wrong, and is being rebuilt from block %d on. "+
			"No block becomes safe here meanwhile: check the disk", f.Chain, f.Block)
	case interop.IndexRebuilt:
		return "index " + f.Chain.String(), fmt.Sprintf("the verifier's index of the logs of chain %s was wrong, and has been rebuilt from block %d on: check the disk", f.Chain, f.Block)
	case interop.ReceiptsMissing:
		return "receipts " + f.Chain.String(), fmt.Sprintf("no block becomes safe here until the verifier has the receipts of block %d of chain %s. "+
			"If the client has pruned them, restart op-node with --%s %[2]s=<RPC of a node that has them>", f.Block, f.Chain, flags.ReceiptsRPC.Name)
	case interop.DenyListDamaged:
		return "deny list " + f.Chain.String(), fmt.Sprintf("the list of replaced blocks of chain %s is damaged, so the chain is not derived here: %s", f.Chain, checked.Advice)
	case interop.ResultsDamaged:
		return "results " + set.String(), fmt.Sprintf("the verifier's results for the dependency set of chain %s are damaged, so its safe and finalized heads may stand still here: %s", set, checked.Advice)
	default:
		return "rounds " + set.String(), fmt.Sprintf(`the verifier of the dependency set of chain %s keeps failing, so no block becomes safe here: search the log for "activity=interop"`, set)
	}
}

// watchVerifiers reports their faults until ctx ends. The verifiers log the causes themselves.
func (e *env) watchVerifiers(ctx context.Context, faults func() map[string]string) {
	var last map[string]string
	for e.clock.SleepCtx(ctx, verifierPoll) == nil {
		found := faults()
		for what := range last {
			if found[what] == "" {
				e.troubles.Report(trouble.Verifier, what, "")
			}
		}
		for what, text := range found {
			e.troubles.Report(trouble.Verifier, what, text)
		}
		last = found
	}
}
