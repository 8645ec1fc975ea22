// The last slot that marks commit to.
import type { Client } from 'viem'
import { defaultSlots } from './bundle.js'
import { BundleFormError } from './errors.js'
import { wholeNumber } from './input.js'
import { fromRpcStatus, request } from './rpc.js'
import type { BundleOptions } from './types.js'

/** A set that catches up passes its slots in moments, so the default counts from this machine's clock, up to so many seconds later. */
const mostLate = 120
/** Seconds by which a slot may be ahead of that clock, and that it may last. */
const mostEarly = 120
const longestSlot = 12

const now = () => Math.floor(Date.now() / 1000)

/** Whether the program has set `trustClock`. An operator's own claim to be a network for tests must never count. */
export const trustsClock = (client: Client): boolean => 'trustClock' in client && client.trustClock === true

/** No operator takes a bundle that lasts longer. */
export const furthestSlot = (): bigint => BigInt(now() + 600)

/** An operator's slot could otherwise keep signatures valid for a year. Error: `BundleFormError`, which names the remedy. */
export function checkClock(slot: bigint, trustClock: boolean, remedy: string): void {
  if (trustClock || slot <= now() + mostEarly) return
  throw new BundleFormError(
    `The operator's slot is ${Number(slot) - now()} s ahead of this machine's clock: set the clock, ${remedy}. ` +
      'On a network for tests, use publicActionsSharedSequencer({ trustClock: true }) (changelog of v0.2.0, step 3 for apps).',
  )
}

/** Counts slots from an operator's. Error: `BundleFormError`. */
export function slotsFrom(slot: bigint, slots: bigint, slotSeconds: number, trustClock = false): bigint {
  checkClock(slot, trustClock, 'ask another operator, or give expirySlot')
  return slot + (slots - 1n) * BigInt(Math.min(slotSeconds, longestSlot))
}

/** Turns `maxSlots` into the last slot. */
export async function expiryOf(client: Client, maxSlots: BundleOptions['maxSlots']): Promise<bigint> {
  const slots = wholeNumber(maxSlots ?? defaultSlots)
  if (!slots) throw new BundleFormError(`maxSlots is ${maxSlots}: expected a whole number, 1 or more.`)
  const { slot, slotSeconds = 1 } = fromRpcStatus(await request(client, 'sharedseq_status', []))
  const trustClock = trustsClock(client)
  const late = maxSlots === undefined && !trustClock ? Math.min(Math.max(now() - Number(slot), 0), mostLate) : 0
  return slotsFrom(slot + BigInt(late), slots, slotSeconds, trustClock)
}
