// Package handover passes running chains from a solo operator, the first, to a new set.
//
// A quorum of the set does not need the first operator, so it would fork the chains if it began while that one still
// sequences, or on older blocks. The steps prevent both:
//
//  1. Each node starts with the set's settings, and stands by. It follows the chains as a replica, or goes on sequencing if it
//     is the first. Its consensus port only answers peers (greeting.go), so all can be checked beforehand.
//  2. The first operator asks its node to stop. The Gate then ends the open slot, states the last blocks, and begins no other slot,
//     also after a restart. Node.HandOver makes a Handover of those blocks.
//  3. Each node receives it (Node.TakeOver), waits until its clients have the blocks, and joins the set (Standby.Join).
//
// A file cannot be taken back, so each node decides which ones count. It records one random ID, and joins only with a Handover
// that repeats it. When the first operator asks it to void, it records a new ID. That voids every earlier hand-over, also
// one that the first operator has forgotten. A node that has decided to join voids nothing.
//
// The first operator sequences only after a void that leaves no quorum with a valid hand-over:
//
//	it goes on after  and needs a void by                    see
//	a stop            every peer                             Node.Abandon
//	a start           peers with over a third of the power   Permit
//
// Once a node has joined, the only way is forward. Node.HandOver can then be repeated, and has the present blocks and IDs.
//
// The steps that a node has taken are files in its data directory (Dir). So they outlast a crash, and the settings need not change.
// search_test.go draws all these steps, and their faults, in any order.
package handover
