// Package proofs has what a chain's fault proofs and withdrawals need of a node. The code is in the packages below it:
//
//   - games: the chains' dispute games on L1, the flags of the programs that play them, and their migration to a shared factory.
//   - lockboxes: whether ether may pass between the chains of a dependency set.
//   - safeheads: moving the history of safe heads between nodes.
//   - readiness: whether a challenger can rely on a node, and whether a client keeps proofs.
package proofs
