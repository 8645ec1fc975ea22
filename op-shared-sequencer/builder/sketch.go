package builder

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sketched is an attempt that follows a gateway's sketch in place of a search.
type sketched struct {
	tx     *types.Transaction
	misled error // why the sketch was of no use, which says nothing about the transaction
}

func (s *search) hasSketch(d *draft) bool {
	canCarry := d.Relayer != nil && d.blocks[s.Home].Synchronous
	untried := s.Measure.Bracketed() && s.Measure.Sketch != nil && !s.history.misled
	return canCarry && untried && len(s.kept) == 0
}

// trySketch is the first attempt at a transaction with a sketch. It has no outcome if a search has to follow. That search then
// begins as if no time had passed.
func (s *search) trySketch(ctx context.Context, a *attempts, account *walletqueue.Sketches) (*execution, *outcome.Outcome, error) {
	if !account.Follows() || !s.hasSketch(a.draft) {
		return nil, nil, nil
	}
	began := a.draft.Clock.Now()
	x, within := s.begin(a)
	x.sketched = &sketched{tx: s.signed()}
	x.ceiling = sketchCeiling
	o, err := x.try(ctx, within)
	took, misled := a.draft.Clock.Since(began), x.sketched.misled
	if misled == nil {
		if err == nil && o.Cause == outcome.Included {
			account.Held(took)
		}
		return x, o, err
	}
	a.draft.Log.Debug("A transaction is searched, as its sketch has failed", "tx", s.signed().Hash(), "err", misled)
	account.Failed(took)
	if errors.Is(misled, errors.ErrUnsupported) {
		account.Unsupported()
	}
	s.history.misled = true
	s.began, s.until = s.began.Add(took), s.until.Add(took)
	return nil, nil, err
}

func sketchCeiling(gas uint64) error {
	if gas > walletqueue.MaxSketchGas {
		return fmt.Errorf("following it could take %d gas, at most %d", gas, walletqueue.MaxSketchGas)
	}
	return nil
}

// followSketch brackets a wallet's transaction as a gateway has found it, with one call to each engine. It knows only success.
// Whatever goes wrong, a search has to say why.
func (x *execution) followSketch(ctx context.Context, index int, it *sequence.BundleItem) error {
	// A false result may lead the transaction to cold state, for which the engine must not put it off.
	err := x.carrySketch(engine.Passive(ctx), index, it)
	if _, ofBlocks := errors.AsType[*ChainError](err); err == nil || ofBlocks {
		return err
	}
	x.sketched.misled = err
	return outcome.New(outcome.Hindered, it.Chain, "%v", err)
}

func (x *execution) carrySketch(ctx context.Context, index int, it *sequence.BundleItem) error {
	tx := x.sketched.tx
	from, err := types.Sender(types.LatestSignerForChainID(it.Chain.ID().ToBig()), tx) // which the pool has recovered
	if err != nil {
		return err
	}
	subject := synccall.Subject{Tx: &engine.Call{From: from, Gas: tx.Gas(), Raw: it.Transaction}}
	d := x.discovery(subject, index, x.Relayer.Address(), uint64(it.Chain))
	if err := d.Follow(ctx, x.measure.Sketch); err != nil {
		return err
	}
	parts := make([]*part, len(d.Plan.Places))
	for place := range parts {
		parts[place], err = x.signPart(ctx, d, place)
		if err != nil {
			return err
		}
	}
	results, err := x.includeParts(ctx, parts)
	if err != nil {
		return err
	}
	if !d.Held(results) {
		return synccall.ErrMisled
	}
	return x.recordParts(index, it, parts)
}

// The accounts whose balances a part reads.
const (
	readRelayer = iota
	readFeeRecipient
)

// part is a chain's transactions of a bracket.
type part struct {
	block *Block
	batch atonce.Batch
	ran   atonce.Outcome[engine.TxResult]
	err   error
}

// gained is what an account that is read has got by one of the transactions.
func (p *part) gained(account, tx int) *big.Int {
	return new(big.Int).Sub(p.ran.Balances[tx+1][account], p.ran.Balances[tx][account])
}

// signPart makes the carriers that a search would make.
func (x *execution) signPart(ctx context.Context, d *synccall.Discovery, place int) (*part, error) {
	chain := sequence.ChainID(d.Plan.Places[place].Chain)
	if x.measure.On(chain).Relays == 0 { // each tip would depend on the transactions before it
		return nil, fmt.Errorf("its measure has no carrier on chain %s", chain)
	}
	calls, err := d.Plan.Part(d.Subject, place)
	if err != nil {
		return nil, err
	}
	gas := d.Work
	for _, call := range calls {
		gas += call.Gas
	}
	if err := sketchCeiling(gas); err != nil {
		return nil, err
	}
	// If the transaction gives the relayer code, that takes the nonce of close.
	relayer, err := x.relayerOn(ctx, chain)
	if err != nil {
		return nil, err
	}
	if relayer.HasCode() {
		return nil, fmt.Errorf("the relayer has code on chain %s", chain)
	}
	p := &part{block: x.Blocks[chain]}
	// A contract can catch a call that the tape lacks, and all carriers then succeed. Only this watch shows that.
	p.batch.Watch = synccall.Want
	p.batch.Read = []common.Address{readRelayer: d.From, readFeeRecipient: p.block.FeeRecipient}
	signer, _ := relays.Tipping(x.Relayer, x.tip(chain, usualRelay)).(carrierSigner) // canCarry has checked that
	for _, call := range calls {
		tx := atonce.Tx{Raw: call.Raw, From: call.From}
		if call.Raw == nil {
			tx.From = x.certainSigner()
			tx.Raw, err = signer.Call(chain, p.block.Session.Header(), relayer.Nonce, call)
			if err != nil {
				return nil, fmt.Errorf("signing a carrier: %w", err)
			}
			relayer.Nonce++
		}
		p.batch.Txs = append(p.batch.Txs, tx)
	}
	return p, nil
}

// certainSigner is the sender of carriers. It is zero for another program's relayer, whose signatures only the engine checks.
func (x *execution) certainSigner() common.Address {
	if own, ok := x.Relayer.(*relay.Relayer); ok {
		return own.Address()
	}
	return common.Address{}
}

// includeParts runs them side by side, and keeps their savepoints. It fails unless all transactions were as expected.
func (x *execution) includeParts(ctx context.Context, parts []*part) (results [][]engine.TxResult, misled error) {
	include := func(p *part) { p.ran, p.err = atonce.IncludeAll(x.forEngine(ctx), p.block.Session, p.batch) }
	var others sync.WaitGroup
	for _, p := range parts[1:] {
		others.Go(func() { include(p) })
	}
	include(parts[0])
	others.Wait()
	for _, p := range parts {
		if errors.Is(p.err, errors.ErrUnsupported) {
			misled = p.err
			continue
		}
		if p.err != nil {
			return nil, &ChainError{p.block.Chain, fmt.Errorf("executing a bracket: %w", p.err)}
		}
		x.points = append(x.points, savepoint{p.block.Chain, engine.Savepoint(p.ran.Before)})
		results = append(results, p.ran.Results)
		if misled == nil && len(p.ran.Results) < len(p.batch.Txs) {
			misled = synccall.ErrMisled
		}
	}
	return results, misled
}

// recordParts prices and records the transactions, and checks their messages, as carry does.
func (x *execution) recordParts(index int, it *sequence.BundleItem, parts []*part) error {
	var logs []executor.Part
	for place, p := range parts {
		chain := p.block.Chain
		for i, r := range p.ran.Results {
			step, role := sequence.Step{Chain: chain, Relay: true, Carrier: true}, fees.Carrier
			if place == 0 && i == sequence.BracketUser {
				step, role = stepOf(it), x.roleOf(index, it, r.Raw)
			}
			tx, err := fees.Ran(chain, role, &r, p.block.Session.Header().BaseFee)
			if err != nil {
				return err
			}
			if x.meters(p.block) {
				tx.Transfer = x.transferOf(&tx, p.gained(readFeeRecipient, i))
			}
			if role == fees.Carrier {
				tx.Repaid = new(big.Int).Add(p.gained(readRelayer, i), tx.Total)
			}
			x.work.Txs = append(x.work.Txs, tx)
			x.used[index] += r.GasUsed
			x.record(index, step, r)
			logs = append(logs, executor.Part{Chain: chain, Tx: executor.NewTx(tx.Signed, r.Logs)})
		}
	}
	return x.checkTogether(logs, true)
}
