// Package synccall has the leader's transactions that execute an intent, or bracket a transaction which calls other chains:
// the carriers. It has how a leader finds the plan that they share, and how others read it. spec/sync-calls.md is its specification.
//
//   - One search serves both routers (discover.go). engine.Probe runs a chain's part, and stops where the router says what the
//     tape lacks. Each run starts from the beginning, so the work is quadratic in the calls, and has a limit in gas.
//   - A leader first tries what a gateway's search has found, and searches only if that fails (sketch.go).
//   - A bracket includes the chains that it calls (builder/plans.go). If one has no block in the slot, the bundle waits for a
//     slot that has it.
//   - Voters do not repeat the search. They run the carriers like any steps, check that these are exactly those of one plan
//     (check.go), and merge their logs (executor/together.go). Only there may a step execute a message of a later one.
//   - A partly lost plan is never repaired. After a reorg it is searched for anew. After an invalidation it waits until its other
//     blocks are replaced too.
//   - Simulations are the same search. Those of intents have a sender whose signatures nobody checks (builder.Attempt.Estimate).
//     The gateway's calls take each chain at its newest state, whatever its block time (dryrun/query.go), or at a named block
//     (internal/remote/pinned).
package synccall
