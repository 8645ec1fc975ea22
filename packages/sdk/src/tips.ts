// Priority fees that pay for more than their own transaction.
import { max, type Prepared } from './prepare.js'
import type { BundleItem, Tips } from './types.js'

type Items = (Prepared | BundleItem)[]
type Used = readonly { item: number; gasUsed: bigint; chainId?: number; carrier?: boolean | undefined }[]

/** Tells items whose fees are left to the SDK. */
export const hasOpenFees = (p: Prepared | BundleItem): p is Prepared =>
  'item' in p && p.item.maxFeePerGas === undefined && p.item.maxPriorityFeePerGas === undefined

const chainOf = (p: Prepared | BundleItem) => ('item' in p ? p.item : p).chainId
const isRelay = (p: Prepared | BundleItem) => !('item' in p) && !!p.relay

/**
 * For a bundle that is not simulated. Each item may send a message, and a bridged transfer's relay uses about half of this.
 * The carriers of a remote write use almost all of it.
 */
export function guessGas(prepared: Items, limitOf: (i: number) => bigint): Used {
  return prepared.flatMap((p, item) => {
    const messages = prepared.slice(0, item).filter((before) => chainOf(before) !== chainOf(p)).length
    const own = { item, gasUsed: isRelay(p) ? 250_000n * BigInt(messages) : max(21_000n, limitOf(item) / 3n) }
    return ('item' in p ? p.item : p).sync ? [own, { item, gasUsed: 250_000n, carrier: true }] : [own]
  })
}

/** The wei that a bundle's room costs, and that the operator tips for its relays and carriers in full blocks. The same fees count for both. */
export function costsOf(prepared: Items, used: Used, tips: readonly Tips[]): { room: bigint; relays: bigint } {
  const costs = { room: 0n, relays: 0n }
  for (const { item, gasUsed, chainId, carrier } of used) {
    const p = prepared[item]!
    const { minimum = 0n, suggested = 0n } = tips.find((t) => t.chainId === (carrier && chainId ? chainId : chainOf(p))) ?? {}
    if (!isRelay(p) && !carrier) costs.room += gasUsed * suggested
    else if (suggested > minimum) costs.relays += gasUsed * suggested
  }
  return costs
}

/** The most wei that the priority fees which were left to the SDK can cost. */
export function openTips(prepared: Items, limitOf: (i: number) => bigint): bigint {
  return prepared.reduce((sum, p, i) => (hasOpenFees(p) ? sum + limitOf(i) * p.maxPriorityFeePerGas : sum), 0n)
}

/** Lowers those priority fees until they can cost at most an amount. */
export function withTipsUpTo(maxTips: bigint, prepared: Items, limitOf: (i: number) => bigint): Items {
  const tips = openTips(prepared, limitOf)
  if (tips <= maxTips) return prepared
  return prepared.map((p) => {
    if (!hasOpenFees(p)) return p
    const lower = (p.maxPriorityFeePerGas * maxTips) / tips
    return { ...p, maxFeePerGas: p.maxFeePerGas - p.maxPriorityFeePerGas + lower, maxPriorityFeePerGas: lower }
  })
}

/** Raises some items' priority fees until they pay an amount, and a tenth more: the bundle may use less gas when it runs. */
export function withFeesFor(wei: bigint, pays: (p: Prepared | BundleItem, i: number) => p is Prepared, prepared: Items, used: Used): Items {
  const gas = used.reduce((sum, { item, gasUsed, carrier }) => (!carrier && pays(prepared[item]!, item) ? sum + gasUsed : sum), 0n)
  if (wei === 0n || gas === 0n) return prepared
  const needed = (wei * 11n) / (gas * 10n) + 1n
  return prepared.map((p, i) => {
    if (!pays(p, i) || p.maxPriorityFeePerGas >= needed) return p
    return { ...p, maxFeePerGas: p.maxFeePerGas + needed - p.maxPriorityFeePerGas, maxPriorityFeePerGas: needed }
  })
}
