package stock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A block can have the same receipts here and at the client, and leave other values: no state root is computed here to
// tell. Later blocks would run on those values for as long as they are cached. So what a block has changed is read back,
// in the background, once the client serves its state.

// maxAudited is how many of a block's nonces, and of its slots, are read back: each costs the client a call. They are
// drawn at random. Balances and code are compared for all accounts.
const maxAudited = 64

// maxFindings is how many differences an error names.
const maxFindings = 8

// auditLater has a block audited that has become canonical, if it was run here. A client that is too slow for that
// skips some.
func (e *Engine) auditLater(hash common.Hash) {
	e.mu.Lock()
	b, ok := e.sealed.Peek(hash)
	e.mu.Unlock()
	if !ok || b.on == nil {
		return
	}
	select {
	case e.unaudited <- b:
	default:
	}
}

// watchAudits audits blocks until ctx ends.
func (e *Engine) watchAudits(ctx context.Context, differs func(error)) {
	for {
		select {
		case b := <-e.unaudited:
			if b.on.base.flushed.Load() {
				continue // nothing of it is used any more
			}
			err := e.audit(ctx, b)
			if !errors.Is(err, engine.ErrDiffers) {
				continue // a reorg may have taken the state; a client that is gone is reported elsewhere
			}
			e.states.flush()
			e.log.Error("The client has another state after a block than op-node, which reads the state anew", "err", err)
			if differs != nil {
				differs(err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// audit compares what a block has changed here with the client's state after it.
func (e *Engine) audit(ctx context.Context, b *sealed) error {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	p := b.payload.ExecutionPayload
	var found findings
	if err := found.auditAccounts(ctx, e.public, p.BlockHash, b.changed); err != nil {
		return err
	}
	if err := found.auditSample(ctx, e.public, p.BlockHash, b.changed); err != nil {
		return err
	}
	if len(found) == 0 {
		return nil
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return fmt.Errorf("%w: state after block %s: %s", engine.ErrDiffers, p.ID(), strings.Join(found[:min(len(found), maxFindings)], "; "))
}

// auditAccounts compares all balances and code.
func (f *findings) auditAccounts(ctx context.Context, c *rpc.Client, block common.Hash, changed values) error {
	accounts := slices.DeleteFunc(slices.Collect(maps.Keys(changed.accounts)), func(a common.Address) bool {
		return a == surveyor || a == common.Address{} // a survey changes them: the second is its caller
	})
	for part := range slices.Chunk(accounts, maxSurveyed) {
		theirs, err := survey(ctx, c, block, part)
		if _, answered := errors.AsType[rpc.Error](err); answered {
			return nil // the client does not run our program, so the sample has to do
		}
		if err != nil {
			return err
		}
		for i, addr := range part {
			ours := cmp.Or(changed.accounts[addr], types.NewEmptyStateAccount())
			if code := cmp.Or(theirs[i].codeHash, types.EmptyCodeHash); code != common.BytesToHash(ours.CodeHash) {
				f.check("code of "+addr.Hex(), code, common.BytesToHash(ours.CodeHash))
			}
			if !theirs[i].balance.Eq(ours.Balance) {
				f.check("balance of "+addr.Hex(), theirs[i].balance.Dec(), ours.Balance.Dec())
			}
		}
	}
	return nil
}

// auditSample compares some of the accounts and slots.
func (f *findings) auditSample(ctx context.Context, c *rpc.Client, block common.Hash, changed values) error {
	wanted := reads{at: rpc.BlockNumberOrHashWithHash(block, false)}
	for _, addr := range sample(changed.accounts) {
		var (
			balance hexutil.Big
			nonce   hexutil.Uint64
		)
		wanted.add(
			rpc.BatchElem{Method: "eth_getBalance", Args: []any{addr, wanted.at}, Result: &balance},
			rpc.BatchElem{Method: "eth_getTransactionCount", Args: []any{addr, wanted.at}, Result: &nonce})
		wanted.then(func() error {
			ours := cmp.Or(changed.accounts[addr], types.NewEmptyStateAccount())
			f.check("balance of "+addr.Hex(), balance.ToInt().String(), ours.Balance.Dec())
			f.check("nonce of "+addr.Hex(), uint64(nonce), ours.Nonce)
			return nil
		})
	}
	for _, at := range sample(changed.slots) {
		var value common.Hash
		wanted.add(rpc.BatchElem{Method: "eth_getStorageAt", Args: []any{at.account, at.key, wanted.at}, Result: &value})
		wanted.then(func() error {
			f.check(fmt.Sprintf("slot %s of %s", at.key, at.account), value, changed.slots[at])
			return nil
		})
	}
	return wanted.read(ctx, c)
}

// sample returns up to maxAudited keys. Go begins to range over a map at a random place.
func sample[K comparable, V any](m map[K]V) (keys []K) {
	for key := range m {
		if len(keys) == maxAudited {
			break
		}
		keys = append(keys, key)
	}
	return keys
}
