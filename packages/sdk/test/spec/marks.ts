// spec/marks.md.
import { concat, type Hex, pad, parseTransaction, serializeTransaction, slice, toHex, zeroAddress } from 'viem'
import { type Derive, domain, keccak, signer } from './notation.js'
import { decode, encode, must } from './schema.js'
import { type Bundle, bundle } from './sequence.js'

const address = slice(domain('mark'), 12)

function read(transaction: Hex) {
  const { r, s, v, yParity, accessList, ...fields } = parseTransaction(transaction)
  const hash = (list: typeof accessList) => keccak(serializeTransaction({ ...fields, ...(list && { accessList: list }) } as never))
  const sender = signer('raw', hash(accessList), concat([pad(r!), pad(s!), toHex(yParity!, { size: 1 })]))
  const marks = (accessList ?? []).filter((entry) => entry.address === address)
  return { outline: concat([sender, hash(accessList?.filter((entry) => entry.address !== address))]), marks }
}

export const markedBundle: Derive = (encoding, given) => {
  const b = decode<Bundle>('Bundle', encoding)
  const transactions = b.Items.map((item) => (item.Transaction === '0x' ? undefined : read(item.Transaction)))
  const outline = encode('Bundle', {
    Items: b.Items.map((item, i) => ({ ...item, Transaction: transactions[i]?.outline ?? '0x' })),
    Expiry: b.Expiry,
    Terms: b.Terms && { ...b.Terms, Signature: bundle(encoding, {}).owner ?? '0x' },
  })
  const digests = [zeroAddress, given.envelope!].map((e) => keccak(domain('mark'), outline, e))
  const marks = transactions.flatMap((t) => (t?.marks.length ? [t.marks] : []))
  for (const [mark, ...more] of marks) must('M', more.length === 0 && mark!.storageKeys.length === 1 && digests.includes(mark!.storageKeys[0]!))
  return { digest: marks[0]![0]!.storageKeys[0]! }
}
