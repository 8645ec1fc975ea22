package builder

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Room reads the room of an open block, which has the task's earlier steps and then some more.
func (b *Builder) Room(ctx context.Context, t *Task, block *Block, more []sequence.Step) (*room.Book, error) {
	market, err := engine.ReadMarket(ctx, block.Session, b.fillOptions(t, block.Chain))
	if err != nil {
		return nil, &ChainError{block.Chain, fmt.Errorf("asking for the block's room: %w", err)}
	}
	terms := room.Terms{Share: b.ordering(t).Share, Stretch: block.Stretch}
	return room.Open(market, terms, kindsOn(block.Chain, slices.Concat(t.Earlier, more))), nil
}

// kindsOn returns the kinds of a chain's transactions in steps. Relays of plain messages head a step.
func kindsOn(chain sequence.ChainID, steps []sequence.Step) (kinds []room.Kind) {
	for _, st := range steps {
		if st.Chain != chain {
			continue
		}
		kind := room.Bundled
		if st.Bundle == (common.Hash{}) {
			kind = room.PlainRelay
		} else if st.Relay {
			kind = room.Relay
		}
		for _, raw := range st.Transactions {
			if kind == room.PlainRelay && !isRelay(raw) {
				kind = room.Plain
			}
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func isRelay(raw []byte) bool {
	tx := new(types.Transaction)
	return tx.UnmarshalBinary(raw) == nil && tx.To() != nil && *tx.To() == predeploys.L2toL2CrossDomainMessengerAddr && sequence.Executes(tx)
}

// readRoom has the books of some chains at hand. Each is read once before the fills and once after them, if anybody needs it.
func (r *run) readRoom(ctx context.Context, chains ...sequence.ChainID) error {
	for _, id := range chains {
		if r.books[id] != nil {
			continue
		}
		book, err := r.Room(ctx, &r.Task, r.blocks[id], r.order.Steps)
		if err != nil {
			return err
		}
		if r.served[id] {
			book.Served()
		}
		r.books[id] = book
	}
	return nil
}

// tipping returns a relayer whose transactions have a tip, if it is one that can.
func tipping(r Relayer, tip *big.Int) Relayer {
	if own, ok := r.(*relay.Relayer); ok {
		return own.Tipping(tip)
	}
	return r
}

// signRelay signs the relay of a message, with the tip that its size calls for.
func signRelay(by Relayer, to *Block, nonce uint64, m relay.Log, tipFor func(*types.Transaction) *big.Int) (raw []byte, tx *types.Transaction, err error) {
	sign := func(by Relayer) error {
		if raw, err = by.Transaction(to.Chain, to.Session.Header(), nonce, m.Chain, m.Slot, m.Log); err != nil {
			return err
		}
		tx = new(types.Transaction)
		return tx.UnmarshalBinary(raw)
	}
	if err := sign(by); err != nil {
		return nil, nil, err
	}
	if tip := tipFor(tx); tip.Cmp(tx.GasTipCap()) > 0 {
		err = sign(tipping(by, tip))
	}
	return raw, tx, err
}
