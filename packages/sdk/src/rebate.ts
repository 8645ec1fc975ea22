// Who pays for gas that a bundle gives back, and his signature.
import { type Client, isAddressEqual, type LocalAccount } from 'viem'
import { getBlock } from 'viem/actions'
import { getSharedSequencerStatus } from './actions.js'
import { defaultSlots } from './bundle.js'
import { BundleFormError } from './errors.js'
import { slotsFrom, trustsClock } from './expiry.js'
import type { Prepared } from './prepare.js'
import { randomReplacementId } from './replacement.js'
import { hasOpenFees } from './tips.js'
import type { BundleItem, BundleOptions } from './types.js'
import type { Item } from './unsigned.js'

export type Payer = Pick<LocalAccount, 'address' | 'signMessage'>

/** Who pays for the rebate: not the sender of the first item, who gets it. */
export function payerOf(items: readonly Item[]): Payer {
  const accounts = items.slice(1).flatMap((item) => ('account' in item ? [item.account] : []))
  const [account] = accounts
  if (!account)
    throw new BundleFormError('Nobody is known who pays for the rebate: set payer to the account that signed a transaction after the first.')
  if (accounts.some((a) => !isAddressEqual(a.address, account.address)))
    throw new BundleFormError('Several accounts sign the bundle, and one pays for the rebate: set payer to that account.')
  return account
}

/** Tells items whose priority fee can be raised, so that the payer pays for the rebate with it. */
export function paidBy(payer: Payer): (p: Prepared | BundleItem, i: number) => p is Prepared {
  return (p, i): p is Prepared => i > 0 && hasOpenFees(p) && isAddressEqual(p.item.account.address, payer.address)
}

/** The options of a bundle that its owner signs. His signature covers the last slot, which the node would choose otherwise. */
export async function ownedTerms(
  client: Client,
  { maxSlots = defaultSlots, ...options }: BundleOptions,
  chains: readonly Client[],
): Promise<BundleOptions> {
  const replacementId = options.replacementId ?? randomReplacementId()
  const expirySlot = options.expirySlot ?? (await lastSlot(client, chains, BigInt(maxSlots)))
  return { ...options, replacementId, expirySlot }
}

/** The last of a number of slots, the current one included. There is one for each block of the fastest chain. */
async function lastSlot(client: Client, chains: readonly Client[], slots: bigint): Promise<bigint> {
  if (chains.length === 0)
    throw new BundleFormError('The last slot of the bundle is not known: set expirySlot, or give a client in chains.')
  const [{ slot }, ...times] = await Promise.all([getSharedSequencerStatus(client), ...chains.map(blockTime)])
  return slotsFrom(slot, slots, Math.min(...times.map(Number)), trustsClock(client))
}

/** Seconds between the blocks of a rollup. */
async function blockTime(client: Client): Promise<bigint> {
  const { number, timestamp } = await getBlock(client)
  if (number === 0n) return 1n // it has just begun
  return timestamp - (await getBlock(client, { blockNumber: number - 1n })).timestamp
}
