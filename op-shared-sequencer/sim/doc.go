// Package sim runs a set of operators in one thread, on a clock of its own, from a seed. The consensus core, sequencer,
// executor, builder, bundle pool, lane, relayer and ledger are those of production. Engines, drivers, L1 and CometBFT are
// simulated, over a network that loses and delays messages and splits. Operators crash and lie. Everything that may go
// wrong goes wrong at random, and what must hold is checked all the time (check.go, timely.go) and at the end (end.go). The same
// seed gives the same run, event by event.
//
// # Time
//
// Only the event loop moves the clock. A call of the core that waits does not wait: its operator's clock goes ahead, and
// the operator takes in nothing else until the others have come to that time (clock.go). So calls do not interleave
// within one operator, except where the clock lets something happen on purpose. Races are found by go test -race.
// A node's timer is an event here, which calls the same tick of the sequencer (machine.go). A draft is built at once when it begins.
//
// # What is simulated
//
// Operators vote by CometBFT's rules (package voting). agreement.go does what CometBFT's network, log and key file do.
// Blocks carry the changes of the set that the plan has for them (set.go).
//
// About one seed in four has encrypted bundles (lane.go, lanecheck.go). Others have loads past the limits of a subblock
// (sizes.go), or operators whose settings differ for long (settings.go). Sets are at protocol version 1, at the newest, or
// change over (versions.go). From version 2 on, senders cancel bundles, send them again, and ask for their ends (endings.go).
//
// In some seeds a chain's owner posts blocks ahead of the clock, deep replacements, or nothing (owner.go). The other chains'
// blocks, deposits and bundles must stay punctual (neighbours.go).
//
// Others have several dependency sets, with bundles over them, and users and leaders who try messages between them (depsets.go).
//
// All operators have a node's credit, subsidy and policy for relays. In some seeds senders want more relays than the subsidy pays
// for (money.go), and wallets' transactions meet reorgs (wallets.go). Between restarts, honest leaders must keep to the budget, and
// what was called dropped must never run. After a reorg every operator must know where a bundle has run (executed.go).
//
// Slow clients take time for their calls, and each sequencer judges that as a node does (slow.go).
//
// In half of the seeds, voters run forecasts ahead of the proposals. Liars stream one thing and propose another (forecasts.go).
//
// Sequencers have the product's defaults. Some seeds draw other timings, uneven powers, other block times or batchers
// that post rarely, and have lasting differences meet liars, envelopes and slow clients (variety.go).
//
// No honest operator may do what the registry slashes: sign two subblocks for a height and view (checkSigned), or two
// statements for a height, also after a replay, or one with an earlier time or of a past epoch (states.go).
//
// The ledger is the real one on ledger.Memory, which loses what was not synced. Message history is in memory, with the
// contract of executor/history: that package's database allocates files that are too large for thousands of runs.
package sim
