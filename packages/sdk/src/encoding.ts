// The canonical encoding of a bundle, as in client/encoding.go.
import { concat, type Hash, type Hex, keccak256, numberToHex, stringToHex, toRlp, zeroHash } from 'viem'
import { requiredLogs } from './logs.js'
import type { Bundle, BundleConditions, BundleItem } from './types.js'

type Rlp = Hex | readonly Rlp[]

const domain = keccak256(stringToHex('op-shared-sequencer/bundle/1'))

/** The RLP of a bundle, with something else for its `replacementSignature`. */
export function encodeBundle(bundle: Bundle, expirySlot: bigint, signature: Hex = '0x'): Hex {
  const { firstSlot, replacementId } = bundle
  const conditions = [...(bundle.conditions ?? [])].sort((a, b) => a.chainId - b.chainId).map(rlpCondition)
  const logs = requiredLogs(bundle.items).flatMap((ofItem, i) =>
    ofItem.map(({ address, topics = [], data = '0x' }): Rlp => [integer(i), address, topics.map((topic) => topic ?? '0x'), data]),
  )
  // Fields that are left out at the end.
  const stated = logs.length > 0 ? 3 : bundle.follows ? 2 : bundle.rebate ? 1 : 0
  const optional = [integer(bundle.rebate ?? 0n), bundle.follows ?? zeroHash, logs].slice(0, stated)
  const terms: Rlp[] =
    firstSlot || replacementId || conditions.length > 0 || stated > 0
      ? [[integer(firstSlot ?? 0n), replacementId ?? zeroHash, signature, conditions, ...optional]]
      : []
  return toRlp([bundle.items.map(rlpItem), integer(expirySlot), ...terms])
}

export function hashBundle(encoded: Hex): Hash {
  return keccak256(concat([domain, encoded]))
}

export function integer(value: number | bigint): Hex {
  return BigInt(value) === 0n ? '0x' : numberToHex(BigInt(value))
}

function rlpItem(item: BundleItem): Rlp {
  const fields: Rlp[] = [integer(item.chainId), item.transaction ?? '0x']
  if (item.sync) return [...fields, item.mayRevert ? '0x01' : '0x', '0x02']
  return item.mayRevert ? [...fields, '0x01'] : fields
}

function rlpCondition(c: BundleConditions): Rlp {
  const accounts = sorted(c.knownAccounts ?? {}).map(([address, known]): Rlp =>
    typeof known === 'string'
      ? [address, known, []]
      : [address, zeroHash, sorted(known).map(([key, value]): Rlp => [key, value])],
  )
  const bounds = [c.blockNumberMin, c.blockNumberMax, c.timestampMin, c.timestampMax].map((b) => integer(b ?? 0n))
  return [integer(c.chainId), ...bounds, accounts]
}

function sorted<V>(record: Readonly<Record<Hex, V>>): [Hex, V][] {
  const entries = Object.entries(record) as [Hex, V][]
  return entries.map(([key, v]): [Hex, V] => [key.toLowerCase() as Hex, v]).sort(([a], [b]) => (a < b ? -1 : 1))
}
