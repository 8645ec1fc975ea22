package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// safe waits until derivation from L1 has passed the first bundle's blocks.
func (s *show) safe(ctx context.Context) error {
	ts := s.rep.Bundles[0].Transactions[0].Timestamp
	s.say("waiting until the batchers have brought slot %s to L1", clockOf(ts))
	if err := s.awaitSafe(ctx, ts, false); err != nil {
		return err
	}
	s.rep.Safe = true
	s.say("its blocks are derived from L1, with the same hashes")
	return nil
}

// awaitSafe waits until both rollups are derived from L1 up to a timestamp, or else verified by op-supernode.
// The executed bundles must still be in their blocks then.
func (s *show) awaitSafe(ctx context.Context, ts uint64, verified bool) error {
	what := "derived from L1"
	if verified {
		what = "verified by op-supernode"
	}
	for _, id := range []uint64{chainA, chainB} {
		if err := devnet.WaitFor(ctx, fmt.Sprintf("chain %d to be %s", id, what), func(ctx context.Context) (bool, error) {
			local, cross, err := s.d.Safety(ctx, id, ts)
			return verified && cross || !verified && local, err
		}); err != nil {
			return err
		}
	}
	return s.sameBlocks(ctx)
}

// crossVerified waits until op-supernode has verified the messages of the first bundle.
func (s *show) crossVerified(ctx context.Context) error {
	ts := s.rep.Bundles[0].Transactions[0].Timestamp
	if err := s.awaitSafe(ctx, ts, true); err != nil {
		return err
	}
	if err := devnet.WaitFor(ctx, "the super root", func(ctx context.Context) (bool, error) {
		r, err := s.d.SuperNode().SuperRootAtTimestamp(ctx, ts)
		if err != nil || r.Data == nil {
			return false, err
		}
		s.rep.SuperRoot = common.Hash(r.Data.SuperRoot)
		return true, nil
	}); err != nil {
		return err
	}
	s.rep.CrossVerified = true
	s.say("op-supernode has verified its messages; super root %s", s.rep.SuperRoot)
	return nil
}

// sameBlocks checks that the executed bundles are still in the same canonical blocks.
func (s *show) sameBlocks(ctx context.Context) error {
	for _, b := range s.rep.Bundles {
		for _, tx := range b.Transactions {
			hash, err := s.d.BlockHash(ctx, tx.Chain, tx.BlockNumber)
			if err != nil {
				return err
			}
			if hash != tx.BlockHash {
				return fmt.Errorf("block %d of chain %d was %s and is now %s", tx.BlockNumber, tx.Chain, tx.BlockHash, hash)
			}
		}
	}
	return nil
}

// loaded checks that the load was executed, and that both chains took part in every slot.
func (s *show) loaded(load *devnet.Load, watch *devnet.Watch) error {
	if load == nil {
		return nil
	}
	load.Stop()
	r := &loadReport{PerSecond: s.rate, Sent: map[uint64]uint64{chainA: load.Sent(chainA), chainB: load.Sent(chainB)}}
	s.rep.Load = r
	watch.Stop()
	var last uint64
	var gaps []string
	txs := map[uint64]uint{}
	for len(watch.Slots()) > 0 {
		slot := <-watch.Slots()
		r.Slots++
		for id, b := range slot.Blocks {
			txs[id] += b.Txs
		}
		// The first slot that was seen may have been under way.
		if last != 0 && (len(slot.Blocks) != 2 || slot.Slot != last+s.blockTime) {
			r.Missed++
			gaps = append(gaps, fmt.Sprintf("%d after %d with %d blocks", slot.Slot, last, len(slot.Blocks)))
		}
		last = slot.Slot
	}
	for id, sent := range r.Sent {
		if sent == 0 || txs[id] == 0 {
			return fmt.Errorf("chain %d took %d transfers and executed %d transactions", id, sent, txs[id])
		}
	}
	if r.Missed > 0 {
		return fmt.Errorf("%d of %d slots are not whole: %s", r.Missed, r.Slots, strings.Join(gaps, ", "))
	}
	s.say("meanwhile: %d slots, every one with a block of both rollups; %d and %d transfers", r.Slots, r.Sent[chainA], r.Sent[chainB])
	return nil
}
