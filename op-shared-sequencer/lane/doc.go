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
package lane
