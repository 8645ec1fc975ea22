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
// [Read] only looks, so that check-config can use it beside a running node.
package verifiers
