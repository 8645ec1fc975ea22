// Package verifiers lays out op-node's data directory for several dependency sets.
//
// op-supernode never reads who is in a set: it verifies all chains that it is given as one. So each set gets an
// op-supernode of its own, whose verifier of messages needs a directory for its results and logs. No file ever moves:
//
//	VerifiedAtTimestamp.db, chain-<ID>/   the first verifier, where a stock op-supernode has it too
//	sets/<lowest chain>/                  the same files, for each later one. Its logs say whose it is, and not its name
//	dependency-sets.json                  the sets of the last start
//	root-set.json                         whose super roots the RPC's root serves
//
// The RPC's root never passes to another set: once its set has left, it answers 404 until that set returns. As long as no
// chain has Lagoon or shares a set, the root and each set's path cover all chains, as op-supernode does.
//
// A super root covers the chains that the node verified at its timestamp, so a chain that joins is in no earlier root. A node
// knows only the changes that it has seen itself. For earlier timestamps, it assumes the oldest set that it knows.
//
// With several sets, the supernode_* metrics have the label dependency_set, which is the set's lowest chain.
//
// [Read] only looks, so that check-config can use it beside a running node.
package verifiers
