package service

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/lockboxes"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openLockboxes has the executor hold ether by what L1 has said last.
func (m *messageCheck) openLockboxes() {
	var sets []lockboxes.Set
	for id, members := range m.executor.Sets() {
		if slices.ContainsFunc(sets, func(s lockboxes.Set) bool { return s[id] != nil }) {
			continue
		}
		set := lockboxes.Set{}
		for _, member := range members {
			if n := m.all.Nodes[sequence.ChainID(member).ID()]; n != nil {
				set[sequence.ChainID(member)] = &n.Rollup
			}
		}
		sets = append(sets, set)
	}
	m.lockboxes = lockboxes.New(sets, filepath.Join(m.cfg.DataDir, "lockboxes.json"))
	if err := m.lockboxes.Load(); err != nil {
		m.log.Warn("No ether is relayed until L1 has answered", "err", err)
	}
	m.executor.SetEtherHold(m.lockboxes.Hold)
}

// watchLockboxes looks at every block of L1 while ether waits, and otherwise as often as fault proofs are checked.
func (m *messageCheck) watchLockboxes(ctx context.Context, l1 *l1Access) {
	for failed := false; ; {
		asking, cancel := context.WithTimeout(ctx, proofsTimeout)
		err := m.lockboxes.Read(asking, l1.rpc.Client())
		cancel()
		if err != nil && !failed && ctx.Err() == nil {
			m.log.Warn("The lockboxes on L1 are not known anew, so the last answer stands", "err", redact.URLs(err.Error()))
		}
		failed = err != nil
		pause := proofsPolls * l1.poll
		if failed || m.lockboxes.HoldsAny() {
			pause = portalPolls * l1.poll
		}
		if m.clock.SleepCtx(ctx, pause) != nil {
			return
		}
	}
}
