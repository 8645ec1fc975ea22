// Package messages has what the sequencer does for asynchronous messages, beyond checking them. The code is in the packages below it:
//
//   - relays: how a leader relays the messages of plain transactions.
//   - backlog: the messages that wait for a relay, found in receipts and the messengers' storage; the relayer's funds.
//   - external: following the chains that others sequence.
//   - depsets: which chains can exchange messages.
//   - transfers: ether and tokens that leave a chain, and which of them can never arrive.
//   - verifiers: where each dependency set is verified and served.
package messages
