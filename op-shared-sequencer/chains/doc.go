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
//
// # Failures
//
//   - An L1 reorg removes an origin: drivers reset, and drop the blocks on that origin. Their bundles run again in full, or are
//     reported undone (reconcile.go, rewind.go; bundlepool/blocks.go).
//   - Derivation misses a reorg: a chain that stands still for two block times compares its head's origin with L1, and resets its
//     driver (orphaned.go).
//   - Cross-safe blocks change, after an L1 reorg or an expired Alt-DA challenge: the verifier drops all affected results at once. A chain
//     that resets holds its safe head until the results were compared with L1 (op-node/patches, interop/void.go).
//   - L1 contradicts agreed blocks: the chain follows L1, and operators report the split bundles. A bundle becomes safe only on
//     the newest agreed block's branch (contradicted.go, confirm.go).
//   - A block is invalidated: op-supernode stops the virtual nodes, rewinds, and replaces it. Nothing is built below the denied
//     height (driverstate.go).
//   - Message history is behind, damaged or pruned: the operator rejects the messages that it lacks, and resyncs as much as the
//     engine has (history.go, executor/history).
//   - A driver stops or resets mid-slot: it interrupts its chain's lease. The slot is abandoned before delivery, and rebuilt
//     (driver.go, lease.go).
//   - An engine hangs: a call that others wait for times out after two block times and a second. The engine then counts as down
//     (watched.go).
//   - An engine is down or has lost blocks: only its chain waits. The ledger refills the engine, and derivation supplies pruned
//     blocks (engine.go, ledger/refill.go).
//   - A delivery fails, or the operator is behind: the reconciler redelivers the agreed block, or reconstructs it from its
//     subblocks (reconcile.go).
package chains
