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
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/vm"
)

// Effects are the accounts that a call leaves with other storage or another balance, or that have created a contract. Each has
// the new values of its changed slots. What a transaction does around its call, such as paying for gas, is left out.
type Effects = map[common.Address]map[common.Hash]common.Hash

// EffectWatcher finds the Effects of one message.
type EffectWatcher struct {
	db *state.StateDB
	// deploys says that the message is a creation. Tools read through contracts that exist only within such a message, so
	// the contracts that it creates do not count.
	deploys bool

	// These have the values before the first write. A revert calls no hook, so they are compared at the end.
	slots    map[storageSlot]common.Hash
	balances map[common.Address]*big.Int
	nonces   map[common.Address]uint64

	// Effects is nil until the call has ended.
	Effects Effects
}

type storageSlot struct {
	account common.Address
	key     common.Hash
}

// Watch adds to the hooks of an EVM, and returns the state that this EVM has to run on.
func (w *EffectWatcher) Watch(db *state.StateDB, hooks *tracing.Hooks) vm.StateDB {
	w.db = db
	w.reset()
	enter, exit := hooks.OnEnter, hooks.OnExit
	hooks.OnEnter = func(depth int, typ byte, from, to common.Address, input []byte, gas uint64, value *big.Int) {
		if depth == 0 {
			w.reset()
			w.deploys = vm.OpCode(typ) == vm.CREATE
		}
		if enter != nil {
			enter(depth, typ, from, to, input, gas, value)
		}
	}
	hooks.OnExit = func(depth int, output []byte, gasUsed uint64, err error, reverted bool) {
		if depth == 0 {
			w.compare()
		}
		if exit != nil {
			exit(depth, output, gasUsed, err, reverted)
		}
	}
	return state.NewHookedState(db, &tracing.Hooks{OnStorageChange: w.onStorage, OnBalanceChange: w.onBalance, OnNonceChangeV2: w.onNonce})
}

func (w *EffectWatcher) reset() {
	w.slots = map[storageSlot]common.Hash{}
	w.balances = map[common.Address]*big.Int{}
	w.nonces = map[common.Address]uint64{}
}

func keepFirst[K comparable, V any](values map[K]V, key K, value V) {
	if _, ok := values[key]; !ok {
		values[key] = value
	}
}

func (w *EffectWatcher) onStorage(account common.Address, key, before, _ common.Hash) {
	keepFirst(w.slots, storageSlot{account, key}, before)
}

func (w *EffectWatcher) onBalance(account common.Address, before, _ *big.Int, _ tracing.BalanceChangeReason) {
	keepFirst(w.balances, account, before)
}

func (w *EffectWatcher) onNonce(account common.Address, before, _ uint64, reason tracing.NonceChangeReason) {
	if reason == tracing.NonceChangeContractCreator && !w.deploys {
		keepFirst(w.nonces, account, before)
	}
}

func (w *EffectWatcher) compare() {
	w.Effects = Effects{}
	changed := func(account common.Address) { keepFirst(w.Effects, account, map[common.Hash]common.Hash{}) }
	for slot, before := range w.slots {
		if now := w.db.GetState(slot.account, slot.key); now != before {
			changed(slot.account)
			w.Effects[slot.account][slot.key] = now
		}
	}
	for account, before := range w.balances {
		if w.db.GetBalance(account).CmpBig(before) != 0 {
			changed(account)
		}
	}
	for account, before := range w.nonces {
		if w.db.GetNonce(account) > before { // a creator whose own creation was reverted has a lower one
			changed(account)
		}
	}
}
