import type { Chain, Hash, Hex } from 'viem'
import { BundleFormError } from './errors.js'
import { wholeNumber } from './input.js'
import { randomReplacementId } from './replacement.js'
import type { Bundle, BundleConditions, BundleItem, TransactionItem } from './types.js'

/** A chain, or its ID: a number, or one as files and environment variables have it, such as `'901'` and `'0x385'`. */
export type ChainOrId = number | `${number}` | Hex | Pick<Chain, 'id'>

/** As long as a bundle waits by default. */
export const defaultSlots = 25

/** The ID of a chain. Error: `BundleFormError`. */
export function chainIdOf(chain: ChainOrId): number {
  const given = typeof chain === 'object' ? chain.id : chain
  const id = wholeNumber(given)
  if (id === undefined || id > Number.MAX_SAFE_INTEGER)
    throw new BundleFormError(`${given} is no chain ID: expected a chain, or a number such as 901.`)
  return Number(id)
}

type ItemOptions = Pick<TransactionItem, 'mayRevert' | 'sync' | 'logs'>

/** Makes bundles step by step. Builders do not change: each method returns a new one, which is a {@link Bundle}. */
export type BundleBuilder = Bundle & {
  /** Adds a signed transaction. */
  transaction(chain: ChainOrId, signed: Hex, options?: ItemOptions): BundleBuilder
  /** Adds a step that executes on the chain the L2ToL2 messages which the items before it sent there. */
  relay(chain: ChainOrId): BundleBuilder
  /** Sets the first slot it may be executed in. */
  from(slot: bigint): BundleBuilder
  /** Sets the last slot it may be executed in, instead of a number of slots. */
  until(slot: bigint): BundleBuilder
  /** Sets for how many slots it may wait, the current one included, instead of a last slot. */
  within(slots: number): BundleBuilder
  /** Names it, so that it can be replaced by one of a higher bid under the same ID: see `signReplacement`. */
  replaceable(id: Hash): BundleBuilder
  /** Adds what must hold on a chain. */
  condition(chain: ChainOrId, holds: Omit<BundleConditions, 'chainId'>): BundleBuilder
  /** Has it come right behind a public transaction, on the chain of its first item. */
  behind(transactionHash: Hash): BundleBuilder
  /**
   * Sets the `rebate`: gives the sender of the first transaction up to so much wei of his gas fee back. The bundle
   * gets a random ID if it has none. Who pays signs it last: see `signReplacement`, which needs `until`.
   */
  givingBack(wei: bigint): BundleBuilder
}

/**
 * Starts an empty bundle.
 *
 * @example
 * const { bundleHash } = await client.sendBundle(
 *   bundle().transaction(901, signedSend).relay(902).transaction(902, signedSwap).within(5),
 * )
 */
export function bundle(): BundleBuilder {
  return builder({ items: [] })
}

function builder(b: Bundle): BundleBuilder {
  const { expirySlot: _, maxSlots: __, ...rest } = b
  const add = (item: BundleItem) => builder({ ...b, items: [...b.items, item] })
  const methods = {
    transaction: (chain: ChainOrId, transaction: Hex, { mayRevert, ...options }: ItemOptions = {}) =>
      add({ ...options, chainId: chainIdOf(chain), transaction, mayRevert }),
    relay: (chain: ChainOrId) => add({ chainId: chainIdOf(chain), relay: true }),
    from: (firstSlot: bigint) => builder({ ...b, firstSlot }),
    until: (expirySlot: bigint) => builder({ ...rest, expirySlot }),
    within: (maxSlots: number) => builder({ ...rest, maxSlots }),
    replaceable: (replacementId: Hash) => builder({ ...b, replacementId }),
    condition: (chain: ChainOrId, holds: Omit<BundleConditions, 'chainId'>) =>
      builder({ ...b, conditions: [...(b.conditions ?? []), { ...holds, chainId: chainIdOf(chain) }] }),
    behind: (follows: Hash) => builder({ ...b, follows }),
    givingBack: (rebate: bigint) =>
      builder({ ...b, rebate, replacementId: b.replacementId ?? (rebate > 0n ? randomReplacementId() : undefined) }),
  }
  return { ...b, ...methods }
}
