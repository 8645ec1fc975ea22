// Nonces, authorizations and fees of unsigned items, and their signatures.
import { type Client, type Hash, type Hex, serializeTransaction, type SignedAuthorization, size, slice, type TransactionSerializable } from 'viem'
import { estimateMaxPriorityFeePerGas, getBlock, getTransactionCount } from 'viem/actions'
import { defaultSlots } from './bundle.js'
import { BundleFormError } from './errors.js'
import { freshNonce } from './executed.js'
import { onlyKnown } from './input.js'
import { digestOf, type Marking, withMark } from './marks.js'
import { Nonces, useOf, usesOf } from './nonces.js'
import type { BundleItem, Tips } from './types.js'
import { type Item, isUnsigned, type UnsignedAuthorization, type UnsignedItem } from './unsigned.js'

/** Fees of a transaction, in wei per gas. */
type Fees = { maxFeePerGas: bigint; maxPriorityFeePerGas: bigint }
export type Prepared = Fees & { item: UnsignedItem; nonce: number; authorizationList: SignedAuthorization[] }

export const max = (a: bigint, b: bigint) => (a > b ? a : b)

/** Finds the client of a chain. Error: `BundleFormError`. */
export type ClientOf = (chainId: number) => Client

/** A chain that does not answer fails only what needs it. */
export async function clientsById(chains: readonly Client[]): Promise<ClientOf> {
  const ids = await Promise.allSettled(chains.map(async (c) => c.chain?.id ?? Number(await c.request({ method: 'eth_chainId' } as never))))
  const clients = new Map(ids.map((id, i) => [id.status === 'fulfilled' && id.value, chains[i]]))
  return (chainId) => {
    const client = clients.get(chainId)
    if (client) return client
    throw ids.find((id) => id.status === 'rejected')?.reason ?? new BundleFormError(`No client for chain ${chainId}: expected one of it in chains.`)
  }
}

/** Gives the unsigned items all but their gas. */
export async function prepare(items: readonly Item[], client: ClientOf, slots: number, tips: readonly Tips[] = []): Promise<(Prepared | BundleItem)[]> {
  const nonces = new Nonces((chainId, address) => freshNonce(chainId, address, () => getTransactionCount(client(chainId), { address, blockTag: 'pending' })))
  const feesOf = new Map<number, Fees>()
  const out: (Prepared | BundleItem)[] = []
  for (const [i, item] of items.entries()) {
    if (!isUnsigned(item)) {
      if (!item.relay) nonces.add(...(await usesOf(item)))
      out.push(item)
      continue
    }
    const { chainId, account } = item
    const nonce = await nonces.take(chainId, account.address, item.nonce)
    const authorizationList: SignedAuthorization[] = []
    for (const given of item.authorizationList ?? [])
      authorizationList.push(await authorize(`Authorization ${authorizationList.length} of item ${i}`, chainId, given, nonces))
    let { maxFeePerGas, maxPriorityFeePerGas } = item
    if (maxFeePerGas === undefined || maxPriorityFeePerGas === undefined) {
      let fees = feesOf.get(chainId)
      if (!fees) feesOf.set(chainId, (fees = await currentFees(client(chainId), slots, tips.find((t) => t.chainId === chainId)?.suggested)))
      // A cap that is given also bounds the priority fee that is not.
      const suggested = fees.maxPriorityFeePerGas
      maxPriorityFeePerGas ??= maxFeePerGas !== undefined && maxFeePerGas < suggested ? maxFeePerGas : suggested
      maxFeePerGas ??= fees.maxFeePerGas - suggested + maxPriorityFeePerGas
    }
    out.push({ item, nonce, authorizationList, maxFeePerGas, maxPriorityFeePerGas })
  }
  return out
}

/** A chain skips an invalid authorization and runs the transaction without it. So one that is known to be invalid is refused. */
async function authorize(
  what: string,
  chainId: number,
  given: SignedAuthorization | UnsignedAuthorization,
  nonces: Nonces,
): Promise<SignedAuthorization> {
  if ('account' in given) {
    onlyKnown(what, given, ['account', 'address'])
    const { account, address } = given
    if (!account.signAuthorization) throw new BundleFormError(`${what} cannot be signed: expected a local account with signAuthorization.`)
    return account.signAuthorization({ chainId, address, nonce: await nonces.take(chainId, account.address) })
  }
  const use = await useOf(chainId, given)
  const remedy = 'give { account, address } to have it signed with the bundle'
  if (!use) throw new BundleFormError(`${what} is not signed for chain ${chainId}: ${remedy}.`)
  const next = nonces.known(chainId, use.address) ?? use.nonce
  if (next !== use.nonce) throw new BundleFormError(`${what} has nonce ${use.nonce}, and its signer will have ${next}: ${remedy}.`)
  nonces.add(use)
  return given
}

/** Signs the prepared items, with marks if it is told what those commit to. `gasOf` includes their gas. */
export async function signAll(prepared: (Prepared | BundleItem)[], gasOf: (i: number) => bigint, marking?: Marking): Promise<BundleItem[]> {
  const itemsBy = (serialize: (transaction: TransactionSerializable, item: UnsignedItem) => Hex | Promise<Hex>, digest?: Hash) =>
    Promise.all(
      prepared.map(async (p, i): Promise<BundleItem> => {
        if (!('item' in p)) return p
        const { item, authorizationList, ...found } = p
        const { chainId, to, value, data, mayRevert, sync, logs } = item
        const accessList = digest ? withMark(item.accessList, digest) : item.accessList
        const fields = { ...found, gas: gasOf(i), chainId, to, value, data, accessList }
        const transaction = await serialize(
          authorizationList.length > 0 ? { ...fields, type: 'eip7702', authorizationList } : { ...fields, type: 'eip1559' },
          item,
        )
        return { chainId, transaction, mayRevert, ...(sync && { sync }), ...(logs && { logs }) }
      }),
    )
  const senders = prepared.map((p) => ('item' in p ? p.item.account.address : undefined))
  const digest = marking && (await digestOf(await itemsBy((transaction) => serializeTransaction(transaction)), senders, marking))
  return itemsBy((transaction, { account }) => account.signTransaction(transaction), digest)
}

/** What the base fee cannot rise above while the bundle waits, 25 slots at most, and the priority fee. */
async function currentFees(client: Client, slots: number, leastTip = 0n): Promise<Fees> {
  const [block, tip] = await Promise.all([getBlock(client), estimateMaxPriorityFeePerGas(client)])
  const maxPriorityFeePerGas = max(tip, leastTip)
  const rise = Math.max(2, highestRise(block.extraData) ** Math.min(slots, defaultSlots))
  const baseFee = ((block.baseFeePerGas ?? 0n) * BigInt(Math.ceil(rise * 100))) / 100n
  return { maxFeePerGas: baseFee + maxPriorityFeePerGas, maxPriorityFeePerGas }
}

/**
 * By how much the base fee rises after a full block. Since Holocene a chain's blocks have its
 * EIP-1559 parameters in their extra data: a version, the denominator, the elasticity.
 */
function highestRise(extraData: Hex | undefined): number {
  if (!extraData || size(extraData) < 9) return 1.02 // the OP Stack's usual ones
  const denominator = Number(slice(extraData, 1, 5))
  const elasticity = Number(slice(extraData, 5, 9))
  return denominator > 0 && elasticity > 0 ? 1 + (elasticity - 1) / denominator : 1.02
}
