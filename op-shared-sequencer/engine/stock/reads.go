package stock

import (
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// reads collects calls for the state after a block, and makes them in one round trip. An answer may add calls, which
// take the next.
type reads struct {
	at      rpc.BlockNumberOrHash
	calls   []rpc.BatchElem
	answers []func(calls []rpc.BatchElem) error
}

func readsAt(block common.Hash) *reads {
	return &reads{at: rpc.BlockNumberOrHashWithHash(block, false)}
}

// need adds calls that have to succeed, and what is done then.
func (r *reads) need(then func() error, calls ...rpc.BatchElem) {
	from := len(r.calls)
	r.calls = append(r.calls, calls...)
	r.answers = append(r.answers, func(all []rpc.BatchElem) error {
		if err := firstError(all[from : from+len(calls)]); err != nil {
			return err
		}
		return then()
	})
}

// try adds a call that not every client serves.
func (r *reads) try(call rpc.BatchElem, then func() error, otherwise func()) {
	i := len(r.calls)
	r.calls = append(r.calls, call)
	r.answers = append(r.answers, func(all []rpc.BatchElem) error {
		if all[i].Error == nil {
			return then()
		}
		otherwise()
		return nil
	})
}

func (r *reads) read(ctx context.Context, c jsonrpc.Client) error {
	for len(r.calls) > 0 {
		round := *r
		*r = reads{at: r.at}
		for part := range slices.Chunk(round.calls, maxBatch) {
			if err := c.BatchCallContext(ctx, part); err != nil {
				return err
			}
		}
		for _, answer := range round.answers {
			if err := answer(round.calls); err != nil {
				return err
			}
		}
	}
	return nil
}

// maxValues is how many slots clients give in one call of eth_getStorageValues.
const maxValues = 1024

// slots passes the value of each slot to take.
func (r *reads) slots(slots []slot, take func(slot, common.Hash)) {
	for part := range slices.Chunk(slots, maxValues) {
		keys := map[common.Address][]common.Hash{}
		for _, at := range part {
			keys[at.account] = append(keys[at.account], at.key)
		}
		var got map[common.Address][]common.Hash
		r.try(rpc.BatchElem{Method: "eth_getStorageValues", Args: []any{keys, r.at}, Result: &got}, func() error {
			for addr, asked := range keys {
				if len(got[addr]) != len(asked) {
					return fmt.Errorf("eth_getStorageValues: got %d values of %s, expected %d", len(got[addr]), addr, len(asked))
				}
				for i, key := range asked {
					take(slot{addr, key}, got[addr][i])
				}
			}
			return nil
		}, func() {
			for _, at := range part {
				needValue(r, func(v common.Hash) { take(at, v) }, "eth_getStorageAt", at.account, at.key)
			}
		})
	}
}

// needValue adds a call for one value. The block is its last argument.
func needValue[T any](r *reads, take func(T), method string, args ...any) {
	var value T
	r.need(func() error { take(value); return nil }, rpc.BatchElem{Method: method, Args: append(args, r.at), Result: &value})
}
