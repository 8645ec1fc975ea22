// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package miner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/trie"
	"github.com/holiman/uint256"
)

// ErrNoCut: the last Commitment was made at another length of the block.
var ErrNoCut = errors.New("the block was not committed to at that length")

// cut is a block under construction as it was at a Commitment. It does not change.
type cut struct {
	params   *generateParams
	header   *types.Header
	txs      []*types.Transaction
	receipts []*types.Receipt
	balances map[common.Address]*uint256.Int // of the accounts that the block has changed
	// These are computed when they are first needed.
	index  func() *cutIndex
	view   func() (*publishedView, error)
	state  func() (*state.StateDB, error) // to be copied
	shared func() (*SharedState, error)
}

func (s *Session) newCut() *cut {
	c := &cut{params: s.params, header: types.CopyHeader(s.env.header), txs: slices.Clone(s.env.txs), receipts: slices.Clone(s.env.receipts)}
	c.balances, _ = s.env.state.ChangedBalances(-1) // only a savepoint can be unknown
	c.index = sync.OnceValue(func() *cutIndex { return newCutIndex(s.miner, c) })
	c.view = sync.OnceValues(func() (*publishedView, error) { return newPublishedView(s.miner.chainConfig, c) })
	c.state = sync.OnceValues(func() (*state.StateDB, error) { return s.miner.published.state(s.miner, c) })
	c.shared = sync.OnceValues(c.share)
	return c
}

// follows says whether c begins with the transactions of an earlier cut of the same session.
func (c *cut) follows(before *cut) bool {
	n := len(before.txs)
	return c.params == before.params && n <= len(c.txs) && (n == 0 || c.txs[n-1] == before.txs[n-1])
}

// Publish makes the block's first txs transactions the chain's pending ones, because the operators have
// agreed on them. They stay pending after the session has ended, until the head changes or another session
// publishes. The last Commitment must have been made when the block had that many transactions. Publish does
// not wait for other calls of the session.
func (s *Session) Publish(txs int) error {
	c := s.cut.Load()
	if c == nil || len(c.txs) != txs {
		return fmt.Errorf("%w: %d transactions", ErrNoCut, txs)
	}
	s.miner.published.set(c)
	return nil
}

// published is the part of the next block on which the operators have agreed. Its state is computed by
// running the transactions a second time, and only when a reader needs it. So building the block never
// waits for readers.
type published struct {
	mu      sync.Mutex
	cut     *cut          // nil: nothing is published
	changed chan struct{} // closed when another cut is published; nil: nobody waits
	whole   *types.Block  // the last block that was inserted

	running sync.Mutex   // guards ran and env
	ran     *cut         // the cut whose transactions env has run
	env     *environment // nil: nothing
}

// publishedView is a cut in the form in which the RPC returns it.
type publishedView struct {
	*cut
	block *types.Block
	shown []*types.Receipt // copies of the receipts, with the fields that RPC adds
}

// cutIndex finds a cut's transactions by hash, and the nonces after them.
type cutIndex struct {
	places map[common.Hash]int       // of transactions
	nonces map[common.Address]uint64 // next ones, where they change
}

func newCutIndex(miner *Miner, c *cut) *cutIndex {
	x := &cutIndex{places: make(map[common.Hash]int, len(c.txs)), nonces: map[common.Address]uint64{}}
	signer := types.MakeSigner(miner.chainConfig, c.header.Number, c.header.Time)
	for i, tx := range c.txs {
		x.places[tx.Hash()] = i
		from, _ := types.Sender(signer, tx) // cannot fail for a transaction that has run
		if nonce := c.receipts[i].DepositNonce; nonce != nil {
			x.nonces[from] = *nonce + 1
		} else {
			x.nonces[from] = tx.Nonce() + 1
		}
		for _, auth := range tx.SetCodeAuthorizations() {
			x.authorize(miner, c, &auth)
		}
	}
	return x
}

// authorize applies an authorization to the nonce of the account that has signed it. An invalid one has no
// effect.
func (x *cutIndex) authorize(miner *Miner, c *cut, auth *types.SetCodeAuthorization) {
	if !auth.ChainID.IsZero() && auth.ChainID.CmpBig(miner.chainConfig.ChainID) != 0 {
		return
	}
	who, err := auth.Authority()
	if err != nil {
		return
	}
	next, ok := x.nonces[who]
	if !ok {
		if parent := miner.chain.GetHeaderByHash(c.header.ParentHash); parent != nil {
			next = miner.nonceAt(parent.Root, who)
		}
	}
	if auth.Nonce == next {
		x.nonces[who] = next + 1
	}
}

func (p *published) set(c *cut) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut == nil || p.cut.params != c.params || len(c.txs) >= len(p.cut.txs) { // a shorter cut of the same session is an older one
		p.cut = c
		if p.changed != nil {
			close(p.changed)
			p.changed = nil
		}
	}
}

// next returns a channel that is closed when another cut is published.
func (p *published) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}

// current returns the cut that is published on top of the chain's head, nil if there is none.
func (p *published) current(miner *Miner) *cut {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut != nil && p.cut.header.ParentHash != miner.chain.CurrentBlock().Hash() {
		p.cut = nil
		if p.running.TryLock() { // if it fails, a later call drops the environment
			p.drop()
			p.running.Unlock()
		}
	}
	return p.cut
}

// currentView returns the current cut in the form in which the RPC returns it.
func (p *published) currentView(miner *Miner) *publishedView {
	c := p.current(miner)
	if c == nil {
		return nil
	}
	v, err := c.view()
	if err != nil {
		log.Warn("Receipts of the published transactions cannot be derived", "block", c.header.Number, "err", err)
		return nil
	}
	return v
}

func newPublishedView(config *params.ChainConfig, c *cut) (*publishedView, error) {
	v, h := &publishedView{cut: c}, c.header
	header := types.CopyHeader(h)
	if header.WithdrawalsHash == nil && config.IsIsthmus(h.Time) {
		header.WithdrawalsHash = new(common.Hash)
	}
	body := &types.Body{Transactions: c.txs, Withdrawals: c.params.withdrawals}
	v.block = types.NewBlock(header, body, c.receipts, trie.NewStackTrie(nil), config)
	v.shown = receiptsOf(common.Hash{}, c.receipts)
	return v, types.Receipts(v.shown).DeriveFields(config, common.Hash{}, h.Number.Uint64(), h.Time, h.BaseFee, nil, c.txs)
}

// pending is the answer of Miner.Pending while a cut is published: the block so far, whose state
// root and hash are not known yet.
func (p *published) pending(miner *Miner) (*types.Block, types.Receipts, *state.StateDB) {
	v := p.currentView(miner)
	if v == nil {
		return nil, nil, nil
	}
	db, err := v.state()
	if err != nil {
		log.Warn("State of the published transactions cannot be computed", "block", v.header.Number, "err", err)
		return nil, nil, nil
	}
	return v.block, v.shown, db.Copy()
}

// state returns a copy of the state after a cut. Transactions that were run for an earlier cut of the
// same session are not run again.
func (p *published) state(miner *Miner, c *cut) (*state.StateDB, error) {
	p.running.Lock()
	defer p.running.Unlock()
	if p.env != nil && !c.follows(p.ran) {
		p.drop()
	}
	ctx := context.Background()
	if p.env == nil {
		env, err := miner.openEnvironment(ctx, c.params)
		if err != nil {
			return nil, err
		}
		env.noTxs = true // their messages were checked before the agreement
		p.env = env
	}
	for _, tx := range c.txs[p.env.tcount:] {
		p.env.state.SetTxContext(tx.Hash(), p.env.tcount)
		p.env.evm.Context.GasRefunds = grantOf(c.receipts[p.env.tcount])
		err := miner.commitTransaction(ctx, p.env, tx)
		if err == nil {
			err = p.env.state.Error()
		}
		if err != nil {
			p.drop()
			return nil, fmt.Errorf("transaction %s: %w", tx.Hash(), err)
		}
	}
	p.ran = c
	return p.env.state.Copy(), nil
}

func (p *published) drop() {
	if p.env != nil {
		p.env.discard()
	}
	p.env, p.ran = nil, nil
}

// PublishedReceipts returns the published transactions, their receipts, and the header of their block, which
// has no hash yet. The header is nil if nothing is published.
func (miner *Miner) PublishedReceipts() ([]*types.Transaction, []*types.Receipt, *types.Header) {
	v := miner.published.currentView(miner)
	if v == nil {
		return nil, nil, nil
	}
	return v.txs, v.shown, v.header
}

// PublishedTransaction returns a published transaction and its index in the block, nil if there is none
// with this hash.
func (miner *Miner) PublishedTransaction(hash common.Hash) (*types.Transaction, int) {
	if c := miner.published.current(miner); c != nil {
		if i, ok := c.index().places[hash]; ok {
			return c.txs[i], i
		}
	}
	return nil, 0
}

// NextPublished returns a channel that is closed when more is published.
func (miner *Miner) NextPublished() <-chan struct{} { return miner.published.next() }

// PublishedNonce returns an account's next nonce after the transactions on which the operators have agreed.
// The pool cannot tell it: it never has the transactions of bundles, and it follows a new head with a delay of
// some milliseconds. The answer is 0 if the state is not available, as during a snap sync.
func (miner *Miner) PublishedNonce(from common.Address) uint64 {
	return agreed{miner}.Nonce(common.Hash{}, from)
}
