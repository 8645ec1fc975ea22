package sim

import (
	"context"
	"math/big"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sizes is the part of a plan in which users send more than subblocks hold.
type sizes struct {
	limits   budget.Limits
	perByte  time.Duration                 // that a proposal takes on its way
	deposits map[sequence.ChainID][][]byte // of L1 block depositsAt
	last     []sentTx                      // of each chain's flood
}

const (
	flooder    = firstPlain - 1
	depositsAt = l1Start + 2
)

// drawSizes scales the limits down, so that runs stay short, and draws loads from nothing to several times each limit.
func (s *sim) drawSizes() {
	z := &s.plan.sizes
	z.limits = budget.Limits{Subblock: budget.Size{Bytes: 32 << 10, Items: pick(s, 90*len(s.ids), 1000)}, SlotBytes: pick(s, 32, 96) << 10}
	z.perByte = pick[time.Duration](s, 0, 0, 5, 30) * time.Microsecond
	z.deposits = map[sequence.ChainID][][]byte{}
	s.plan.calm += 15 * time.Second
	at := s.between(3000, 8000)
	for _, id := range s.ids {
		deposits := pick(s, 0, 0, 5, 14, 24)
		if z.perByte > 5*time.Microsecond {
			deposits = min(deposits, 5) // the network has to carry one chain's within a round
		}
		for i := range deposits {
			deposit := &types.DepositTx{SourceHash: common.Hash{byte(i)}, To: &common.Address{1}, Value: new(big.Int), Gas: 100_000, Data: make([]byte, 1000)}
			raw, err := types.NewTx(deposit).MarshalBinary()
			if err != nil {
				panic(err) // made here
			}
			z.deposits[id] = append(z.deposits[id], raw)
		}
		data := enginefake.Log(strings.Repeat("x", pick(s, 0, 400, 400)))
		flood := make([][]byte, pick(s, 1, 30, 120, 200))
		for nonce := range flood {
			flood[nonce] = transaction(flooder, id, uint64(nonce), data)
		}
		z.last = append(z.last, sentTx{id, enginefake.Hash(flood[len(flood)-1])})
		s.schedule(at, nil, func() {
			for _, o := range s.ops {
				for _, raw := range flood {
					o.engines[id].AddToPool(raw)
				}
			}
		})
	}
}

// padding makes some bundles of these seeds nearly as large as a subblock has room for, and some larger.
func (z *sizes) padding(bundle int) []enginefake.Op {
	if z.limits == budget.Protocol {
		return nil
	}
	return []enginefake.Op{enginefake.Log(strings.Repeat("x", z.limits.Subblock.Bytes*(bundle%6)/5))}
}

// checkSizes: the open slot is within the limits, with the subblock that was just decided.
func (s *sim) checkSizes() {
	limits, total := s.plan.sizes.limits, 0
	if limits == budget.Protocol {
		return
	}
	var size budget.Size
	for _, sub := range s.check.open.subs {
		size = budget.Of(sub)
		total += size.Bytes
		if !size.Within(limits.Subblock) || total > limits.SlotBytes && len(sub.Steps) > 0 {
			s.fail("subblock %d of slot %d has %+v, and its slot %d bytes: the limits are %+v", sub.Index, sub.Slot, size, total, limits)
		}
	}
	for what, near := range map[string]bool{
		"bytes": 5*size.Bytes > 4*limits.Subblock.Bytes, "items": 5*size.Items > 4*limits.Subblock.Items, "a slot": 5*total > 4*limits.SlotBytes,
	} {
		if near {
			s.count["near the limit of "+what]++
		}
	}
}

// checkFloods: what did not fit into one subblock is in later ones. A storm can take transactions out of the pools.
func (s *sim) checkFloods(o *operator) {
	if s.plan.faults != (faults{}) {
		return
	}
	for _, tx := range s.plan.sizes.last {
		if _, ok := o.engines[tx.chain].Includes(o.drivers[tx.chain].head.Hash, tx.hash); !ok {
			s.fail("transaction %s, the last of a flood, is in no block", tx)
		}
		s.count["floods included"]++
	}
}

// attributes adds to upstream's attributes the users' deposits, and what another rollup config changes.
type attributes struct {
	derive.AttributesBuilder
	d *driver
}

func (a attributes) PreparePayloadAttributes(ctx context.Context, parent eth.L2BlockRef, origin eth.BlockID) (*eth.PayloadAttributes, error) {
	attrs, err := a.AttributesBuilder.PreparePayloadAttributes(ctx, parent, origin)
	if err != nil {
		return nil, err
	}
	for _, raw := range a.d.o.s.userDeposits(a.d.id, origin, parent.L1Origin != origin) {
		attrs.Transactions = append(attrs.Transactions, raw)
	}
	if a.d.condition() == otherConfig {
		attrs.SuggestedFeeRecipient[0]++
	}
	return attrs, nil
}

// userDeposits are those of a block with an L1 origin. first: no earlier block has that origin.
func (s *sim) userDeposits(id sequence.ChainID, origin eth.BlockID, first bool) [][]byte {
	if !first || origin.Number != depositsAt {
		return nil
	}
	return s.plan.sizes.deposits[id]
}
