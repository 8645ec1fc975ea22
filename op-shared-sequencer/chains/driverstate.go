package chains

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"
)

// driverState is what a chain's driver last said to its sequencer. It decides whether blocks may be built on the
// chain. It does no I/O and reads no clock.
type driverState struct {
	running bool // the driver runs its sequencer loop
	active  bool // sequencing is on: admin_startSequencer, admin_stopSequencer
	recover bool // recover mode: blocks without user transactions

	confirmed bool // a reset was confirmed since the driver started
	resetting bool // between a reset signal and its confirmation
	resets    int  // confirmed so far

	deriving bool        // derivation builds blocks on this chain itself
	deriveOn common.Hash // the parent it builds on
	derived  common.Hash // the last block that it has built

	unsafe    eth.L2BlockRef // as the driver last said; what is built on is the controller's
	localSafe eth.L2BlockRef
	safe      eth.L2BlockRef // cross-safe
	finalized eth.L2BlockRef

	derivedFrom eth.BlockID // the L1 block that derivation reads
	withoutL1   bool        // L1 does not answer

	// reread is how many L1 blocks derivation has yet to read again because a reset took the safe head back. They say nothing of
	// the batcher. Between resets it only shrinks, so a derivation that is stuck or slower than L1 gets no more time.
	reread uint64
	// forgetful says that the safe head falls back at every start, from where is not known. It does so with Alt-DA.
	forgetful bool

	notBefore  time.Time // back off until then
	backoff    string    // why
	maxSafeLag uint64    // in blocks, 0: no limit
}

// observe takes in one event of the driver. It returns true when a block that is
// under construction on the chain must not be finished.
//
// An EngineTemporaryErrorEvent changes nothing, as derivation reports every error of L1 and the beacon API with it.
// Slots notice by their own calls when the engine fails.
func (s *driverState) observe(ev event.Event, now time.Time, blockTime time.Duration) (abort bool) {
	switch x := ev.(type) {
	case rollup.ResetEvent:
		s.resetting = true
		return true
	case opengine.EngineResetConfirmedEvent:
		s.reread = s.fallen(x)
		s.resetting, s.confirmed, s.deriving = false, true, false
		s.resets++
		s.unsafe, s.localSafe, s.safe = x.LocalUnsafe, x.LocalSafe, x.CrossSafe
		// As upstream's sequencer: one block's rest, so that a reset loop cannot run hot.
		s.notBefore = now.Add(blockTime)
		s.backoff = "its derivation pipeline has just reset"
		return true
	case derive.DeriverL1StatusEvent:
		s.derivedFrom = x.Origin.ID()
		s.hasRead(x.Origin.Number)
	case opengine.BuildStartEvent:
		// Seen before the controller acts on it. The controller then moves the
		// engine's head to the parent while its own unsafe head is still the old one.
		if x.Attributes.IsDerived() {
			s.deriving, s.deriveOn = true, x.Attributes.Parent.Hash
			return true
		}
	case opengine.BuildStartedEvent:
		if x.DerivedFrom != (eth.L1BlockRef{}) {
			s.deriving, s.deriveOn = true, x.Parent.Hash
			return true
		}
	case opengine.PayloadSuccessEvent: // only derivation's own blocks
		s.deriving = false
		s.derived = x.Ref.Hash
	case opengine.ForkchoiceUpdateEvent:
		// When the replacement of a denied block already exists, the build is dropped
		// for a consolidation and no payload event follows. The next forkchoice on
		// another head says that it is over.
		if s.deriving && x.UnsafeL2Head.Hash != s.deriveOn {
			s.deriving = false
		}
		s.unsafe, s.safe, s.finalized = x.UnsafeL2Head, x.SafeL2Head, x.FinalizedL2Head
	case opengine.LocalSafeUpdateEvent:
		s.localSafe = x.Ref
		s.hasRead(x.Ref.L1Origin.Number)
	}
	return false
}

// fallen is by how many L1 blocks a reset takes the safe head's origin back.
func (s *driverState) fallen(to opengine.EngineResetConfirmedEvent) uint64 {
	from := min(s.posted(), to.LocalUnsafe.L1Origin.Number)
	if s.forgetful && !s.confirmed {
		from = to.LocalUnsafe.L1Origin.Number
	}
	return distance(to.LocalSafe.L1Origin.Number, from)
}

// hasRead notes that derivation has come to an L1 block.
func (s *driverState) hasRead(l1 uint64) {
	s.reread = min(s.reread, distance(l1, s.unsafe.L1Origin.Number))
}

// posted is the L1 origin up to which the chain's blocks are taken to be on L1. It does not go by the cross-safe head
// alone: any chain's batcher holds that back for all of them.
func (s *driverState) posted() uint64 {
	return max(s.localSafe.L1Origin.Number+s.reread, s.safe.L1Origin.Number)
}

// distance is 0 if to is not after from.
func distance(from, to uint64) uint64 { return max(from, to) - from }

// building is what a reconciler acts on.
func (s *driverState) building() (out struct {
	confirmed, resetting, deriving bool
	unsafe                         common.Hash
}) {
	out.confirmed, out.resetting, out.deriving, out.unsafe = s.confirmed, s.resetting, s.deriving, s.unsafe.Hash
	return out
}

// paused says why no block may be built, whatever the head is.
func (s *driverState) paused(now time.Time) Reason {
	switch {
	case !s.running:
		return s.needsL1(NoDriver)
	case !s.active:
		return Reason{Cause: SwitchedOff}
	case !s.confirmed:
		return s.needsL1(Starting)
	case s.resetting:
		return s.needsL1(Resetting)
	case s.deriving:
		return Reason{Cause: Deriving}
	case now.Before(s.notBefore):
		return Because(BackingOff, "%s: %s", texts[BackingOff], s.backoff)
	}
	return Reason{}
}

// needsL1 is the reason of a stage in which the driver reads L1.
func (s *driverState) needsL1(cause Cause) Reason {
	if s.withoutL1 {
		return Because(cause, "%s, and L1 does not answer", texts[cause])
	}
	return Reason{Cause: cause}
}

// blocked says why no block may be built on head. denied is the
// highest block number that was invalidated, if any was.
func (s *driverState) blocked(head eth.L2BlockRef, denied *uint64) Reason {
	// Not the cross-safe head alone: any chain's batcher holds that back for all of them.
	safe := max(s.localSafe.Number, s.safe.Number)
	switch {
	case denied != nil && s.localSafe.Number < *denied:
		// Derivation replaces the denied block by one with deposits only. Whatever is
		// built at that height before is thrown away.
		return Because(Invalidated, "derivation has yet to replace block %d, which was invalidated", *denied)
	case head == (eth.L2BlockRef{}):
		return Reason{Cause: NoHead}
	case s.maxSafeLag > 0 && safe+s.maxSafeLag <= head.Number:
		return Because(SafeLag, "its safe head %d is %d blocks behind, the limit is %d", safe, head.Number-safe, s.maxSafeLag)
	}
	return Reason{}
}
