// Package safeheads moves a chain's history of safe heads between nodes.
//
// A dispute game is about what L1 had at one block. So op-challenger asks its node which L1 block made each L2 block
// safe, and which blocks were replaced as invalid. A node learns that only while it derives, and cannot derive old blocks
// again once their blobs have expired.
//
// A history moves in two steps, so that the receiving node may run or not:
//
//  1. A [Reader] walks back through a [Source], compares each record with L1 and with the chain, and leaves a file in the
//     node's [Dir].
//  2. The node calls [Dir.Import], which merges the file into its SafeDB and deletes it.
//
// If two sources name different L1 blocks for one safe head, the earlier block is kept, unless L1 has orphaned it.
//
// The SafeDB itself notices gaps, and refuses questions about them (op-node/patches). Upstream's does neither, so
// [Dir.HandBack] gives it only a history without gaps.
package safeheads
