// Package solo is the rotation of a set with one operator. The operator always leads, and its
// subblocks are agreed on once they are on its disk.
//
//   - A solo operator stops mid-slot: each subblock is in a log before it is committed. At a stop, or at the start after a crash,
//     a subblock with deferred seals closes the slot, and the reconcilers make its blocks (rotation/solo).
//   - A solo operator's disk is full: each write takes its room from a reserve file (durable/reserve.go).
package solo
