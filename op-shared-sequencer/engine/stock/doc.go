// Package stock builds blocks in this process, on op-geth's EVM, over the state of an unpatched execution client. The
// client is used by its specifications alone: the JSON-RPC to read, the Engine API to make and store blocks. It makes the
// block of the list of transactions that was run here, so two implementations judge each block.
//
// The client's pool decides which transactions there are. The settings of its miner do not hold for these blocks, because it
// is only given complete lists: see SetMaxDASize, SetMinTip and SendConditional.
//
// # Blocks
//
// The leader's client builds the block from the list of transactions that op-node has run. Its seal states the two roots that
// op-node cannot compute, so a voter completes the header from its own execution, and its client only validates the block with
// engine_newPayload. If the hash differs or the client refuses, the voter has the block built too, which tells a false proposal
// from a difference between the two EVMs (seal.go).
//
// op-node mirrors the client's mempool by polling, which costs less than a message for each transaction (news.go). While the
// mempool is empty, a subscription replaces the polls (idle.go).
//
// # State
//
// Sessions on an unpatched client read its state through a cache (layers.go). One reader keeps the round trips few, for every
// transaction (runner.go):
//
//  1. After four misses it interrupts the transaction, and undoes it.
//  2. It rehearses that transaction and the following ones on the block so far, with zero for missing values (scout.go). If keys
//     depend on missing values, the client traces the transaction instead (trace.go).
//  3. It fetches the keys in batches (fetch.go), and runs the transaction again.
//
// This only fills the cache, so operators get the same results whatever they have cached. Reading ahead runs new transactions
// through the same reader, in a block that is thrown away (ahead.go). Fills, plain bundles and relays may give up with
// engine.ErrCold; the transaction is then read in the background (cold.go). Agreed steps, decrypted bundles and deposits always
// run to the end. So their senders can delay a slot with keys that depend on each other and differ between a trace and the block,
// such as keys derived from the sender's balance after the L1 fee. Nobody pays for the attempts that give up.
//
// # Users
//
// A gateway's trials (front.go) and simple calls (call.go) run on the same cache. They reach the client by a connection of their
// own (users.go), on which they share requests (shared.go). Calls run here only at a head for which a sample has had the client's
// result (callable.go).
//
// # Differences
//
//   - Two clients execute a block differently: operators that notice do not vote. Leaders retry each transaction after a
//     different delay, which isolates the offending one (doubt).
//   - The cause is a deposit, or agreed already: the execution client's block is canonical, and messages and bundles are read
//     back from it. If the client rejects a committed transaction, the block becomes deposits-only (seal.go, slots/seal.go).
//   - An unpatched client has another state after a block: op-node finds that in the background, and discards its cache
//     (audit.go).
package stock
