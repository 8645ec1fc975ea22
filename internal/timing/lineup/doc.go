// Package lineup decides which chains get a block in the next slot. Leaders, voters and a solo operator all follow it. It does
// no I/O and reads no clock.
//
// Chains should be built together, because bundles need that. But an operator can vote for a slot only if it can build all of
// its chains, and clients fail one by one. So the set has to go on without some chains, though never at one operator's will.
//
// # The table
//
// Each operator keeps its own Table, which is never agreed on. It has a row for every operator, with the chains that this one
// is believed to build. A group of chains "fits" if the rows of a quorum, over two thirds of the power, contain all of it:
//
//	          chain 1  chain 2  chain 3
//	alice        x        x        x      {1, 2} fits: alice, bob and dave
//	bob          x        x               {1, 3} fits: alice, carol and dave
//	carol        x                 x      {1, 2, 3} does not, so each timestamp takes two slots
//	dave         x        x        x
//
// A leader takes the chains whose next block is oldest, and adds them to its slot while they fit. A voter refuses a slot to which
// it could add a due chain that no other has overtaken (Table.overtaken), unless it is lenient (Table.lenient).
//
// # When a chain is left out
//
// A chain is left out when it does not fit even alone, or when we cannot build it and see nobody else do so. Any other is
// "alive", though it still misses the slots in which it is not due, or does not fit the group. A row loses a chain in these ways:
//
//	cause                                                       row             ends with
//	an operator's precommit does not list it, or it is offline  that one's      a precommit that lists it
//	it is not ready here                                        our own         its being ready
//	strike: it is listed, but our lost proposal got no prevote  that one's      its vote for an agreed block of the chain
//	strike: the set has agreed on a block that we refused       our own         our vote for such a block
//	our own build of it fails                                   all             an agreed block of the chain
//
// A loss usually takes effect only after the grace (--shared-sequencer.chain-grace). Until then all chains wait, so that a
// client's hiccup splits no slot. There is no grace where waiting cannot help: for a chain that is Off, late or ahead of the clock,
// for an engine that is down at our start, for a certain failure, when we are outvoted, for a suspect's strikes, for an
// operator's first list, and after a split slot.
//
// # When it comes back
//
// Lists travel with every commit, so a chain without strikes or a failure fits again as soon as a quorum lists it. But a strike
// lasts until its operator votes for the chain, or admits to lacking a struck one. And no lists arrive in a stall. So leaders
// make "tries": they propose a chain that does not fit. A chain that has come back is "late", and catches up in slots of its
// own. Both use "spare time", in which the punctual chains' next slot does not need the operators yet. Without spare time they
// still get a turn now and then. The same rule gives turns to the blocks that a chain makes in the background while it is set aside.
//
// # What a liar can do
//
// An operator with less than a third of the power cannot keep out a chain that an honest quorum builds, which fits without its
// row. Nor can it get others struck, because only our own proposals strike them. While an honest quorum builds all chains, it
// can only waste its own turns, or omit chains from them: overtaken ones, or any while the voters are lenient.
//
// If honest operators lack chains, so that its vote is needed, it can do more:
//
//   - Its row helps to decide which groups fit. Above, carol can lead {1, 3}, and so part chain 1 from chain 2.
//   - It can list a chain and then refuse it. That keeps out what cannot be built without it, and stalls the set for the grace,
//     which makes voters lenient. After twice in a minute it is a suspect, whose row counts only for single chains as long as
//     the other operators are a quorum.
//
// # Files
//
//	votes.go                          what consensus reports
//	table.go chain.go row.go loss.go  what is remembered
//	lists.go rounds.go                how lists, and the ends of rounds, change that
//	fit.go ahead.go                   which chains fit, and which are punctual, late or ahead of the clock
//	leader.go voter.go                the two rules
//	standing.go                       what the status shows
package lineup
