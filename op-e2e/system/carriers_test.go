package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// carrierForger puts carriers into blocks past all checks, as a dishonest quorum could.
type carrierForger struct{ next atomic.Pointer[forgery] }

// forgery is an intent over A and B, and what each chain gets for it.
type forgery struct {
	intent *intent.Intent
	from   devnet.Account
	// plans makes the plans of the carriers from the true one. A chain with nil gets no carrier.
	plans func(honest *synccall.Plan) [2]*synccall.Plan

	done     chan error
	carriers []devnet.Executed
}

// tamper is service.Options.Tamper.
func (f *carrierForger) tamper(ctx context.Context, slot sequence.Slot, blocks []*builder.Block) {
	if len(blocks) < 2 {
		return
	}
	next := f.next.Swap(nil)
	if next == nil {
		return
	}
	sessions := map[uint64]engine.Session{}
	for _, b := range blocks {
		sessions[uint64(b.Chain)] = b.Session
	}
	next.done <- next.force(ctx, uint64(slot), sessions)
}

// force needs blocks without logs.
func (f *forgery) force(ctx context.Context, slot uint64, sessions map[uint64]engine.Session) error {
	d := &synccall.Discovery{Subject: synccall.Subject{Intent: f.intent}, From: f.from.Address, Plan: synccall.Plan{Time: slot}}
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		run, err := engine.Probe(ctx, sessions[chain], call)
		return run, errors.Join(err, run.Err)
	}
	for _, id := range f.intent.Chains {
		d.Plan.Places = append(d.Plan.Places, synccall.Place{Chain: id, Number: sessions[id].Header().Number})
	}
	if err := d.Run(ctx); err != nil {
		return err
	}
	for place, plan := range f.plans(&d.Plan) {
		if plan == nil {
			continue
		}
		at := plan.Places[place]
		call, err := plan.Carrier(f.intent, place)
		if err != nil {
			return err
		}
		account, err := sessions[at.Chain].Account(ctx, f.from.Address)
		if err != nil {
			return err
		}
		tx, err := f.from.Sign(devnet.Tx{Chain: at.Chain, Nonce: account.Nonce, Gas: call.Gas, To: call.To, Data: call.Data, AccessList: call.AccessList})
		if err != nil {
			return err
		}
		raw, err := tx.MarshalBinary()
		if err != nil {
			return err
		}
		res, err := sessions[at.Chain].Execute(ctx, [][]byte{raw}, false)
		if err != nil {
			return err
		}
		if !res[0].Succeeded() {
			return fmt.Errorf("the carrier on chain %d failed: %+v", at.Chain, res[0])
		}
		f.carriers = append(f.carriers, devnet.Executed{Chain: at.Chain, BlockNumber: at.Number, Timestamp: slot, TxHash: tx.Hash()})
	}
	return nil
}

// forceCarriers forges the execution of an intent that mints on both chains, and returns when blocks have its carriers.
func (s *scenario) forceCarriers(f *carrierForger, plans func(*synccall.Plan) [2]*synccall.Plan) []devnet.Executed {
	s.t.Helper()
	u, token := s.fresh(), s.Genesis().TestToken
	in := &intent.Intent{User: u.Address, Payer: u.Address, Chains: []uint64{chainA, chainB}, Gas: 500_000, Deadline: s.slotNow() + maxWait}
	for _, id := range in.Chains {
		in.Calls = append(in.Calls, devnet.MintToken(id, 0, token, u.Address, common.Big1).Call())
	}
	require.NoError(s.t, in.Sign(u.Key))
	next := &forgery{intent: in, from: s.user(6), plans: plans, done: make(chan error, 1)}
	f.next.Store(next)
	select {
	case err := <-next.done:
		require.NoError(s.t, err)
	case <-s.ctx.Done():
		require.NoError(s.t, s.ctx.Err())
	}
	for _, c := range next.carriers {
		s.until(fmt.Sprintf("chain %d to have the carrier", c.Chain), func(context.Context) (bool, error) { return s.included(c.Chain, c.TxHash), nil })
	}
	return next.carriers
}

// forcedCarriers: each of these carriers succeeds on its chain. Upstream's op-supernode, which knows nothing of the
// router, keeps them only if they are all there, with one plan.
func forcedCarriers(s *scenario, f *carrierForger) {
	whole := s.forceCarriers(f, func(p *synccall.Plan) [2]*synccall.Plan { return [2]*synccall.Plan{p, p} })
	replaced := func(name string, plans func(*synccall.Plan) [2]*synccall.Plan) {
		s.t.Run(name, func(t *testing.T) {
			s := s.in(t)
			carriers := s.forceCarriers(f, plans)
			s.awaitCrossSafe(carriers[0].Timestamp)
			s.settle()
			for _, c := range carriers {
				require.Len(t, s.block(c.Chain, c.BlockNumber).Txs, 1, "the replacement on chain %d has only its deposit", c.Chain)
			}
		})
	}
	replaced("one alone", func(p *synccall.Plan) [2]*synccall.Plan { return [2]*synccall.Plan{p, nil} })
	replaced("differing tapes", func(p *synccall.Plan) [2]*synccall.Plan {
		lie := *p
		lie.Tape = slices.Clone(p.Tape)
		lie.Tape[len(lie.Tape)-1].Result = []byte("B has not returned this")
		return [2]*synccall.Plan{&lie, p}
	})
	for _, c := range whole {
		require.True(s.t, s.included(c.Chain, c.TxHash), "the whole execution has stayed on chain %d", c.Chain)
	}
}
