// spec/certificates.md. The page's schemas decode a vector, and the SDK checks it.
import { CertificateError, type Certified, type Trust, verifyCertified } from '@op-shared-sequencer/sdk'
import { concat, type Hex, numberToHex } from 'viem'
import type { Derive, Values } from './notation.js'
import { Broken, decode } from './schema.js'

/** Returns a decoded structure as the RPC spells it. */
function wire(value: unknown, name = ''): unknown {
  if (typeof value === 'bigint') return name === 'State' ? ['open', 'sealed', 'deferred'][Number(value)] : numberToHex(value)
  if (typeof value !== 'object') return value
  if (Array.isArray(value)) return value.map((element) => wire(element))
  return Object.fromEntries(Object.entries(value!).map(([k, v]) => [k[0]!.toLowerCase() + k.slice(1).replace('ID', 'Id'), wire(v, k)]))
}

export const answerOf = (encoding: Hex) => wire(decode('Certified', encoding)) as Certified
export const trustOf = (given: Values): Trust => ({ set: given.set!, epoch: given.epoch!, signers: given.signers! })

export const certified: Derive = (encoding, given) => {
  try {
    const { digest, trust, receipts } = verifyCertified(trustOf(given), answerOf(encoding))
    return { digest, signers: trust.signers, statuses: concat(receipts.map((r): Hex => (r.status === 'success' ? '0x01' : '0x00'))) }
  } catch (error) {
    throw error instanceof CertificateError ? new Broken(error.rule) : error
  }
}
