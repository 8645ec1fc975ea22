// Package bundlepool holds the bundles that an operator was sent, and knows what became of each.
//
// # A bundle's life
//
// A bundle is in one state at a time:
//
//	            Add                    Done(Retry): stays
//	             │                          ┌──┐
//	             ▼                          ▼  │
//	┌───────► pending ──────────────────────┴──┘
//	│          │ │ │
//	│          │ │ └─ Advance past the expiry ──► expired  final
//	│          │ └─── Done(Fail), 3rd timeout ──► failed   final; Add may send it again
//	│          │      Cancel ───────────────────► cancelled  final
//	│          │      Add of another that replaces it ► replaced  final
//	│          └───── Done(Execute) ────────────► executed
//	│                                              │  │
//	│  Replaced, expiry not passed or half left    │  └─ Settled on all its chains ──► safe
//	├──────────────────────────────────────────────┤                                    │
//	│                                              │       Replaced, as from executed   │
//	│                                              ◄────────────────────────────────────┘
//	│                                              │
//	│                                              └─ Replaced, otherwise ──────► undone  final
//	│                                                                                │
//	└──────────────── Add, expiry not passed ────────────────────────────────────────┘
//
// A bundle that was executed, became pending again through Replaced, and then fails or expires
// ends as undone, not as failed or expired: its sender saw it executed once.
//
// Done(Execute) is accepted in every state: what is in agreed blocks is a fact, also when the
// bundle's expiry has passed in the meantime.
//
// The files follow this life:
//
//	check.go     what a bundle must be like
//	admission.go  the settings that decide whether it may come in
//	marks.go     whether its transactions are marked for it
//	add.go       Add, and replacement by a bundle with the same replacement ID
//	wallettx.go  wallets' transactions: lookup and replacement by sender and nonce
//	measured.go  those of them that may bid for the leader's time, and their part of the pool
//	places.go    whose places a waiting bundle takes, and which bundle makes room for another
//	offer.go     what a builder is offered, and in which order
//	outcome.go   what an attempt at a bundle results in
//	agreed.go    the same, read from agreed subblocks
//	blocks.go    what happens to the blocks that a bundle is in
//	slots.go     expiry, and what the pool forgets
//	cancel.go    Cancel
//	endings.go, tally.go, why.go  how the set agrees that a bundle has ended
//	submission.go  bundles from other operators
//	nonces.go    bundles that can never run because a nonce of theirs is used
//	reserved.go  transactions that must not run without their bundle
//	withheld.go  those of them that are in a page which has yet to be read
//	dropped.go   transactions of undone bundles, which mempools must drop
//	whole.go     no other bundle runs a part of an undone one
//	snapshot.go, frame.go, file.go  what is stored
//	store.go, copy.go, save.go, compact.go, load.go  how it is written and read
//	senders.go   which senders a start does not recover
//	archive.go, page.go, pageout.go, pagein.go, lookup.go  executed bundles that are only on the disk
//	unreadable.go  what happens while their pages cannot be read
//
// # The archive
//
// A batcher may post only every few hours, and all bundles since then can still lose their blocks. So Save moves all but
// the newest executed and safe bundles to pages: files that are written once, and deleted as a whole. A stub in memory
// finds each bundle, and says when it becomes safe. Pages repeat transactions that the ledger has too, because a snapshot
// replaces the ledger, and because its steps lack results, and parts of some bundles.
//
// An archived bundle never changes. When one has to, as after a reorg, its whole page comes back into memory. A bundle
// is durable in its new place before it leaves the old one, and if a crash leaves it in both, the pool's file counts.
//
// # Agreed endings
//
// The states above are this pool's. From protocol version 2 on, Status reports a bundle that has failed, expired, or was
// cancelled or replaced here as pending, until the set has ended it: see spec/endings.md. A record's standing says how far
// that has come. The set can also end a bundle that is pending here.
//
// # Half bundles
//
// An invalidation replaces the blocks of one chain, and the bundle's blocks on the others remain
// valid. All or nothing then means all: the builder completes such a bundle. So its expiry, which
// says when it may begin, does not end it while a block of its last execution is valid. It ends when
// it is executed or fails, when the other blocks are replaced as well and its expiry has passed, or
// when Config.UndoneRetention has passed since it was undone. An L1 reorg takes the chains back one
// by one: between the two calls of Replaced a bundle is half for a moment.
//
// # Reserved transactions
//
// The transactions of a bundle must not run alone, and a reorg of an engine puts those that were in
// replaced blocks back into its transaction pool. Reserved lists what a pool fill has to leave out:
//
//   - The transactions of every bundle of which an execution was replaced, those of its relay steps
//     included, until the bundle is settled or forgotten. An undone bundle is not forgotten while the nonce of an unmarked
//     transaction of its own is free. What was public before it ran is not reserved once it is undone.
//   - The transactions of every bundle that was executed in the slot that is filled, or in a later
//     one. Such an execution is not in the block below. Either it was replaced already, or Replaced is
//     still to be called: after an L1 reorg, or when a slot that was agreed on in part is given up. An
//     execution in an earlier slot is in the blocks below, where nonces keep its transactions out.
//   - Those that a waiting wallet transaction of the same sender and nonce has outbid.
//
// Transactions of bundles that were never in a block are not reserved. In a pool they are public, and a stranger who names
// somebody's public transaction in a bundle must not hold it up.
//
// # Fairness
//
// A slot has time for some bundles only, and an attempt that fails costs its sender nothing. So a
// bundle that was put off by its own fault comes after those that were put off less often. One that met
// a full block keeps its place. One whose attempts run out of time
// takes the most from the others, and fails at the third such attempt.
//
// Two pending bundles may have a transaction in common: searchers compete for a place after the same
// one. The first that is executed wins; the other then fails with the engine's reason. Limits per
// sender keep such competition small.
//
// # Parts, locks and I/O
//
// A Pool joins three parts:
//
//   - memory has all that the pool knows of bundles and chains, and does no I/O. Its lock, memory.mu, is the only one that
//     builders and Status need. Nobody holds it over a call to the disk or to a chain.
//   - store does all I/O on files. store.writing orders its writes, and is taken before memory.mu.
//   - admission has the settings for bundles that arrive, and asks the chains about them. It has no lock.
//
// A call that has to change archived bundles, such as Replaced after a reorg, first reads their pages without memory.mu. It takes
// effect when the last read has ended. Meanwhile other calls go on, and those that need the same page share the read. Only
// Reserved does not wait for another call's read: Withholds keeps that page's transactions out of fills instead.
//
// The pool reads no clock: the caller says which slot it is with Advance. After an L1 reorg slots are
// built again, so slots may go back.
//
// # How the set ends a bundle
//
//   - Leaders list failures, cancellations and replacements in their subblocks (slots/endings.go). Nobody can check them, so an
//     ending takes leaders with more than a third of the power: one of them is honest. Expiry follows the highest agreed slot.
//     Eviction ends nothing.
//   - Subblocks are public, and failed bundles are not. A tag stands for the bundle's hash, and the reason is encrypted with the
//     hash.
//   - The pool counts the last 256 heights (tally.go). The count is in the pool's file, because the ledger drops abandoned slots.
//     That file is synced before a sender sees an ending, or an acceptance. After a snapshot, the pool runs nothing that skipped
//     heights may have ended.
//   - A draft skips the bundles that the subblock before it lists, as that one may end them.
//   - Gossip carries a height with each bundle (submission.go), which tells a resent bundle from a late copy.
package bundlepool
