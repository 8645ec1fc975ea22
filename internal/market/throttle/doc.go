// Package throttle carries op-batcher's limits (miner_setMaxDASize) from a chain owner's follower to the operators.
// The limits bind only what a leader chooses, so they never bear on whether a subblock is valid.
//
// A follower signs its batcher's limits with the chain's gossip key, for its own node ID. Only
// sentries pass them on, so they need no common clock. The limits lapse in the engine, so a crash of op-node leaves none behind.
package throttle
