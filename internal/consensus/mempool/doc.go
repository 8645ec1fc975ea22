// Package mempool decides who gets the transactions that wait in an operator's execution clients.
//
// The clients gossip them over devp2p, but only with their trusted peers. Any other peer, such as a replica, gets only blocks. This
// package keeps those trusted peers in line with the set of operators:
//
//  1. Each node asks its clients for their keys, and tells its peers (gossip/clients.go).
//  2. It records what the nodes of operators, and their sentries, have told it (directory.go).
//  3. It has each client trust the clients of today's operators, and distrust those of former ones (client.go).
//
// A client's settings name trusted peers too, from the cards that init was given. Those stay trusted for as long as some operator has
// not named its client, because it runs an earlier release, or a client that op-node cannot ask.
package mempool
