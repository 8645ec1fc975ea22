package engine

import "github.com/ethereum-optimism/optimism/op-service/eth"

// RefuseUnsafePayloads has the controller drop payloads from gossip and admin_postUnsafePayload, queued ones too,
// whenever refuse returns true. Blocks of the sequencer and of derivation are not affected. To be called before the
// driver starts.
func (e *EngineController) RefuseUnsafePayloads(refuse func() bool) { e.refuseUnsafe = refuse }

func (e *EngineController) refusesUnsafe() bool { return e.refuseUnsafe != nil && e.refuseUnsafe() }

// RewindUnsafe moves the unsafe head back from head to its ancestor, for a sequencer that processes another block on
// the ancestor next. It returns false if that would drop a block which was derived from L1, and ErrStaleBuild if the
// unsafe head has moved.
func (e *EngineController) RewindUnsafe(head, ancestor eth.L2BlockRef) (bool, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.unsafeHead != head {
		return false, ErrStaleBuild
	}
	if ancestor.Number < max(e.pendingSafeHead.Number, e.SafeL2Head().Number, e.FinalizedHead().Number) {
		return false, nil
	}
	e.SetUnsafeHead(ancestor)
	e.SetBackupUnsafeL2Head(eth.L2BlockRef{}, false)
	return true, nil
}
