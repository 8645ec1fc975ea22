// A rollup's RPC may hear of a bundle a moment after an operator has reported it as executed. The next bundle is signed for one
// nonce only, so it waits for that RPC.
import type { Address, Client, Hash } from 'viem'
import { trustsClock } from './expiry.js'
import { accountKey, type Use, usesOf } from './nonces.js'
import type { Bundle, BundleStatus } from './types.js'

/** For how long after that report, in ms. It is no longer, as a reorg can take the nonces back. */
const patience = 2_000
const mostKept = 1024

const sent = new Map<Hash, Bundle['items']>()
let executed: { until: number; uses: Promise<Use[]> }[] = []

export function noteSent(client: Client, bundleHash: Hash, { items }: Bundle): void {
  // A network for tests is never late, and takes nonces back at each snapshot.
  if (trustsClock(client)) return
  sent.set(bundleHash, items)
  if (sent.size > mostKept) sent.delete(sent.keys().next().value!)
}

export function noteStatus(status: BundleStatus): BundleStatus {
  const items = sent.get(status.bundleHash)
  if (!items || (status.state !== 'executed' && status.state !== 'safe')) return status
  sent.delete(status.bundleHash)
  const uses = Promise.all(items.map((item) => (item.relay ? [] : usesOf(item).catch(() => [])))).then((all) => all.flat())
  executed = [...executed.filter(({ until }) => until > Date.now()), { until: Date.now() + patience, uses }]
  return status
}

/** Asks for an account's next nonce, and again while a bundle that has just been executed has used it. */
export async function freshNonce(chainId: number, address: Address, ask: () => Promise<number>): Promise<number> {
  let nonce = await ask()
  for (const { until, uses } of executed) {
    const own = (await uses).filter((use) => accountKey(use.chainId, use.address) === accountKey(chainId, address))
    while (Date.now() < until && own.some((use) => use.nonce >= nonce)) {
      await new Promise((resolve) => setTimeout(resolve, 100))
      nonce = await ask()
    }
  }
  return nonce
}
