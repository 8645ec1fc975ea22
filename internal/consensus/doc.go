// Package consensus has how operators agree on subblocks, and prove what they have agreed on. The code is in the packages below it:
//
//   - agreed: the core: agreed state, its rules and encodings, audits. No I/O.
//   - participant: what a node does at each height, whatever carries the votes.
//   - gossip: the table of message kinds, their limits, peers and presence.
//   - mempool: which peers of an operator's execution clients get their transactions.
//   - forecast: the stream of a subblock that its leader is still building. No I/O.
//   - tape: an engine's session that has run a forecast, and repeats its answers for the proposal.
//   - signing: keys, their records, certificates and evidence.
//   - governance: what waits to change the set.
//   - handover: how a new set takes running chains over from a solo operator.
//   - snapshot: serving and fetching snapshots.
//   - certify: statements, their signatures and storage; proofs of receipts. Package client verifies them.
//   - stamp: the time in statements.
//   - merkle: the hash trees of certificates.
//   - blockstore: CometBFT's databases.
//   - backoff: a leader's pauses.
package consensus
