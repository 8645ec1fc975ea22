// Package lane puts encrypted bundles in order before anybody can read them.
//
//	height h     the subblock lists an envelope. Once it is agreed on, the bundle's place is fixed, and operators gossip shares.
//	             Not with their votes for h: a vote fixes nothing, and a share cannot be taken back
//	height h+1   the subblock has enough shares to open it, and begins with its bundle, or shows that it fails. Until one does,
//	             nothing else runs on its chains
//
// Before protocol version 3 only the votes for h+1 carry the shares, h+2 opens it, and it holds no chains.
//
// # What is agreed
//
// State follows from the agreed subblocks and the set of operators alone. The ledger has it with each slot.
//
//	state.go    the state and its encoding
//	step.go     what a subblock does to it, and what makes a subblock invalid
//	hold.go     how long an envelope holds its chains, and when none may
//	credit.go   what senders earn and pay; allowance.go: the room for envelopes, with credit and without
//	keys.go     when keys are made (package keygen), and when they end
//	reader.go   envelopes, and what must be in them
//
// # What one operator knows
//
// Lane has the state, and what this operator has received.
//
//	lane.go     commits
//	votes.go    what votes carry; shares.go: what is gossiped
//	turn.go     what a leader proposes, and what the others refuse by their own knowledge
//	admit.go    envelopes that wait to be listed, and their senders' limits; waiting.go: their order
//	waste.go    the time that failed attempts have taken
//	status.go   what senders are told
//
// Running the bundles is left to package slots. This package does no I/O and reads no clock.
//
// # Invariants
//
//   - Operators compute shares only from agreed state (votes.go), so no share exists before an envelope's position is fixed.
//   - Every quorum contains enough honest key holders to decrypt (keygen.Apportion), provided all took part in key generation.
//   - A listed envelope holds its chains (hold.go). The rule follows from agreed state alone, so it is the same in every round.
//   - The lane cannot halt the set. A leader may always leave a bundle waiting, and does so after lost rounds. A hold ends within
//     seconds, holds take a third of the subblocks at most, and one that honest leaders could not end pauses listing. Voters
//     accept a listing only if its chains' next blocks come together (slots/listing.go).
//   - Failing uses up credit. Verdicts state the gas that an envelope's sender paid for, which earns it agreed credit
//     (credit.go). What credit does not cover shares a small allowance (allowance.go), and a leader's time (waste.go).
//   - Voters verify failures too. A verdict includes the leader's relay transactions, and an attempt is subject to no time limit
//     or local limit, so every operator can reproduce it.
package lane
