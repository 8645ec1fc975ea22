// Package pace says which chains build, and by when. It does no I/O and reads no clock. It puts the rules of its neighbours
// together, and package limits has their constants. The figures below are those constants, and the default settings.
//
// # Which chains build
//
// There is one choice, lineup.Table.Choose. Normally it is the slot of the punctual chains whose next block is oldest. Three
// other kinds of work wait for a turn: a late chain that catches up, the finished block of a chain that is set aside, and a try
// of a chain that is left out. They go first in spare time, which lasts until the next slot's last fill begins, or for a finished
// block until its first. Without spare time the first two take turns with the punctual chains, once in a block time. A finished
// block or a try also goes first when it has waited for 3 s, and for the leader's rest after lost tries. Of several, the one goes
// that has waited longest.
//
// # How long a leader has
//
// Take a slot with the timestamp 10, blocks of 2 s and one subblock. Schedule gives the first and the third time:
//
//	 8.0   the leader may begin: one block time before the timestamp. Bundles run from here on
//	 9.7   the fill begins at the latest (FillLead). Spare time ends
//	 9.9   the subblock is due (SealLead): the leader cuts and seals it. Several subblocks are due at even distances before
//	12.15  the first round ends: a block time and 250 ms (--shared-sequencer.consensus.timeout-propose) after the due
//	       time, or after the last subblock if that came later
//
// That one deadline, turns.Pace.Round, covers the proposal and the voters' check. Each later round adds a quarter of the
// first one's length, up to a bound: here they take 2.25 s, 2.81 s and 3.38 s. The rotation ends a leader's own work a little earlier, so
// that its proposal can arrive, and gives only 20 ms to a leader that is skipped.
//
// A leader must not use all of its round every time: a turn that seals a slot earns one block time, any other turn its
// share of that, and a leader that has taken over a block time more than it has earned is skipped (package turns).
// A try gets less, as it must end before the others' fill (lineup.Choice.Until).
//
// # When a slow chain is set aside
//
// Each operator decides that for itself, in Watch and package slowness. A client's time counts only while a chain that builds
// with its chain is over 250 ms late. For a chain that builds alone, because it is set aside or leaders only try it, its own
// lateness decides. The client is pinged then, and whatever a ping takes beyond 80 ms adds to the chain's delay. A slot's own calls
// count too, but only once the set is block times behind, as their leader chooses how long they take (slowness.Load).
//
// The delay shrinks by a tenth of the time that passes. A chain is set aside when its delay is over 750 ms, and over four times that
// of the fastest chain that builds with it. So if all clients are slow, none is set aside.
//
// No other chain then waits for its client, and its blocks are made in the background, without bundles.
//
// # When it returns
//
// It returns after its hold: 5 s in which its client has not kept it late. The hold doubles with each relapse within ten minutes,
// up to 320 s. It also returns at once if all the other chains are over the 750 ms too.
package pace
