// Package gateway is an Ethereum RPC for each chain, at which ordinary calls and transactions may reach other chains.
//
// An answer is that of one chain with all the contracts, or an error that says "try again". Only remote work takes the sequencer's
// time: calls as queries, transactions as bundles. No answer depends on what a gateway stores, so every operator gives the
// same ones, also after a restart.
//
//   - The router calls a fixed address before it reverts. A trial watches for that, at this node's engine (front.go), or else
//     with the client's standard methods (standard.go).
//   - Pure functions turn that evidence into a verdict (verdict.go), and for a transaction into a route (route.go). Reads then
//     go on in local.go or remote.go, and transactions in take.go.
//   - Each chain has its own limits (link.go, large.go). retry.go decides how libraries learn that they may try again, and
//     troubles.go for how long a batch is repeated for one of its calls.
//   - eth_simulateV1 goes to the client (simulate.go). If that shows a remote call, package pinned runs all its calls (preview.go).
//   - The gateway measures what a transaction needs, and gossip takes that to the leaders. Both price it by the same code
//     (internal/market/fees/measure.go).
//   - The bundle pool is the mempool of remote transactions (bundlepool/wallettx.go). Each operator applies replacement by nonce to
//     what it receives, and keeps an outbid plain transaction out of its fills. So gossip, restarts, reorgs and endings are those
//     of bundles. One that has shown no remote call is renewed for as long as a mempool would keep it (renew.go).
//   - A hash means that a leader can get the transaction. So a node without a way to the leaders refuses all (Config.Leaderless),
//     and a follower whose client does not forward refuses those for the mempool (forwarding.go).
//   - A transaction that waits in the mempool is not tried again. One below the base fee is tried among the simulations (payers.go).
//   - While leaders hold the ether of a dependency set, its gateways refuse what bridges any (ether.go).
//   - A transfer of ether or tokens that can never arrive is refused, also if a contract makes it (transfers.go).
//
// # When a transaction goes to the mempool
//
// The mempool is that of the chain's execution client, which this package calls the client. The first case that applies decides
// (routeOf):
//
//  1. It is remote, or replaces a transaction at the sequencer: the sequencer takes it, or it is refused.
//  2. Its verdict is unknown, and it has not succeeded in a trial at an existing contract: the same.
//  3. Its verdict is unknown, as behind a nonce gap, but a trial has succeeded and its nonce is at most maxEarlier ahead: it goes to
//     the mempool only if this node is behind or the sequencer refuses it.
//  4. Its sender has others at the sequencer: as in 3, but it also goes to the mempool if it follows or replaces one there, or
//     it would only wait at the sequencer's going tip (server.checkTip).
//  5. Any other goes to the mempool, even if it reverts. That is the usual way of a plain transaction.
//
// In 3 and 4, a transaction that has not gone to the mempool is measured, and counts as remote if that shows a remote call
// (server.sequence). The gateway also refuses it as a mempool would: for its nonce, funds, fee cap or the minimum tip (server.admit).
//
// A plain transaction or a cancellation that replaces one in each pool goes to both, if the sequencer takes it. A conditional
// transaction is refused in 1 and 2, and otherwise goes to the mempool. The client also gets what the gateway cannot decode, and
// reports the error.
//
// # What a trial costs
//
// A transaction is tried without fees, at the next block's time. While a block has subblocks, the engine also tries it at the time
// of the block after. Once a minute, the gateway checks with eth_newBlockFilter whether its client is this node's engine.
//
//   - If the engine is our op-geth, one call on its authenticated port tries and submits a transaction, or answers a plain eth_call.
//   - If the engine is unpatched, op-node tries a transaction on its cached state, and submits it. It runs a simple eth_call
//     there too (simple.go). Any other at the newest block takes one batch: that block's number, an access list and the call (batch.go).
//   - At any other client, a transaction takes an access list, two simulations, a third for its transfers, and the submission. A read takes the first three
//     requests one after the other.
//
// A function whose code has no call needs no access list. If a list is refused or takes over 250 ms, the gateway asks eth_simulateV1.
package gateway
