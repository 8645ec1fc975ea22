import { bytesToHex, type Hash, type LocalAccount } from 'viem'
import { encodeBundle, hashBundle } from './encoding.js'
import { BundleFormError } from './errors.js'
import type { Bundle } from './types.js'

/**
 * What the owner of a replacement ID signs, as a personal message (EIP-191), so that the bundle
 * has it. The hash in it is the bundle's without that signature.
 *
 * @throws BundleFormError without `replacementId` or `expirySlot`.
 */
export function replacementMessage(bundle: Bundle): string {
  const { replacementId, expirySlot } = bundle
  if (replacementId === undefined) throw new BundleFormError('The bundle has no replacementId.')
  if (expirySlot === undefined)
    throw new BundleFormError('A bundle with a replacementId needs expirySlot: its signature covers the last slot.')
  return `Replacement ${replacementId.toLowerCase()} is bundle ${hashBundle(encodeBundle(bundle, expirySlot))}`
}

/** A replacement ID that no other bundle has. */
export function randomReplacementId(): Hash {
  return bytesToHex(crypto.getRandomValues(new Uint8Array(32)))
}

/** Signs that a bundle has its `replacementId`, which is the account's own. The account pays for the bundle's `rebate`. */
export async function signReplacement(bundle: Bundle, account: Pick<LocalAccount, 'signMessage'>): Promise<Bundle> {
  return { ...bundle, replacementSignature: await account.signMessage({ message: replacementMessage(bundle) }) }
}
