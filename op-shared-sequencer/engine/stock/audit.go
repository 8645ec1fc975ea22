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
	err := found.auditAccounts(ctx, e.public, p.BlockHash, b.changed)
	if _, answered := errors.AsType[rpc.Error](err); err != nil && !answered {
		return err
	}
	// If the client does not run our program, the sample has to do.
	if err := found.auditSample(ctx, e.public, p.BlockHash, b.changed, err == nil); err != nil {
		return err
	}
	if len(found) == 0 {
		return nil
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return fmt.Errorf("%w: state after block %s: %s", engine.ErrDiffers, p.ID(), strings.Join(found[:min(len(found), maxFindings)], "; "))
}

// changedBySurvey is true for a survey's program, and for its caller.
func changedBySurvey(a common.Address) bool { return a == surveyor || a == common.Address{} }

// auditAccounts compares all balances and code.
func (f *findings) auditAccounts(ctx context.Context, c *rpc.Client, block common.Hash, changed values) error {
	accounts := slices.DeleteFunc(slices.Collect(maps.Keys(changed.accounts)), changedBySurvey)
	for part := range slices.Chunk(accounts, maxSurveyed) {
		theirs, err := survey(ctx, c, block, part)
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

// auditSample compares some of the nonces and slots, and the balances of those accounts unless all were compared.
func (f *findings) auditSample(ctx context.Context, c *rpc.Client, block common.Hash, changed values, surveyed bool) error {
	wanted := reads{at: rpc.BlockNumberOrHashWithHash(block, false)}
	for _, addr := range sample(changed.accounts) {
		var (
			balance hexutil.Big
			nonce   hexutil.Uint64
			ours    = cmp.Or(changed.accounts[addr], types.NewEmptyStateAccount())
		)
		wanted.add(rpc.BatchElem{Method: "eth_getTransactionCount", Args: []any{addr, wanted.at}, Result: &nonce})
		wanted.then(func() error { f.check("nonce of "+addr.Hex(), uint64(nonce), ours.Nonce); return nil })
		if surveyed && !changedBySurvey(addr) {
			continue
		}
		wanted.add(rpc.BatchElem{Method: "eth_getBalance", Args: []any{addr, wanted.at}, Result: &balance})
		wanted.then(func() error {
			f.check("balance of "+addr.Hex(), balance.ToInt().String(), ours.Balance.Dec())
			return nil
		})
	}
	if err := wanted.read(ctx, c); err != nil {
		return err
	}
	return readSlots(ctx, c, block, sample(changed.slots), func(at slot, value common.Hash) {
		if value != changed.slots[at] {
			f.check(fmt.Sprintf("slot %s of %s", at.key, at.account), value, changed.slots[at])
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
