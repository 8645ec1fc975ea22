// Package gateway is an Ethereum RPC for each chain, at which ordinary calls and transactions may reach other chains.
//
// The chain's client says whether one does (trial.go). Only those take the sequencer's time: calls as queries, transactions as
// bundles. The gateway stores nothing but caches, so every operator gives the same answers, also after a restart.
//
//   - The router calls a fixed address before it reverts, so a remote call shows in the client's access list.
//   - The gateway measures what a transaction needs, and gossip takes that to the leaders. Both price it by the same code
//     (internal/market/fees/measure.go).
//   - The bundle pool is the mempool of remote transactions (bundlepool/lone.go). Each operator applies replacement by nonce to
//     what it receives, and keeps an outbid plain transaction out of its fills. So gossip, restarts, reorgs and endings are those
//     of bundles.
package gateway
