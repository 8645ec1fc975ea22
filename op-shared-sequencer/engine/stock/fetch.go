package stock

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
)

// maxValues is how many slots clients give in one call of eth_getStorageValues.
const maxValues = 1024

// fetch reads what was missing into the cache.
func (s *scout) fetch(ctx context.Context) error {
	accounts := slices.Collect(maps.Keys(s.accounts))
	slots := slices.Collect(maps.Keys(s.slots))
	clear(s.accounts)
	clear(s.slots)
	block := s.layer.ask()
	keep := func(at slot, v common.Hash) { learn(s.layer, at, v, slotsOf) }
	return errors.Join(readSlots(ctx, s.rpc, block, slots, keep), s.fetchAccounts(ctx, block, accounts))
}

func (s *scout) fetchAccounts(ctx context.Context, block common.Hash, accounts []common.Address) error {
	wanted := reads{at: rpc.BlockNumberOrHashWithHash(block, false)}
	for part := range slices.Chunk(accounts, maxSurveyed) {
		found, err := survey(ctx, s.rpc, block, part)
		if _, answered := errors.AsType[rpc.Error](err); err != nil && !answered {
			return err
		}
		for i, addr := range part {
			got := new(answer)
			switch {
			case err != nil || addr == surveyor: // one by one, by a client that does not run our program
				wanted.add(got.calls(addr, wanted.at)...)
			case found[i].codeHash == (common.Hash{}):
				learn(s.layer, addr, nil, accountsOf)
				continue
			default:
				wanted.add(got.rest(addr, wanted.at, found[i], s.codes)...)
			}
			wanted.then(func() error {
				a, err := got.account(addr, s.codes)
				if err == nil {
					learn(s.layer, addr, a, accountsOf)
				}
				return err
			})
		}
	}
	return wanted.read(ctx, s.rpc)
}

// readSlots passes the values of slots after a block to take.
func readSlots(ctx context.Context, c *rpc.Client, block common.Hash, slots []slot, take func(slot, common.Hash)) error {
	wanted := reads{at: rpc.BlockNumberOrHashWithHash(block, false)}
	for part := range slices.Chunk(slots, maxValues) {
		keys := map[common.Address][]common.Hash{}
		for _, at := range part {
			keys[at.account] = append(keys[at.account], at.key)
		}
		var got map[common.Address][]common.Hash
		wanted.add(rpc.BatchElem{Method: "eth_getStorageValues", Args: []any{keys, wanted.at}, Result: &got})
		wanted.then(func() error {
			for addr, asked := range keys {
				if len(got[addr]) != len(asked) {
					return fmt.Errorf("eth_getStorageValues: got %d values of %s, expected %d", len(got[addr]), addr, len(asked))
				}
				for i, key := range asked {
					take(slot{addr, key}, got[addr][i])
				}
			}
			return nil
		})
	}
	err := wanted.read(ctx, c)
	if _, answered := errors.AsType[rpc.Error](err); !answered {
		return err
	}
	wanted = reads{at: wanted.at} // older clients do not have the method
	for _, at := range slots {
		v := new(common.Hash)
		wanted.add(rpc.BatchElem{Method: "eth_getStorageAt", Args: []any{at.account, at.key, wanted.at}, Result: v})
		wanted.then(func() error { take(at, *v); return nil })
	}
	return wanted.read(ctx, c)
}

// reads are calls for a state, and what is done with the answers.
type reads struct {
	at      rpc.BlockNumberOrHash
	calls   []rpc.BatchElem
	learned []func() error
}

func (r *reads) add(calls ...rpc.BatchElem) { r.calls = append(r.calls, calls...) }
func (r *reads) then(learn func() error)    { r.learned = append(r.learned, learn) }

func (r *reads) read(ctx context.Context, c *rpc.Client) error {
	for part := range slices.Chunk(r.calls, maxBatch) {
		if err := batch(ctx, c, part); err != nil {
			return err
		}
	}
	for _, learn := range r.learned {
		if err := learn(); err != nil {
			return err
		}
	}
	return nil
}
