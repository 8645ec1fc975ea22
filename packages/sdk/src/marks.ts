// Marks: entries of access lists by which transactions commit to their bundle, as in spec/marks.md.
import {
  type AccessList,
  type Address,
  concat,
  fromRlp,
  type Hash,
  type Hex,
  isAddressEqual,
  keccak256,
  parseTransaction,
  recoverTransactionAddress,
  slice,
  stringToHex,
  toRlp,
  type TransactionSerialized,
  zeroAddress,
} from 'viem'
import { encodeBundle, integer } from './encoding.js'
import { BundleFormError } from './errors.js'
import { fromRpcBundle, toRpcBundle } from './rpc.js'
import type { Bundle, BundleItem, BundleOptions } from './types.js'

const domain = keccak256(stringToHex('op-shared-sequencer/mark/1'))

/** A transaction with this address in its access list is valid only in its bundle. */
export const markAddress: Address = slice(domain, 12)

/** What a mark adds to a transaction's gas. */
export const markGas = 4_300n

/** The first protocol version in which marks bind leaders. */
export const marksVersion = 3

/** A transaction of a bundle that a dishonest leader could run alone. */
export type Unmarked = { item: number; reason: string }

/** What marks commit to, besides the items. */
export type Marking = {
  options: BundleOptions & { expirySlot: bigint }
  /** Signs the `replacementId`. */
  owner?: Address | undefined
  /** Signs the envelope. */
  envelope?: Address | undefined
}

export const withMark = (list: AccessList = [], digest: Hash): AccessList => [...list, { address: markAddress, storageKeys: [digest] }]

/** The keys of a transaction's marks. */
function marksOf(transaction: Hex): (readonly Hex[])[] {
  if (!transaction.toLowerCase().includes(markAddress.slice(2))) return []
  const { accessList = [] } = parseTransaction(transaction)
  return accessList.filter(({ address }) => isAddressEqual(address, markAddress)).map(({ storageKeys }) => storageKeys)
}

/** Lists the transactions without a mark. */
export function unmarkedOf(items: readonly BundleItem[], why: (item: number) => string): Unmarked[] {
  return items.flatMap((it, item) => (it.relay || marksOf(it.transaction).length > 0 ? [] : [{ item, reason: why(item) }]))
}

/** The hash that the sender of a signed transaction would sign without its mark. */
function signingHash(transaction: Hex, chainId: number): Hash {
  const type = Number(slice(transaction, 0, 1))
  if (type >= 0xc0) return keccak256(toRlp([...(fromRlp(transaction) as Hex[]).slice(0, 6), integer(chainId), '0x', '0x']))
  const fields = (fromRlp(slice(transaction, 1)) as (Hex | [Address, Hex[]][])[]).slice(0, -3)
  const at = type === 1 ? 7 : 8
  fields[at] = (fields[at] as [Address, Hex[]][]).filter(([address]) => address !== markAddress)
  return keccak256(concat([slice(transaction, 0, 1), toRlp(fields)]))
}

/**
 * What the marks of a bundle have. `senders` names those of the items whose transactions are neither marked nor signed yet.
 * Error: `BundleFormError`.
 */
export async function digestOf(items: readonly BundleItem[], senders: readonly (Address | undefined)[], marking: Marking): Promise<Hash> {
  const { options, owner, envelope = zeroAddress } = marking
  // As the operator will read it, with the logs that its items imply.
  const bundle = fromRpcBundle(toRpcBundle({ ...options, items, replacementSignature: options.replacementId && '0x00' }))
  const outline = await Promise.all(
    bundle.items.map(async (it, i): Promise<BundleItem> => {
      if (it.relay) return it
      const unsigned = senders[i]
      const sender = unsigned ?? (await recoverTransactionAddress({ serializedTransaction: it.transaction as TransactionSerialized }))
      const hash = unsigned ? keccak256(it.transaction) : signingHash(it.transaction, it.chainId)
      return { ...it, transaction: concat([sender, hash]), logs: it.logs ?? [] }
    }),
  )
  const encoded = encodeBundle({ ...bundle, items: outline }, options.expirySlot, options.replacementId && owner)
  return keccak256(concat([domain, encoded, envelope]))
}

/** Refuses marks that are not those of a bundle: in an envelope they would cost its sender a pause. Error: `BundleFormError`. */
export async function checkMarks({ items, ...options }: Bundle & { expirySlot: bigint }, envelope: Address): Promise<void> {
  const marks = items.map((it) => (it.relay ? [] : marksOf(it.transaction)))
  if (marks.every((keys) => keys.length === 0)) return
  const own = await Promise.all([zeroAddress, envelope].map((from) => digestOf(items, [], { options, envelope: from })))
  const other = marks.findIndex((keys) => keys.length > 1 || keys.some(([key, more]) => more || !own.includes(key!)))
  if (other >= 0) throw new BundleFormError(`Item ${other} is marked for another bundle, or another sender's envelope: pass it unsigned, or sign it with mark: false.`)
}
