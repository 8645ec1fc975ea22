// Marks fix a bundle when it is signed. Where a program changes it afterwards, the SDK signs its own transactions again, but never
// for a bundle that gives their senders less: someone else may have put that together.
import { type Address, type Hash, type Hex, keccak256, stringify } from 'viem'
import { furthestSlot } from './expiry.js'
import { max, type Prepared, signAll } from './prepare.js'
import type { Bundle, BundleItem, BundleOptions } from './types.js'

/** How a marked bundle was signed. */
export type Signing = {
  bundle: Bundle
  prepared: (Prepared | BundleItem)[]
  gasOf: (item: number) => bigint
  envelope?: Address | undefined
  /** Whether it may get a later last slot: only if the program has set no deadline, and until the bundle is sent. */
  extensible: boolean
  /** The last slot with which it was sent. */
  sentUntil?: bigint | undefined
  /** As the program has them. They follow what is sent. */
  hashes: (Hash | undefined)[]
}

const mostKept = 1024
const signings = new Map<Hex, Signing>()

/** A `maxSlots` is a deadline too: a program that was held up must not trade at a stale price. */
export const hasDeadline = ({ maxSlots, expirySlot }: BundleOptions): boolean => maxSlots !== undefined || expirySlot !== undefined

export const hashesOf = ({ items }: Bundle): (Hash | undefined)[] => items.map((it) => it.transaction && keccak256(it.transaction))

export function remember({ bundle, ...signing }: Signing): void {
  const own = bundle.items[signing.prepared.findIndex((p) => 'item' in p)]?.transaction
  // The program may change the bundle in place.
  const copy = { ...bundle, items: bundle.items.map((it) => ({ ...it })), conditions: bundle.conditions?.map((c) => ({ ...c })) }
  if (own && !bundle.replacementId) signings.set(own, { ...signing, bundle: copy })
  if (signings.size > mostKept) signings.delete(signings.keys().next().value!)
}

const itemText = (it: BundleItem | undefined) => stringify(it && [it.chainId, it.transaction, !!it.mayRevert, !!it.sync, it.logs])
const termsOf = (b: Bundle) =>
  [...(b.conditions ?? []), b.firstSlot && { firstSlot: b.firstSlot }, b.follows].filter(Boolean).map((term) => stringify(term))

/** Finds the signing of a bundle that begins with the same items, and has at least the same terms. */
export function signingOf(bundle: Bundle, envelope?: Address): Signing | undefined {
  const signing = bundle.items?.map((it) => it?.transaction && signings.get(it.transaction)).find(Boolean)
  if (!signing || bundle.replacementId || (signing.envelope ?? envelope) !== envelope) return undefined
  const terms = termsOf(bundle)
  const kept = signing.bundle.items.every((it, i) => itemText(it) === itemText(bundle.items[i])) && termsOf(signing.bundle).every((t) => terms.includes(t))
  return kept ? signing : undefined
}

/** Returns the bundle with marks that fit it, as far as the SDK can make them. `expiry` counts slots from now on. */
export async function signedAgain(
  bundle: Bundle,
  expiry: (maxSlots: BundleOptions['maxSlots']) => bigint | Promise<bigint>,
  { envelope, trustClock }: { envelope?: Address; trustClock?: boolean },
): Promise<Bundle> {
  const signing = signingOf(bundle, envelope)
  if (!signing) return bundle
  const { items, maxSlots, ...terms } = bundle
  const before = signing.bundle
  const asked = BigInt(maxSlots === undefined && terms.expirySlot !== undefined ? terms.expirySlot : await expiry(maxSlots))
  const furthest = trustClock ? asked : furthestSlot()
  const latest = signing.extensible ? max(before.expirySlot!, furthest) : (signing.sentUntil ?? before.expirySlot!)
  const expirySlot = asked < latest ? asked : latest
  const options = { ...terms, expirySlot }
  if (expirySlot === before.expirySlot && items.length === before.items.length && stringify(termsOf(bundle)) === stringify(termsOf(before)))
    return { ...options, items }
  return { ...options, items: await signAll([...signing.prepared, ...items.slice(before.items.length)], signing.gasOf, { options, envelope }) }
}
