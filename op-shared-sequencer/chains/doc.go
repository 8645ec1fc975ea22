// Package chains has the rollups of the set as an operator has them: the driver of its virtual op-node,
// its engine, who works on it at the moment, and whether a block can be built on it.
//
// A chain looks after itself. Its reconciler (Run) brings the engine, the ledger, the message history
// and the bundle pool in line with the head that the driver builds on: after a crash of the engine, an
// L1 reorg, an invalidation, or a slot that this operator could not follow. No chain waits for another
// one's engine.
//
// In a set, only the agreement and L1 give a chain blocks (unagreed.go). Where the two differ L1 wins, and that is
// reported (contradicted.go).
//
// Whoever gives the engine or the driver blocks has a lease of the chain: a slot under construction, or
// the reconciler. A lease has an interrupt, which the driver calls when it is stopped or reset. Readiness
// follows from an observation of the chain, in one pure function (observation.reason), and is read without
// a lease and without waiting for anything.
//
// Locks: Driver.mu guards what the driver said, Chain.mu all other state of a chain. Driver.mu may be held
// when Chain.mu is taken, not the other way round, and neither is held over I/O.
package chains
