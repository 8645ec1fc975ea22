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

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// carrierForger puts carriers into blocks past all checks, as a dishonest quorum could.
type carrierForger struct{ next atomic.Pointer[forgery] }

// parts makes the transactions of A and B from the true plan.
type parts func(honest *synccall.Plan, part partOf) [2][]engine.Call

type partOf func(p *synccall.Plan, place int) []engine.Call

// forgery is an execution over A and B, and what each chain gets for it.
type forgery struct {
	subject synccall.Subject
	from    devnet.Account
	parts   parts

	done     chan error
	carriers []devnet.Executed
}

// tamper is a tamperFunc.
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
	d := &synccall.Discovery{Subject: f.subject, From: f.from.Address, Plan: synccall.Plan{Time: slot}}
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		run, err := engine.Probe(ctx, sessions[chain], call)
		return run, errors.Join(err, run.Err)
	}
	for _, id := range []uint64{chainA, chainB} {
		d.Plan.Places = append(d.Plan.Places, synccall.Place{Chain: id, Number: sessions[id].Header().Number})
	}
	if err := d.Run(ctx); err != nil {
		return err
	}
	var failed error
	chosen := f.parts(&d.Plan, func(p *synccall.Plan, place int) []engine.Call {
		calls, err := p.Part(f.subject, place)
		failed = errors.Join(failed, err)
		return calls
	})
	for place, at := range d.Plan.Places {
		for _, call := range chosen[place] {
			hash, err := f.include(ctx, sessions[at.Chain], at.Chain, call)
			failed = errors.Join(failed, err)
			f.carriers = append(f.carriers, devnet.Executed{Chain: at.Chain, BlockNumber: at.Number, Timestamp: slot, TxHash: hash})
		}
	}
	return failed
}

// include signs a call unless it is the user's. It must succeed.
func (f *forgery) include(ctx context.Context, session engine.Session, chain uint64, call engine.Call) (common.Hash, error) {
	if call.Raw == nil {
		account, err := session.Account(ctx, f.from.Address)
		if err != nil {
			return common.Hash{}, err
		}
		call.Raw, _, err = f.from.SignRaw(devnet.Tx{Chain: chain, Nonce: account.Nonce, Gas: call.Gas, To: call.To, Data: call.Data, AccessList: call.AccessList})
		if err != nil {
			return common.Hash{}, err
		}
	}
	res, err := session.Execute(ctx, [][]byte{call.Raw}, false)
	if err != nil {
		return common.Hash{}, err
	}
	if !res[0].Succeeded() {
		return common.Hash{}, fmt.Errorf("a transaction on chain %d failed: %+v", chain, res[0])
	}
	return res[0].Hash, nil
}

// mintingIntent mints on both chains.
func (s *scenario) mintingIntent() synccall.Subject {
	u, token := s.signer(), s.Genesis().TestToken
	in := &intent.Intent{User: u.Address, Payer: u.Address, Chains: []uint64{chainA, chainB}, Gas: 500_000, Deadline: s.slotNow() + longest}
	for _, id := range in.Chains {
		in.Calls = append(in.Calls, devnet.MintToken(id, 0, token, u.Address, common.Big1).Call())
	}
	require.NoError(s.t, in.Sign(u.Key))
	return synccall.Subject{Intent: in}
}

// mintingTransaction is one of A that mints on B.
func (s *scenario) mintingTransaction() synccall.Subject {
	u := s.user(7)
	raw, _, err := u.SignRaw(devnet.There(chainA, devnet.MintToken(chainB, s.nonce(chainA, u.Address), s.Genesis().TestToken, u.Address, common.Big1)))
	require.NoError(s.t, err)
	subject, err := synccall.Signed(chainA, raw)
	require.NoError(s.t, err)
	return subject
}

// forceCarriers forges an execution, and returns when blocks have its transactions.
func (s *scenario) forceCarriers(f *carrierForger, subject synccall.Subject, chosen parts) []devnet.Executed {
	s.t.Helper()
	defer s.pauseBatchers()() // or the blocks might be replaced before they are seen
	next := &forgery{subject: subject, from: s.user(6), parts: chosen, done: make(chan error, 1)}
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
func forcedCarriers(s *scenario) {
	f := new(carrierForger)
	s.tampers(f.tamper)
	all := func(p *synccall.Plan, part partOf) [2][]engine.Call { return [2][]engine.Call{part(p, 0), part(p, 1)} }
	whole := append(s.forceCarriers(f, s.mintingIntent(), all), s.forceCarriers(f, s.mintingTransaction(), all)...)
	replaced := func(name string, subject synccall.Subject, chosen parts) {
		s.t.Run(name, func(t *testing.T) {
			s := s.in(t)
			carriers := s.forceCarriers(f, subject, chosen)
			s.awaitCrossSafe(carriers[0].Timestamp)
			s.settle()
			for _, c := range carriers {
				require.Len(t, s.block(c.Chain, c.BlockNumber).Txs, 1, "the replacement on chain %d has only its deposit", c.Chain)
			}
		})
	}
	replaced("one alone", s.mintingIntent(), func(p *synccall.Plan, part partOf) [2][]engine.Call { return [2][]engine.Call{part(p, 0)} })
	replaced("differing tapes", s.mintingIntent(), func(p *synccall.Plan, part partOf) [2][]engine.Call {
		lie := *p
		lie.Tape = slices.Clone(p.Tape)
		lie.Tape[len(lie.Tape)-1].Result = []byte("B has not returned this")
		return [2][]engine.Call{part(&lie, 0), part(p, 1)}
	})
	replaced("a bracket that stays open", s.mintingTransaction(), func(p *synccall.Plan, part partOf) [2][]engine.Call {
		return [2][]engine.Call{part(p, 0)[:sequence.BracketClose], part(p, 1)}
	})
	for _, c := range whole {
		require.True(s.t, s.included(c.Chain, c.TxHash), "the whole execution has stayed on chain %d", c.Chain)
	}
}
