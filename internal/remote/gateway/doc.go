// Package gateway is an Ethereum RPC for each chain, at which ordinary calls and transactions may reach other chains.
//
// An answer is that of one chain with all the contracts, or an error that says "try again". Only remote work takes the sequencer's
// time: calls as queries, transactions as bundles. The gateway stores nothing but caches, so every operator gives the same
// answers, also after a restart.
//
//   - The router calls a fixed address before it reverts. A trial watches for that, at this node's engine (front.go), or else
//     with the client's standard methods (standard.go).
//   - Pure functions turn that evidence into a verdict (verdict.go), and for a transaction into a route (route.go). Reads then
//     go on in local.go or remote.go, and transactions in take.go.
//   - Each chain has its own limits (link.go, large.go). retry.go decides how libraries learn that they may try again.
//   - The gateway measures what a transaction needs, and gossip takes that to the leaders. Both price it by the same code
//     (internal/market/fees/measure.go).
//   - The bundle pool is the mempool of remote transactions (bundlepool/wallettx.go). Each operator applies replacement by nonce to
//     what it receives, and keeps an outbid plain transaction out of its fills. So gossip, restarts, reorgs and endings are those
//     of bundles.
package gateway
