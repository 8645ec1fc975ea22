// The notation and signatures of spec/README.md.
import { secp256k1 } from '@noble/curves/secp256k1'
import { concat, type Hex, keccak256, numberToHex, slice, stringToHex } from 'viem'
import { must } from './schema.js'

export type Values = Record<string, Hex>

/** Checks an encoding, and returns what a vector lists as derived. */
export type Derive = (encoding: Hex, given: Values) => Values

export const keccak = (...parts: Hex[]) => keccak256(concat(parts))
export const tag = (name: string) => stringToHex(`op-shared-sequencer/${name}/1`)
export const domain = (name: string) => keccak(tag(name))
export const word = (n: bigint) => numberToHex(n, { size: 32 })
export const personal = (text: string) => keccak(stringToHex(`\x19Ethereum Signed Message:\n${text.length}${text}`))
export const ascending = (list: bigint[]) => list.every((n, i) => i === 0 || list[i - 1]! < n)
export const sum = (list: number[]) => list.reduce((a, b) => a + b, 0)

const recoveryIds = { strict: [27, 28], raw: [0, 1], wallet: [0, 1, 27, 28] }

export function signer(form: keyof typeof recoveryIds, digest: Hex, signature: Hex): Hex {
  const v = Number(slice(signature, 64))
  const rs = secp256k1.Signature.fromCompact(signature.slice(2, 130))
  must('SIG', recoveryIds[form].includes(v) && !(form === 'strict' && rs.hasHighS()))
  const key = rs.addRecoveryBit(v % 27).recoverPublicKey(digest.slice(2))
  return slice(keccak256(key.toRawBytes(false).slice(1)), 12)
}
