package engine

import "github.com/ethereum-optimism/optimism/op-service/eth"

// Under a supernode the finalized head is what the verifier finds at L1's finalized block. A node that starts
// learns of that block only after --l1.epoch-poll-interval, and until then the verifier names the last block before
// interop. Upstream's guard against going back, superAuthorityFinalizedHead, starts empty. Here it starts at the
// engine's finalized block, and guards every answer.

// loadFinalizedFloor is called before the local finalized head is set. The first one comes from the engine. A
// lower one than before means that the engine has lost blocks.
func (e *EngineController) loadFinalizedFloor(local eth.L2BlockRef) {
	if e.localFinalizedHead == (eth.L2BlockRef{}) || local.Number < e.superAuthorityFinalizedHead.Number {
		e.superAuthorityFinalizedHead = local
	}
}

// monotonicFinalized is the highest finalized head so far.
func (e *EngineController) monotonicFinalized() eth.L2BlockRef {
	if e.localFinalizedHead == (eth.L2BlockRef{}) {
		return eth.L2BlockRef{} // the engine was not asked yet; a zero hash leaves its label as it is
	}
	if head := e.authorityFinalized(); head.Number > e.superAuthorityFinalizedHead.Number {
		e.superAuthorityFinalizedHead = head
	}
	return e.superAuthorityFinalizedHead
}
