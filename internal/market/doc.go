// Package market has who gets room in a block, who pays for it, and what is done for free. The code is in the packages below it:
//
//   - room: who gets the gas and DA bytes of a full block, and at what tip. No I/O.
//   - fees: what work needs, pays and costs. No I/O.
//   - gastoken: which parameters take a custom gas token for ether. No I/O.
//   - subsidy: how much ether operators may lose on carriers and relay steps. No I/O.
//   - outlay: what a slot has drawn from that, by the results that this node has.
//   - outcome: whether work that is priced is included, waits or has failed. No I/O.
//   - budget: size limits of subblocks and slots, the leader's target size, and each chain's share of it.
//   - credit: who may have unpaid work done.
//   - walletqueue: which wallet's transaction a leader searches next, and who answers for a miss. No I/O.
//   - quotes: the going tips and the budgets' levels, from operators to followers.
//   - intake: the allowance for large bundles.
//   - throttle: the batcher's limits, from followers to leaders.
//   - bundlegossip: how operators pass bundles on.
//   - fullpool: all that the makers of slots need of the bundle pool, and the adapter for another program's pool.
//   - mark: how transactions commit to their bundle.
package market
