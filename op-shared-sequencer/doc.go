// Package sharedsequencer has no code. These are the packages below it, roughly from the bottom up:
//
//   - intent: what users sign for synchronous calls, and the router's addresses and errors. No I/O.
//   - threshold, envelope: threshold encryption; the wire format of an encrypted bundle. No I/O.
//   - sequence: slots, subblocks, steps and their kinds, bundles, seals: types, encodings and hashes. No I/O.
//   - protocol: protocol versions, the parameters that a set agrees on, and message framing. No I/O.
//   - engine: the execution interface and its RPC client. Implementations: embedded and stock (both on the sessions of local), second,
//     and enginefake for tests.
//   - executor: validity of executing messages, and the open slot's logs. history indexes the logs of sealed blocks.
//   - ledger: the durable log of agreed slots and of blocks made later; refilling engines.
//   - contradiction: the record of agreed blocks that L1 replaced, and of the bundles that this split.
//   - bundlepool, relay, refund: the life cycle of bundles; relay transactions; the policy for gas refunds.
//   - lane: the order, shares and status of encrypted bundles. keygen generates and reshares keys. No I/O.
//   - builder, doubt: building, checking and reporting each kind of step; what a leader holds back after a rejection.
//   - l1, plan: the view of L1; when the parts of a slot are made.
//   - chains: each rollup's driver, engine, lease, readiness and reconciler.
//   - slots, dryrun: the stages of a subblock; bundle simulation.
//   - sequencer: the state machine that a rotation drives. Its doc.go has its states, locks and call order.
//   - operators: the set, its genesis, changes and seats; signed subblocks; evidence.
//   - rotation: who leads: solo for one operator, cometbft for a set.
//   - sim: a seeded, single-threaded simulation with fault injection. voting models CometBFT's rules, and is tested against the
//     library.
//   - rpc, wallet, stream: sharedseq_*; RPCs for browser wallets, which read only public RPCs; Subblocks streams.
//   - statuspage, metrics, tracing, trouble, arrivals: observability, including current faults and the arrival times for audits.
//   - input, keyfile, durable, version: parsing of files and arguments; keys; crash-safe files; the build's version.
//   - testflags: flags of tests.
//   - cli, cmd: bin/op-shared-sequencer. cli/remote has the commands that need only the RPC, cli/program what all share, cli/setup
//     what init writes.
//   - audit, commands, exercise, overview: deprecated forwarders to cli.
package sharedsequencer
