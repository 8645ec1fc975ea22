// spec/operators.md.
import { type Hex, zeroHash } from 'viem'
import { type Derive, domain, keccak, signer, word } from './notation.js'
import { decode, encode, isZero, must } from './schema.js'
import { type Subblock, subblockHash, wellFormed } from './sequence.js'

export const set: Derive = (encoding) => {
  decode('Set', encoding)
  return { root: keccak(domain('set'), encoding) }
}

export const genesis: Derive = (encoding) => {
  const id = keccak(domain('genesis'), encoding)
  return { id, ...set(encode('Set', { ...decode<object>('Genesis', encoding), ID: id, Slot: 0n, Pending: [], Ended: [] }), {}) }
}

const fieldsOfKind = [undefined, 'Name,Address,ConsensusKey,Power', 'Address', 'Address,Power', 'Chain', 'Chain']

export const signedChange: Derive = (encoding, given) => {
  const { Change, Signature } = decode<{ Change: { Kind: bigint; Operator: object; Chain: bigint }; Signature: Hex }>('SignedChange', encoding)
  const used = Object.entries({ ...Change.Operator, Chain: Change.Chain }).filter(([, value]) => !isZero(value))
  must('C', used.map(([name]) => name).join() === fieldsOfKind[Number(Change.Kind)])
  const id = keccak(domain('change'), encode('Change', Change))
  return { id, signer: signer('strict', keccak(domain('change-signature'), given.set!, id), Signature) }
}

const digestOf = (set: Hex, height: bigint, view: Hex, hash: Hex) => keccak(domain('subblock-signature'), set, word(height), view, hash)

export const signedSubblock: Derive = (encoding, given) => {
  const { Height, Subblock: s, Signature } = decode<{ Height: bigint; Subblock: Subblock; Signature: Hex }>('SignedSubblock', encoding)
  must('H', Height >= 1n)
  wellFormed(s)
  const view = s.Index === 0n ? keccak(...s.Openings.flatMap((o) => [word(o.Chain), o.ParentHash, o.L1Origin.Hash])) : zeroHash
  const digest = digestOf(given.set!, Height, view, subblockHash(s))
  return { view, digest, signer: signer('strict', digest, Signature) }
}

export const evidence: Derive = (encoding, given) => {
  const e = decode<{ Height: bigint; View: Hex; Hashes: Hex[]; Signatures: Hex[] }>('Evidence', encoding)
  must('V', e.Hashes.length === 2 && e.Signatures.length === 2 && e.Hashes[0] !== e.Hashes[1])
  const [first, second] = e.Hashes.map((hash, i) => signer('strict', digestOf(given.set!, e.Height, e.View, hash), e.Signatures[i]!))
  must('V', first === second)
  return { signer: first! }
}
