package stock

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// Seal has the client make the block of the session's transactions, and compares it with what was run here.
func (e *Engine) Seal(ctx context.Context, s *local.Session) (*eth.ExecutionPayloadEnvelope, error) {
	e.mu.Lock()
	opened := e.open[s]
	e.mu.Unlock()
	if opened == nil {
		return nil, miner.ErrSessionClosed
	}
	f, err := s.Miner.Finish(ctx)
	if err != nil {
		return nil, err
	}
	txs := make([]eth.Data, len(f.Txs))
	for i, tx := range f.Txs {
		if txs[i], err = tx.MarshalBinary(); err != nil {
			return nil, err
		}
	}
	attrs := withOnly(opened, txs)
	payload, err := e.build(ctx, f, attrs)
	var found findings
	switch {
	case refuses(err):
		found = findings{"the client makes no block of it: " + err.Error()}
	case err != nil:
		return nil, err
	default:
		found = compare(f, txs, payload.ExecutionPayload)
	}
	if len(found) == 0 {
		return payload, e.keepRun(payload, f)
	}

	difference := e.differs(found, f, attrs, payload)
	e.states.flush()
	differs := engine.Deciding(ctx)
	if differs == nil {
		return nil, difference
	}
	// Clients deal with a transaction that they find invalid in different ways: op-reth skips it, op-geth makes no block.
	// All make the same block of the forced transactions.
	if !has(payload, txs) {
		payload, err = e.build(ctx, f, withOnly(opened, opened.Transactions))
		if err != nil && !refuses(err) {
			return nil, err
		}
		if !has(payload, opened.Transactions) {
			return nil, difference
		}
	}
	differs(difference)
	e.keep(&sealed{payload: payload})
	return payload, nil
}

// withOnly returns the attributes of a block with exactly these transactions.
func withOnly(opened *eth.PayloadAttributes, txs []eth.Data) *eth.PayloadAttributes {
	attrs := *opened
	attrs.NoTxPool = true
	attrs.Transactions = txs
	return &attrs
}

// build has the client make a block. A refusal has to be repeated: a client that has merely lost the build, in a
// restart, answers in the same way.
func (e *Engine) build(ctx context.Context, f *miner.Finished, attrs *eth.PayloadAttributes) (*eth.ExecutionPayloadEnvelope, error) {
	payload, err := e.Build(ctx, f.Header.ParentHash, attrs)
	if refuses(err) {
		return e.Build(ctx, f.Header.ParentHash, attrs)
	}
	return payload, err
}

// refuses says whether the client has failed to build a block. op-geth says so at once. op-reth begins the build, and
// then does not know the payload.
func refuses(err error) bool {
	coded, ok := errors.AsType[rpc.Error](err)
	if !ok {
		return false
	}
	code := eth.ErrorCode(coded.ErrorCode())
	return code == eth.UnknownPayload || code == eth.InvalidPayloadAttributes
}

// keepRun keeps a block with what its session has changed.
func (e *Engine) keepRun(payload *eth.ExecutionPayloadEnvelope, f *miner.Finished) error {
	changed, codes, err := changesOf(f.State)
	if err != nil {
		return err
	}
	for hash, code := range codes {
		e.states.codes.Add(hash, code)
	}
	e.keep(&sealed{payload: payload, on: runnerOf(f.State.Reader()).layer, changed: changed, txs: f.Txs})
	return nil
}

func (e *Engine) keep(b *sealed) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sealed.Add(b.payload.ExecutionPayload.BlockHash, b)
}
