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

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A block can have the same receipts here and at the client, and leave other values: no state root is computed here to
// tell. Later blocks would run on those values for as long as they are cached. So what a block has changed is read back,
// in the background, once the client serves its state.

// maxAudited is how many of a block's nonces, and of its slots, are read back. They are drawn at random.
// Balances and code are compared for all accounts.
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
			e.differed.Store(true)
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
	wanted := readsAt(p.BlockHash)
	found.auditAccounts(wanted, b.changed.accounts)
	wanted.slots(sample(b.changed.slots), func(at slot, value common.Hash) {
		if value != b.changed.slots[at] {
			found.check(fmt.Sprintf("slot %s of %s", at.key, at.account), value, b.changed.slots[at])
		}
	})
	if err := wanted.read(ctx, e.public); err != nil {
		return err
	}
	if len(found) == 0 {
		return nil
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return fmt.Errorf("%w: state after block %s: %s", engine.ErrDiffers, p.ID(), strings.Join(found[:min(len(found), maxFindings)], "; "))
}

// auditAccounts compares all balances and code, and some nonces. If the client does not run our program, some balances
// have to do.
func (f *findings) auditAccounts(wanted *reads, changed map[common.Address]*types.StateAccount) {
	empty := types.NewEmptyStateAccount()
	sampled := sample(changed)
	for _, addr := range sampled {
		needValue(wanted, func(nonce hexutil.Uint64) {
			f.check("nonce of "+addr.Hex(), uint64(nonce), cmp.Or(changed[addr], empty).Nonce)
		}, "eth_getTransactionCount", addr)
	}
	wanted.survey(slices.Collect(maps.Keys(changed)), func(addr common.Address, theirs *surveyed) {
		ours := cmp.Or(changed[addr], empty)
		if theirs == nil {
			if slices.Contains(sampled, addr) {
				needValue(wanted, func(balance hexutil.Big) {
					f.check("balance of "+addr.Hex(), balance.ToInt().String(), ours.Balance.Dec())
				}, "eth_getBalance", addr)
			}
			return
		}
		if code := cmp.Or(theirs.codeHash, types.EmptyCodeHash); code != common.BytesToHash(ours.CodeHash) {
			f.check("code of "+addr.Hex(), code, common.BytesToHash(ours.CodeHash))
		}
		if !theirs.balance.Eq(ours.Balance) {
			f.check("balance of "+addr.Hex(), theirs.balance.Dec(), ours.Balance.Dec())
		}
	})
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
