// Package sequencer is the state machine that a rotation drives: it proposes, verifies and commits the
// subblocks that the operators agree on.
//
// # States
//
// Subblocks form one sequence. lastCommitted is the newest that is agreed on. If it is not the last of its
// slot, current is the slot under construction. On top of that there may be a candidate: a subblock that this
// operator proposed or verified. Commit makes it lastCommitted. Propose, or Verify of another subblock, undoes it
// first.
//
// While the operators vote on the candidate, and until the next cut, an operator that will lead already builds the
// subblock after it, unless the candidate seals its slot or encrypted bundles wait for the votes. That is the draft. It
// becomes the candidate when Propose asks for it.
//
//	                Lead            Propose                Commit
//	lastCommitted ───────▶ draft ───────────▶ candidate ───────────▶ lastCommitted
//	     └────── Verify, or Propose without a draft ──────▲
//
// A voter has a draft too, while the next leader streams a forecast (forecasts.go). Verify then finds the engines' work done.
//
// The client of a slow chain would outlast a round, so its block is run in the background (beside.go). Propose or Verify
// then makes it the candidate, and it is committed like any other.
//
// # Where to read
//
// A subblock's stages, from opening blocks to delivering them, are in package slots. Package chains decides whether a chain
// can be built on here, package lineup which chains build the next slot (attendance.go feeds it), and package plan when.
//
// # Calls and locks
//
// The rotation makes one call of Propose, Verify or Commit at a time. Due, Ready, Lead and Status may come at any
// time and wait for nothing. Next waits for buildMu.
//
//   - buildMu guards the slot under construction. Propose, Verify, Commit, Next, Stop and the draft's goroutine take
//     it, and may hold it for as long as a slot takes. Only a Commit after which the draft goes on does without.
//   - mu guards the fields of the state above, and is held for moments only. It may be taken under buildMu, not the
//     other way round.
//   - Propose, Verify, Commit and Stop take buildMu with lockBuild, which ends the draft first: its goroutine would
//     hold buildMu until the cut. So never call lockBuild while you hold buildMu.
//
// buildMu orders this operator's own work on slots. A lease (chains.Lease) keeps a chain's reconciler out of it, and is
// interrupted when the chain's driver stops or resets.
package sequencer
