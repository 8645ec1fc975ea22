package stock

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// maxRehearsals is how often a transaction is rehearsed before its turn: a value decides what is read next.
const maxRehearsals = 5

// rehearse has a scout note what a transaction reads, and the expected ones after it, up to a block's gas.
func (r *runner) rehearse(s *scout, first *types.Transaction) {
	if r.rehearsed == nil {
		r.rehearsed = map[*types.Transaction]int{}
	}
	txs := []*types.Transaction{first}
	for _, tx := range r.expected {
		if tx != first && r.rehearsed[tx] < maxRehearsals {
			txs = append(txs, tx)
		}
	}
	r.expected = txs[1:]
	s.noteParties(r.e.mirror.signer, txs)
	r.fetch(s) // no transaction gets far without its sender's balance and its recipient's code
	db, err := state.NewWithReader(common.Hash{}, r.db, s)
	if err != nil {
		return
	}
	evm := r.e.newEVM(r.header, db)
	var gas uint64
	for _, tx := range txs {
		s.missed = false
		if tx == first || runsCode(db, tx) && !r.warmth.covers(tx) {
			before := db.Snapshot()
			used, err := r.e.try(evm, r.header, tx)
			if err != nil {
				db.RevertToSnapshot(before)
			}
			db.Finalise(true)
			gas += used
			r.warmth.note(tx, s.missed)
		}
		r.rehearsed[tx]++
		if !s.missed {
			r.rehearsed[tx] = maxRehearsals
		}
		if gas >= r.header.GasLimit || engine.IsLate(r.ctx) || r.ctx.Err() != nil {
			return
		}
	}
}

// runsCode says whether a transaction may read more than the accounts of its sender and its recipient.
func runsCode(db *state.StateDB, tx *types.Transaction) bool {
	return tx.To() == nil || len(tx.SetCodeAuthorizations()) > 0 || db.GetCodeSize(*tx.To()) > 0
}

func (e *Engine) newEVM(header *types.Header, db *state.StateDB) *vm.EVM {
	return vm.NewEVM(core.NewEVMBlockContext(header, e.chain, &header.Coinbase, e.config, db), db, e.config, vm.Config{})
}

// try runs a transaction for the sake of its reads, and returns the gas that it used. After an error the caller has to
// revert the state.
func (e *Engine) try(evm *vm.EVM, header *types.Header, tx *types.Transaction) (uint64, error) {
	msg, err := core.TransactionToMessage(tx, e.mirror.signer, header.BaseFee)
	if err != nil {
		return 0, err
	}
	msg.SkipNonceChecks = true // others may come before it
	if miner.IsProbe(tx) {
		miner.Sponsor(evm, msg)
	}
	result, err := core.ApplyMessage(evm, msg, core.NewGasPool(tx.Gas()))
	if err != nil {
		return 0, err
	}
	return result.UsedGas, nil
}

// scout is a state.Reader that never asks the client. It takes note of what is not cached, and answers as if there were
// nothing.
type scout struct {
	*states
	rpc   jsonrpc.Client
	layer *layer
	// block is the state between two transactions of a block on the layer. What the block has changed it has read before,
	// so that is cached. nil: the scout only takes notes.
	block *state.StateDB

	accounts map[common.Address]bool // that are missing
	slots    map[slot]bool
	missed   bool
	met      values // that were read, and that the block has changed
}

func newScout(s *states, c jsonrpc.Client, l *layer) *scout {
	return &scout{states: s, rpc: c, layer: l, accounts: map[common.Address]bool{}, slots: map[slot]bool{}, met: newValues()}
}

func (r *runner) scout(block *state.StateDB) *scout {
	s := newScout(r.states, r.rpc, r.layer)
	s.block = block
	return s
}

// missing counts the values that are noted.
func (s *scout) missing() int { return len(s.accounts) + len(s.slots) }

// noteParties notes the senders and recipients of transactions.
func (s *scout) noteParties(signer types.Signer, txs []*types.Transaction) {
	for _, tx := range txs {
		s.noteSender(signer, tx)
		if to := tx.To(); to != nil {
			s.noteAccount(*to)
		}
	}
}

func (s *scout) noteSender(signer types.Signer, tx *types.Transaction) {
	if from, err := types.Sender(signer, tx); err == nil {
		s.noteAccount(from)
	}
}

// noteAccount returns an account of the layer, or notes that it is missing.
func (s *scout) noteAccount(addr common.Address) (a *types.StateAccount, cached bool) {
	a, cached, _, err := find(s.layer, addr, accountsOf)
	if err == nil && !cached {
		s.accounts[addr] = true
		s.missed = true
	}
	return a, cached
}

// noteSlot returns a slot of the layer, or notes that it is missing.
func (s *scout) noteSlot(at slot) (v common.Hash, cached bool) {
	v, cached, _, err := find(s.layer, at, slotsOf)
	if err == nil && !cached {
		s.slots[at] = true
		s.missed = true
	}
	return v, cached
}

func (s *scout) Account(addr common.Address) (*types.StateAccount, error) {
	was, cached := s.noteAccount(addr)
	if !cached || !s.block.Exist(addr) {
		return nil, nil
	}
	a := &types.StateAccount{
		Nonce: s.block.GetNonce(addr), Balance: s.block.GetBalance(addr).Clone(), Root: types.EmptyRootHash, CodeHash: s.block.GetCodeHash(addr).Bytes(),
	}
	unchanged := was != nil && was.Nonce == a.Nonce && was.Balance.Eq(a.Balance) && bytes.Equal(was.CodeHash, a.CodeHash)
	if !unchanged {
		s.met.accounts[addr] = a.Copy()
	}
	return a, nil
}

func (s *scout) Storage(addr common.Address, key common.Hash) (common.Hash, error) {
	at := slot{addr, key}
	if isIdleChecksum(s.block, at) {
		return common.Hash{}, nil
	}
	was, cached := s.noteSlot(at)
	if !cached {
		return common.Hash{}, nil
	}
	v := s.block.GetState(addr, key)
	if v != was {
		s.met.slots[at] = v
	}
	return v, nil
}

func (s *scout) Code(addr common.Address, _ common.Hash) []byte  { return s.block.GetCode(addr) }
func (s *scout) CodeSize(addr common.Address, _ common.Hash) int { return s.block.GetCodeSize(addr) }
func (s *scout) Has(addr common.Address, hash common.Hash) bool  { return s.CodeSize(addr, hash) > 0 }
