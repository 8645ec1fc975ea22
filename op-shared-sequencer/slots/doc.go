// Package slots makes the slots of the set: from opening the next block of every chain to delivering the
// sealed blocks to the chains' drivers.
//
// A slot consists of subblocks, which the operators agree on one by one. A subblock passes these stages.
// The leader orders, the others check; a slot is stored and delivered with its last subblock:
//
//	open     the chains are leased, and their sessions opened or brought to what is agreed   lease.go, open.go
//	front    all run the bundles that were encrypted, and whose turn has come                 decrypted.go
//	order    the leader puts transactions into the blocks                                     lead.go
//	check    the others run them in the leader's order, and check what can be checked         check.go
//	seal     the results are stated or compared; the last subblock seals the blocks           seal.go
//	agree    the operators vote (package rotation); until then the result is a Candidate        candidate.go
//	store    the agreed slot is written to the bundle pool's file and to the ledger           store.go
//	deliver  engines store their blocks, drivers make them their heads, gossip spreads them   deliver.go
//
// Slot.make (make.go) has the stages up to the vote, for the leader and for the others. What is run and
// not agreed on is a Candidate: undoing it leaves no trace. A chain that cannot follow does not hold up the others;
// its reconciler (package chains) makes the block from the ledger later.
//
// A voter may have its engines run a leader's forecast before the proposal comes (headstart.go). The leader's times are in
// timetable.go, and what the planner learns from each subblock is in costs.go.
//
// stages.go says what each stage works with.
//
// One goroutine at a time works on a Slot's blocks, with its chains in parallel; Slot.mu guards what they share.
// Meanwhile another goroutine may commit the subblock before (Candidate.Commit, Announce).
//
// There are other slots: sequence.Slot is a timestamp, and executor.Slot has the logs.
//
// # Origins and checks
//
// Upstream's selectors propose an L1 origin for each chain. Every chain that can still use the oldest of them does, so that an L1
// reorg reverts the chains together. A chain whose origin is ahead keeps it, within the sequencer drift, until the other chains
// that are on time have reached it (origins.go). Upstream's builder makes the payload attributes.
//
// Voters execute the steps in their own sessions, under savepoints. The chains run in parallel, because only the validity of
// messages depends on other chains; voters check that afterwards, in the global order. To compare block hashes, every operator
// seals its blocks before it votes. The leader applies the voters' rules to its own subblock before signing it (admit.go).
//
// # Failures
//
//   - An L1 reorg affects an unsealed slot: all operators abandon its subblocks, and restart the slot at a later height
//     (Slot.Void, Slot.Abandon).
//   - Only some of a bundle's blocks are replaced: the leader reruns the items that are not in valid blocks (history.go
//     survivingItems).
package slots
