// Package superchain has what we know of the rest of the OP Stack. The code is in the packages below it:
//
//   - registry: the Superchain Registry, and the forks of L1 that op-geth lacks.
//   - upgrades: comparing forks with it, with clients and with other op-nodes.
//   - schedule: what happens to stored blocks when the time of a fork changes.
//   - crossing: the upgrade transactions with which a chain has crossed Lagoon.
//   - reverts: the errors of the interop predeploys, in words.
//   - ethbridge: the calls and logs of ether that passes between chains.
//   - daserver: the settings of op-node and op-batcher for a chain with Alt-DA.
//   - geth, reth: the settings of op-geth and op-reth, for init, devnets and tests alike.
package superchain
