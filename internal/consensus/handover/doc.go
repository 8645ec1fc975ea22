// Package handover passes running chains from a solo operator, the first, to a new set.
//
// A quorum of the set does not need the first operator, so it would fork the chains if it began while that one still
// sequences, or on older blocks. The steps prevent both:
//
//  1. Each node starts with the set's settings, and stands by. It follows the chains as a replica, or goes on sequencing if it
//     is the first. Its consensus port only tells peers how it is doing (greeting.go), so all can be checked beforehand.
//  2. The first operator asks its node to stop. The Gate then ends the open slot, states the last blocks, and begins no other slot,
//     also after a restart. Withdrawing the request abandons the switch.
//  3. Each node receives those blocks as a Handover, waits until its clients have them (Clients.Awaited), and joins the set.
//
// The steps that a node has taken are files in its data directory (Dir). So they outlast a crash, and the settings need not change.
package handover
