// Package operators knows who takes part in a set: its genesis file, the governed state
// that agreed changes make of it, the signatures of leaders under subblocks, the durable
// state that keeps a leader from signing twice, and the evidence against one that did.
// It knows nothing of the agreement protocol. Keys and times are passed in.
//
// # The operator registry
//
// spec/registry.md has the rules.
//
//   - A bond alone gives no power. The joiner's node first claims its seat with both keys, once it has caught up. Its entry
//     already makes it a peer.
//   - All powers move together (seats.go). A slot may change at most a third of the voting power. Changing powers one by one
//     could give one operator a quorum.
//   - Nobody is raised to a third (shares.go), and a removal or a double vote bars an operator (bars.go).
//   - Certificates report back to L1. Each statement commits to the entries taken, and to each operator's points
//     (certify/standing.go). The contracts start an unbonding delay and divide fees on that evidence alone.
//   - A second registry adds a time to statements (internal/consensus/stamp), so that the set's own certificates contradict any
//     false one (internal/l1/stake/refute.go). Exits and pay still use the first verifier: a signer without a bond can stop the
//     second one, and must not lock money.
//   - Power moves slowly, and keys change at once (pace.go, successors.go).
package operators
