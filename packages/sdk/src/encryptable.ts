// Refuses what operators could only refuse after decrypting it, which would cost its sender a pause.
import { parseTransaction, zeroHash } from 'viem'
import { defaultSlots } from './bundle.js'
import { BundleFormError } from './errors.js'
import { slotsFrom } from './expiry.js'
import { fromRpcBundle, quantity, toRpcBundle } from './rpc.js'
import type { Bundle, BundleConditions, BundleItem, BundleOptions, EncryptionKey } from './types.js'

const maxItems = 32
const maxConditionCost = 10
const relayGas = 1_000_000n
/** A bundle runs two subblocks after the one that lists it. */
const minSlots = 4n

/** The bundle as operators will read it, with its last slot. */
export function encryptable(given: Bundle, key: EncryptionKey): Bundle & { expirySlot: bigint } {
  for (const option of ['firstSlot', 'replacementId', 'replacementSignature', 'rebate', 'follows'] as const)
    if (given[option] !== undefined)
      throw new BundleFormError(`An encrypted bundle gets its place unread: expected no ${option}.`)
  if (given.items.length > maxItems)
    throw new BundleFormError(`The bundle has ${given.items.length} items: expected 1 to ${maxItems}.`)
  if (given.items.some((item) => item.sync)) throw new BundleFormError('An encrypted bundle cannot call other chains: expected no item with sync.')
  const wire = toRpcBundle(given)
  if ((key.protocol ?? 1) < 2 && wire.items.some((item) => item.logs))
    throw new BundleFormError('Required logs need protocol version 2, which this set has not activated. User operations have them unless logs is [].')
  const expirySlot = lastSlot(given, key)
  const { items, conditions = [] } = fromRpcBundle(wire)
  checkConditions(conditions, items)
  return { items, conditions, expirySlot }
}

export function lastSlot({ expirySlot, maxSlots = defaultSlots }: BundleOptions, key: EncryptionKey): bigint {
  if (expirySlot !== undefined) return BigInt(quantity(expirySlot, 'expirySlot'))
  const slots = BigInt(quantity(maxSlots, 'maxSlots'))
  if (slots < minSlots) throw new BundleFormError(`maxSlots is ${slots}: an encrypted bundle needs at least ${minSlots}.`)
  return slotsFrom(key.slot, slots, key.slotSeconds)
}

function checkConditions(conditions: BundleConditions[], items: BundleItem[]): void {
  const free = new Set(items.map((item) => item.chainId))
  let cost = 0
  for (const [i, c] of conditions.entries()) {
    if (!free.delete(c.chainId))
      throw new BundleFormError(`Condition ${i} is for chain ${c.chainId}: expected at most one for each chain of the bundle.`)
    if (c.blockNumberMax === 0n || c.timestampMax === 0n)
      throw new BundleFormError(`Condition ${i} has a maximum of 0, which no block can have: leave it out.`)
    cost += 1 + [c.blockNumberMin, c.blockNumberMax, c.timestampMin, c.timestampMax].filter(Boolean).length
    for (const [address, known] of Object.entries(c.knownAccounts ?? {})) {
      if (known === zeroHash)
        throw new BundleFormError(`The storage root of ${address} is zero, which no account has: expected the storageHash of eth_getProof.`)
      cost += 1 + (typeof known === 'string' ? 0 : Object.keys(known).length)
    }
  }
  if (cost > maxConditionCost)
    throw new BundleFormError(
      `The conditions cost ${cost}: an encrypted bundle may have ${maxConditionCost} (each one, bound, account and slot is 1).`,
    )
}

/** The gas that an item needs of its envelope; for a relay step, that of one message. */
export function gasOf(item: BundleItem, i: number): bigint {
  if (item.relay) return relayGas
  let parsed: ReturnType<typeof parseTransaction> | undefined
  try {
    parsed = parseTransaction(item.transaction)
  } catch {
    // viem's error quotes the transaction, and errors end up in logs.
  }
  if (!parsed?.r) throw new BundleFormError(`Item ${i} cannot be read: expected a signed EIP-2718 transaction.`)
  if (parsed.chainId !== item.chainId)
    throw new BundleFormError(`Item ${i} is signed for chain ${parsed.chainId ?? 0}: expected ${item.chainId}.`)
  return parsed.gas ?? 0n
}
