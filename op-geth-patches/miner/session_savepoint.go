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
	"fmt"

	"github.com/ethereum/go-ethereum/core"
)

// mark is a savepoint: the one of the state, and the counters of the environment.
type mark struct {
	id          uint64
	depth       int
	gasPool     *core.GasPool
	gasUsed     uint64
	blobGasUsed uint64
	size        uint64
	txs         int
}

// Savepoint marks a place between two transactions, for Rollback.
func (s *Session) Savepoint() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, err
	}
	m, err := s.push()
	return m.id, err
}

// Rollback undoes everything after the savepoint. It removes the savepoint and all later ones.
func (s *Session) Rollback(id uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	return s.rollback(id)
}

// Release removes the savepoint and all later ones, and keeps the changes.
func (s *Session) Release(id uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	return s.release(id)
}

func (s *Session) push() (mark, error) {
	env := s.env
	depth, err := env.state.PushSavepoint()
	if err != nil {
		return mark{}, err
	}
	m := mark{
		id:      s.nextMark,
		depth:   depth,
		gasPool: env.gasPool.Snapshot(),
		gasUsed: env.header.GasUsed,
		size:    env.size,
		txs:     len(env.txs),
	}
	if env.header.BlobGasUsed != nil {
		m.blobGasUsed = *env.header.BlobGasUsed
	}
	s.nextMark++
	s.marks = append(s.marks, m)
	return m, nil
}

// removeMark removes the savepoint and all later ones.
func (s *Session) removeMark(id uint64) (mark, error) {
	for i, m := range s.marks {
		if m.id == id {
			s.marks = s.marks[:i]
			return m, nil
		}
	}
	return mark{}, fmt.Errorf("%w: %d", ErrUnknownSavepoint, id)
}

func (s *Session) rollback(id uint64) error {
	m, err := s.removeMark(id)
	if err != nil {
		return err
	}
	env := s.env
	if err := env.state.RollbackTo(m.depth); err != nil {
		return err
	}
	env.gasPool.Set(m.gasPool)
	env.header.GasUsed = m.gasUsed
	if env.header.BlobGasUsed != nil {
		*env.header.BlobGasUsed = m.blobGasUsed
	}
	env.size, env.tcount = m.size, m.txs
	s.refunds = refundsOf(s.refunds, m.txs)
	s.da = s.da[:min(len(s.da), m.txs)]
	env.txs, env.receipts = env.txs[:m.txs], env.receipts[:m.txs]
	return nil
}

func (s *Session) release(id uint64) error {
	m, err := s.removeMark(id)
	if err != nil {
		return err
	}
	return s.env.state.ReleaseTo(m.depth)
}
