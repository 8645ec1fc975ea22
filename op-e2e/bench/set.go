package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// A small machine cannot hold a set under load. So a leader and a voter with equal mempools take each slot one after the other,
// and a set's capacity is modelled as the rate at which those times and a commit fit a slot.

// slotTimes are the parts of a slot that wait for each other, in milliseconds.
type slotTimes struct{ txs, bytes, lead, verify, store float64 }

// commitCost is the p99 of a commit among four operators, in milliseconds.
type commitCost struct{ fixed, perByte float64 }

func (r *Report) commitCost() (commitCost, error) {
	four := slices.DeleteFunc(slices.Clone(r.Operators), func(o Operators) bool { return o.Operators != 4 })
	if len(four) != 2 {
		return commitCost{}, errors.New("it needs the commits that the scenario operators measures")
	}
	perByte := (four[1].P99 - four[0].P99) / float64(four[1].Bytes-four[0].Bytes)
	return commitCost{four[0].P99 - perByte*float64(four[0].Bytes), perByte}, nil
}

// capacity scales a slot's work to the time that there is.
func (t slotTimes) capacity(c commitCost) float64 {
	return t.txs * (report.Milliseconds(blockTime) - c.fixed) / (t.lead + t.verify + t.store + c.perByte*t.bytes)
}

// slotMaker makes the next slot of some transactions.
type slotMaker func(ctx context.Context, txs []*types.Transaction) (slotTimes, error)

func (c *Config) set(ctx context.Context, r *Report) {
	systems := []programs{c.sharedOn(devnet.Process)[0], c.sharedOn(c.unpatched())[0]}
	if c.unpatched() == devnet.Reth { // op-geth hands out a payload before it is complete
		systems = append(systems, c.stockOn(devnet.Reth))
	}
	for _, p := range systems {
		c.onLargeState(ctx, r, p.name()+", model of a set", p.engines, func(ctx context.Context, state largeState) error {
			commit, err := r.commitCost()
			if err != nil {
				return err
			}
			return c.onL1(ctx, p, state.dir, func(d *deployment) error {
				d.system.chains = d.system.chains[:1]
				run := d.withVoter
				if p.sequencer == Stock {
					run, commit = d.withStockBuilder, commitCost{}
				}
				return run(ctx, func(next slotMaker) error { return c.fillSlots(ctx, r, d, state, commit, next) })
			})
		})
	}
}

// fillSlots approaches the capacity in a few slots, and then reports the slowest of the next ones.
func (c *Config) fillSlots(ctx context.Context, r *Report, d *deployment, state largeState, commit commitCost, next slotMaker) error {
	const approach, most = 4, mixedGasLimit / 50_000 // slots; transactions in a block
	senders := newSenders(traders)
	s, n := d.system, 1000
	if err := s.dial(ctx, map[uint64]string{s.chains[0]: d.home.URL(network.Public, s.chains[0])}); err != nil {
		return err
	}
	if err := s.renumber(ctx, senders); err != nil {
		return err
	}
	var worst slotTimes
	for i := range approach + c.pick(2, 10) {
		txs, err := sign(senders, realWorkload(state.market, state.holders, uint64(i)), s.chains[0], n)
		if err != nil {
			return err
		}
		t, err := next(ctx, txs)
		if err != nil {
			return err
		}
		fmt.Fprintf(c.Out, "  %.0f transactions: lead %.0f, verify %.0f, store %.0f ms\n", t.txs, t.lead, t.verify, t.store)
		if i < approach {
			n = min(int(t.capacity(commit)), most)
		} else if i == approach || t.capacity(commit) < worst.capacity(commit) {
			worst = t
		}
	}
	r.add(s.name, figures{
		SetRate: worst.capacity(commit), SetTxs: worst.txs,
		SetLead: worst.lead, SetVerify: worst.verify, SetCommit: commit.fixed + commit.perByte*worst.bytes, SetStore: worst.store,
	})
	return nil
}

// offer gives transactions to a client. On average they would have waited there for half a slot.
func offer(ctx context.Context, url string, txs []*types.Transaction) error {
	err := send(ctx, must.Get(rpc.DialHTTP(url)), txs)
	generator.Sleep(ctx, blockTime/2)
	return err
}

// part is one of a slot. Its time counts if it has a place for it.
type part struct {
	ms  *float64
	run func() error
}

func inOrder(parts ...part) error {
	for _, p := range parts {
		began := time.Now()
		if err := p.run(); err != nil {
			return err
		}
		if p.ms != nil {
			*p.ms = report.Milliseconds(time.Since(began))
		}
	}
	return nil
}
