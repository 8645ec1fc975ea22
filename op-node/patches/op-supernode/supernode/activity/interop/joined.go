package interop

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum"

	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// backfillJoined reads the logs of chains that the last result lacks, and says whether all have theirs. Upstream reads old
// logs only without any result. So it stops for good when a chain joins, unless all results are deleted.
func (i *Interop) backfillJoined() (ready bool, _ error) {
	last, ok := i.verifiedDB.LastTimestamp()
	if !ok {
		return true, nil
	}
	result, err := i.verifiedDB.Get(last)
	if err != nil {
		return false, err
	}
	for id, chain := range i.chains {
		if _, verified := result.L2Heads[id]; verified {
			continue
		}
		ready, err := i.bringLogsTo(chain, last)
		if err != nil {
			return false, fmt.Errorf("reading the logs of chain %s, which has joined: %w", id, err)
		}
		if !ready {
			return false, nil
		}
	}
	return true, nil
}

// bringLogsTo makes a chain's logs end at a timestamp, with all messages that have not expired by then. It waits for
// those blocks to be derived.
func (i *Interop) bringLogsTo(chain cc.ChainContainer, ts uint64) (ready bool, _ error) {
	end, err := chain.TimestampToBlockNumber(i.ctx, ts)
	if err != nil {
		return false, err
	}
	logs := i.logsDBs[chain.ID()]
	if latest, ok := logs.LatestSealedBlock(); ok && latest.Number == end {
		return true, nil
	} else if ok && latest.Number > end { // an L1 reorg has taken back all results with the chain
		seal, err := logs.FindSealedBlock(end)
		if err != nil {
			return false, err
		}
		return true, logs.Rewind(seal.ID())
	}
	if _, _, err := chain.OptimisticAt(i.ctx, ts+1); errors.Is(err, ethereum.NotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	start, err := i.oldestKept(chain, ts)
	if err != nil {
		return false, err
	}
	i.log.Info("Reading the logs of a chain that has joined; no block becomes cross-safe meanwhile", "chain", chain.ID(), "from", start, "to", end)
	return true, i.backfillChain(i.ctx, chain.ID(), chain, start, end)
}

// oldestKept returns the block with which a chain's logs begin, if they end at a timestamp.
func (i *Interop) oldestKept(chain cc.ChainContainer, ts uint64) (uint64, error) {
	kept := i.messageExpiryWindow + i.messageExpiryWindow/7 // as prune keeps, for timestamps that are verified again
	from := max(i.activationTimestamp, ts-min(ts, kept))
	if genesis, err := chain.BlockNumberToTimestamp(i.ctx, 0); err == nil { // else the rollup began long before interop
		from = max(from, genesis)
	}
	return chain.TimestampToBlockNumber(i.ctx, from)
}
