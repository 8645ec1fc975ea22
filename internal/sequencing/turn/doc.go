// Package turn says what an operator is doing for the next subblock, and what it does after each event. It does no I/O and
// reads no clock. An event is a method in ahead.go or calls.go: one step, which changes the state and may return an Order
// for package worker.
//
// # What is built on what
//
// Subblocks form one sequence, and Turn.Agreed is the newest that the operators have agreed on. Unless that has sealed its slot,
// the slot is open. On top of it there may be a candidate: a subblock that this operator has proposed or accepted, and on which
// the operators vote. On top of that, the operator may already work on the next subblock.
//
//	agreed ◀── candidate (or none) ◀── work ahead (or none)
//
// Work ahead can build on a candidate only if that leaves its slot open, and no encrypted bundle waits for the votes.
//
// # Phases
//
// An operator is in exactly one Phase. In the first five it works ahead, or not at all. In the last three it answers a call
// of the rotation, which makes one call at a time.
//
//	phase        the operator                             event                           next phase
//	Idle         has no work                              Lead: it leads next             Drafting
//	                                                      Streamed: the leader forecasts  Following
//	Waiting      leads next, but no slot can begin yet    Resume: one can                 Drafting
//	Drafting     builds its subblock, or has built it     Failed: no slot can begin yet   Waiting
//	                                                      Failed: for another reason      DraftFailed
//	                                                      Adopt: the rotation takes it    Idle, with a candidate
//	DraftFailed  keeps the error for the rotation         Dismiss: the rotation has it    Idle
//	                                                      Lead, Streamed                  as from Idle
//	Following    runs the leader's forecast               Lead: that leader has gone      Drafting
//	                                                      Failed                          Idle
//	Building     builds its subblock, having no draft     Proposed, Answered              Idle, with a candidate
//	Checking     runs another leader's subblock           Accepted or Refused, Answered   Idle, with a candidate or none
//	Committing   takes in an agreed subblock              Committed, Answered             Idle, with a new Agreed
//
// The rotation's Propose is Ask, and then Adopt or Dismiss if there is a draft. Otherwise it is Build, which may fail and leave no
// candidate. Its Verify is Check. The sequencer's timer sends Resume. Clear and Stop lead from the first five phases to Idle.
//
// The events Build, Check and Commit lead from any of the first five phases to one of the last three. They end the work ahead
// and take it back. Build and Check take back the candidate too, as does the Commit of another subblock. There are three
// exceptions:
//
//   - Check keeps the work on a forecast if the proposal continues it. To check the candidate again does nothing.
//   - Work ahead goes on through the Commit of the candidate that it builds on, unless that replaces an open slot. The phase
//     does not change.
//   - The block of a chain that is set aside is made by that chain's own worker. Offered makes it the candidate without ending
//     a draft that builds on Agreed, and a solo operator's draft also goes on through its Commit.
//
// Lead or Streamed during a call takes effect with Answered, unless the call has changed what the work would build on.
//
// Package pace says which chains a subblock has, and how much time there is for it.
package turn
