package recorder

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// Ledger reads that of a node that is stopped.
func Ledger(dir string, l log.Logger) (slots []check.Slot, err error) {
	led, err := ledger.Open(dir, l)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, led.Close()) }()
	for r, err := range led.Slots(0) {
		if err != nil {
			return nil, fmt.Errorf("the ledger in %s: %w", dir, err)
		}
		s := check.Slot{Slot: uint64(r.Slot()), Parent: r.Subblocks[0].Parent, Agreement: r.Agreement}
		for _, sub := range r.Subblocks {
			s.Subblocks = append(s.Subblocks, sub.Hash())
			for steps := range sub.Bundles() {
				s.Bundles = append(s.Bundles, steps[0].Bundle)
			}
		}
		for _, seal := range r.Subblocks[len(r.Subblocks)-1].Seals {
			b := check.Seal{Chain: uint64(seal.Chain), Number: seal.Number, Hash: seal.BlockHash}
			if p := r.Payloads[seal.Chain]; p != nil {
				b.Hash = p.ExecutionPayload.BlockHash
			}
			s.Seals = append(s.Seals, b)
		}
		slots = append(slots, s)
	}
	return slots, nil
}
