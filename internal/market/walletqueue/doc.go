// Package walletqueue decides which wallet's transaction a leader searches next, and who answers for that search.
// spec/policy.md#wallets-transactions states the rule. It does no I/O and reads no clock.
//
// A leader must search for a transaction's remote calls before it can include it. A miss is a search that ends without inclusion,
// because the transaction turns out to need what the leader cannot give now: a chain, room, the subsidy or time.
//
// Only inclusion charges a transaction, and inclusion runs it. So a tip means something only if its sender has paid such a tip
// before, or if a miss runs alone. Every search therefore has a [Cover], and these promises hold:
//
//   - A miss runs alone only if its needs have doubled or reach a new chain, its sender has no ticket for its tip, and the
//     allowance is spent.
//   - To keep out a transaction that binds or has a ticket, strangers must outbid it on its own chain, and pay.
//   - In a full queue, light transactions get half of their chain's time, unless the others bid over ten times as much.
//   - Searches that nobody pays for take at most a quarter of a leader's time.
//   - Failed sketches are nobody's miss. Beyond what other sketches save, they take a sixteenth of a leader's time ([Sketches]).
//   - In a lasting flood there is a going tip, which gateways quote.
//
// A [Queue] lasts as long as its leader. Each pass over the waiting transactions has a [Line].
package walletqueue
