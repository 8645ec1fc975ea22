package dryrun

import (
	"cmp"
	"context"
	"math/big"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// setRoom holds an attempt to the minimum tips, and to what an empty block can take.
func setRoom(at *builder.Attempt, quotes map[sequence.ChainID]*quote) {
	for id := range at.Blocks {
		if quotes[id] == nil {
			at.Room = nil
			return
		}
	}
	at.Room = map[sequence.ChainID]*room.Book{}
	for id, q := range quotes {
		book := q.empty
		at.Room[id] = &book
		at.Metered = at.Metered || book.MinTip().Sign() > 0
	}
}

// addSurcharges adds to an intent's cost what its carriers tip in full blocks. They have run with the minimum.
func addSurcharges(res *bundlepool.BundleResult, quotes map[sequence.ChainID]*quote) {
	for _, it := range res.Items {
		if q := quotes[it.Chain]; q != nil {
			res.Estimate.Cost.Add(res.Estimate.Cost, fees.For(it.GasUsed, new(big.Int).Sub(q.suggested, q.empty.MinTip())))
		}
	}
}

// open opens a session. A roomy one has space for the next block's transactions too, which has no parent to be opened on yet.
func (b Block) open(ctx context.Context, roomy bool) (engine.Session, error) {
	if ctx = engine.Passive(ctx); !roomy {
		return b.Chain.Engine.Open(ctx, b.Parent, b.Attributes)
	}
	attrs, gas := *b.Attributes, *b.Attributes.GasLimit*2
	attrs.GasLimit = &gas
	session, err := b.Chain.Engine.Open(ctx, b.Parent, &attrs)
	return unthrottled{session}, err
}

// unthrottled is a session without the operator's own limits.
type unthrottled struct{ engine.Session }

func (s unthrottled) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	res, err := s.Execute(ctx, [][]byte{tx}, false)
	if err != nil || len(res) == 0 {
		return engine.TxResult{}, cmp.Or(err, engine.ErrUnavailable)
	}
	return res[0], nil
}

func (s unthrottled) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return engine.Probe(ctx, s.Session, call)
}

func (s unthrottled) Refund(ctx context.Context, tx []byte, wei uint64, _ bool) (engine.TxResult, error) {
	return s.Session.Refund(ctx, tx, wei, true)
}
