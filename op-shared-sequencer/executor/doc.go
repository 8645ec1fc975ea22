// Package executor decides whether executing messages are valid. It has the logs of the slot
// under construction in their order over all chains, and reads older logs from the chains'
// history. It applies the rules of the OP Stack interop specification (see Rule). The leader and
// the followers run the same code on the same order. The verdicts equal those of upstream's
// op-supernode on the resulting blocks, and are stricter where RuleDeclared and RuleOrder say so.
//
// The executor reads no clock, starts no goroutine that outlives a call, and keeps nothing in
// memory that grows with the cross-safe history.
//
// # Failures
//
//   - Other chains have executed messages of replaced blocks: they will be replaced too. Until then leaders and mempools refuse
//     their newer messages, or the chains would invalidate each other in turns. An operator forgets this at a restart
//     (doomed.go).
//   - Operators see an external chain differently: they vote by their own view. A leader that loses a round leaves external
//     messages out, with a back-off (external.go, internal/messages/external).
//   - The chains of a dependency set have separate lockboxes: leaders leave out what relays ether, and vote as before (ether.go).
package executor
