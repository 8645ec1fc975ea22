// Package gossip carries the messages between nodes that are not CometBFT's: a table of their kinds, the reactor that
// applies it, the list of peers, and who is connected. CometBFT's mempool takes several times as long, and gives messages an
// order that nobody needs.
//
// One entry in an operator's peers both admits a follower and restricts it. It gets only the kinds of gossip whose rows say so
// (kinds.go).
//
// A sentry is trusted for liveness only. It passes on heartbeats that operators' nodes sign (sentries.go), and has its operator
// sign snapshots.
package gossip
