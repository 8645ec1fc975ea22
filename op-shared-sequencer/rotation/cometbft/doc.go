// Package cometbft is the rotation of a set of operators that need not trust each other. CometBFT
// runs in this process and agrees on the subblocks, one at each height. The leader of a height signs
// and proposes a subblock, the others verify it, and it is committed when operators with more than
// two thirds of the power have voted for it.
//
// This package adapts CometBFT to the packages under internal/: agreed has the rules, participant drives the machine, and
// gossip, signing, governance, snapshot and blockstore own their state. Its files are CometBFT's calls (app.go, proposal.go,
// extension.go, evidence.go, commit.go, pace.go), what is observed (status.go, quorum.go, tally.go, watchdog.go), and the exported API.
//
// This package executes nothing: the machine does. The state follows from agreed blocks alone. So a
// node that starts again repeats the heights after the last slot in its ledger, and has the same state
// as before.
//
// # CometBFT's calls
//
//   - PrepareProposal calls Propose, and signs the subblock with its operator key (operators.Signer).
//   - ProcessProposal checks the proposer and its signature, then calls Verify.
//   - FinalizeBlock calls Advance, and executes nothing. The app hash covers the subblock, and the operator set with its
//     parameters.
//   - Commit calls Commit. Each slot is stored with its votes, so the ledger alone proves who agreed on what (cli/audit).
//   - Info reports the ledger's last slot boundary, so that a restart replays the open slot's subblocks.
//
// # Rounds
//
//   - After each commit, CometBFT's commit timeout is set to the time until the next cut. The next leader builds its subblock
//     while the set votes on the current one, unless that one seals the slot.
//   - Only the leader sends a block. The others relay its parts to a node that asks, or that lacks a link to some leader
//     (internal/consensus/gossip/told.go).
//   - One chain's failure does not halt the others. Votes list the chains that their operator can build on. A leader with a
//     broken engine passes its turn at once. A chain without a quorum is left out after the grace period. If that happens
//     mid-slot, its seal is deferred: the agreed content determines the block's hash, and the chain's next opening states it.
//   - A locked subblock can become invalid between rounds, through an L1 reorg, an invalidated parent, a returning chain or a
//     clock change. Operators locked on it vote for nothing else, which would halt the set. So the others vote for it too, on the
//     strength of the prevotes that caused the lock (rotation.Vouched). The set commits the invalid subblock, then abandons it.
//     The rule keeps no state, so restarts do not affect it.
//   - A round has one deadline for the proposal and its check, and a leader that takes more than its share of the time is
//     skipped (internal/timing/turns).
//   - After three misses in a row, a leader gets a shorter propose timeout until it has voted for a while
//     (internal/consensus/agreed/turns.go). The rule reads only agreed blocks, and timeouts affect only liveness. The operator
//     keeps its voting power, because the set would otherwise tolerate fewer dishonest operators.
//   - One signature per round. Two signed subblocks for one height and round prove equivocation, even to a contract
//     (SubblockEvidence.sol). The sign state is on disk before a signature leaves the process. A leader whose turn recurs builds
//     anew, with only what the rules force into the subblock.
//   - After a lost round a leader holds back whatever may have been the cause. sequencer/setbacks.go says what.
//   - A block's validity depends only on agreed state. Nodes differ in the old blocks that they have, and CometBFT stops at a
//     committed block that it calls invalid. So only voters judge evidence of double votes, and never refuse what they cannot
//     check (evidence.go).
//   - The protocol version and its parameters are agreed state. Approvals of new ones travel by gossip until one sealing subblock
//     carries them all (internal/consensus/governance/amendments.go). The sequencer then gets them as rotation.Terms, and each
//     slot keeps the slots.Rules that it was opened with. Peers announce their releases and settings (announce.go).
//   - If a consensus goroutine exits or a call hangs, the process exits with the reason. A restart resumes from the ledger.
package cometbft
