// Package builder has the kinds of work in a slot: fills from the engines' pools, relays and bundles. For each kind it
// has how a leader puts it into the open blocks ([Builder]), how operators check it ([Review]), and who learns its outcome
// ([Agreed]). kinds.go lists them.
//
// An [Attempt] at a bundle, an intent or an envelope has three steps: it runs the work, has package fees price it, and has
// package outcome decide. Package relays takes the same steps for the messages of plain transactions.
//
// # Order
//
// Bundles run one at a time in order of arrival, except those deferred by their own fault. While many fail, their senders' credit
// decides (credit.go). In an auction (auction.go), the highest payer runs first. A bundle takes a savepoint on each of its
// chains, and is kept or rolled back on all of them. It runs only in blocks that share an L1 origin. A backrun either starts with
// its target transaction or runs later in the same block (sequence/follow.go). A bundle also fails without its required logs
// (sequence/logs.go), and waits if its relays exceed the relayer's budgets.
//
// A wallet's transaction is one that a gateway has put into the bundle pool, usually because it calls another chain. A search
// finds those calls by simulation, and a miss is a search that does not end in inclusion.
// Wallets' transactions run after the bundles, and each side gets half the time (passes.go). Package walletqueue decides their
// order, and who answers for a miss (wallets.go). One waits for what it is known to lack (needs.go), or else is searched (search.go).
// The leader first tries the calls that its gateway has found (sketch.go).
//
// Fills run on all chains in parallel. Relays of earlier slots' messages head each fill, so that full blocks have room for them.
//
// # Room and time
//
// A full block is divided by one book (room.Book), which the leader opens from the engine's limits and mempool (engine.Market). A
// bundle runs once to show its bill, and then waits for room without running (queue.go). Envelopes get their room when they are
// listed (slots/rooms.go).
//
// Fills start late to keep latency low, and earlier if recent fills or seals were slow. Package planner decides how long
// they take, and slots/timetable.go puts that on the clock. Bundles may overrun a short subblock, as long as the proposal stays in
// time (turns.go). The leader also caps a subblock at a size that the set has recently agreed on within one round.
//
// # Why a transaction waits
//
// A plain transaction waits in its engine's mempool. The engine chooses what a fill takes, within the time, bytes and exclusions
// that the builder gives it (fill.go). It also waits if its block takes only deposits (NoTxPool), or if the builder takes it back,
// to shorten the fill or because a message is not valid yet (applyFill).
//
// A bundle can wait at three points:
//
//  1. The leader passes over it, for example because one of its chains has no block, or its target has not come.
//     bundling.passesOver has the cases, and runInOrder adds lack of time (pending.go).
//  2. It queues without running, for room or behind an earlier bundle of its sender (bundling.queues).
//  3. It runs and is rolled back. Its outcome.Cause says why, and bundling.takeTurn notes when to retry (turns.go).
//
// A wallet's transaction takes none of these paths, unless it is marked to run only in its bundle (package mark). It waits if the
// queue does not reach it in time (wallets.run), if needsCheck finds that it lacks something (needs.go), or after a miss (search.go).
//
// Senders get the reasons in Order.Waiting and Order.Bundles once the subblock is agreed. Most reasons for passing over a bundle
// are only counted, by [Metrics.BundlesPassedOver].
//
// # Adding a kind of work
//
// Work that runs whole or not at all can usually be a bundle, as intents, envelopes and wallets' transactions are. The leader
// runs it in execution.run (attempt.go), and voters check it in Review.admitBundle (admit.go).
//
// Work with its own place in a subblock needs a sequence.StepKind with its row in sequence/kind.go, and a row in kinds.go.
// Either way, a change in what voters accept needs a new protocol version.
package builder
