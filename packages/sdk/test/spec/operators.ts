// spec/operators.md.
import assert from 'node:assert/strict'
import { type Hex, zeroHash } from 'viem'
import { ascending, type Derive, domain, keccak, signer, word } from './notation.js'
import { decode, encode, isZero, must } from './schema.js'
import { type Subblock, subblockHash, wellFormed } from './sequence.js'
import { type Amendment, inRange, type Params, within } from './versions.js'

type Change = { Kind: bigint; Operator: object; Chain: bigint; Expiry: bigint; Amendment?: Amendment }
type Ratification = { Change: Change; Signatures: Hex[] }
type OperatorSet = {
  ID: Hex
  Slot: bigint
  Operators: { Address: Hex; Power: bigint }[]
  Pending: { Change: Change; Approvals: Hex[] }[]
  Ended: { Expiry: bigint }[]
  Params?: Params
  Revision?: bigint
}
type SignedSubblock = { Height: bigint; Subblock: Subblock; Signature: Hex; Round?: bigint; Ratification?: Ratification }

export const set: Derive = (encoding, given) => {
  const s = decode<OperatorSet>('Set', encoding)
  inRange(s.Params)
  if (given.ratification) {
    const ratified = ratify(decode('Set', given.before!), decode('Ratification', given.ratification), s.Slot)
    assert.equal(encode('Set', slotBoundary(ratified, s.Slot)), encoding)
  }
  return { root: keccak(domain('set'), encoding) }
}

export const genesis: Derive = (encoding) => {
  const id = keccak(domain('genesis'), encoding)
  return { id, ...set(encode('Set', { ...decode<object>('Genesis', encoding), ID: id, Slot: 0n, Pending: [], Ended: [] }), {}) }
}

const fieldsOfKind = [undefined, 'Name,Address,ConsensusKey,Power', 'Address', 'Address,Power', 'Chain', 'Chain', 'Amendment', 'Address']

/** Checks a change, and returns its ID. */
function changeId(c: Change): Hex {
  const used = Object.entries({ ...c.Operator, Chain: c.Chain, Amendment: c.Amendment }).filter(([, value]) => !isZero(value))
  must('C', used.map(([name]) => name).join() === fieldsOfKind[Number(c.Kind)] && c.Amendment?.Revision !== 0n)
  inRange(c.Amendment?.Params)
  return keccak(domain('change'), encode('Change', c))
}

const approver = (set: Hex, id: Hex, signature: Hex) => signer('strict', keccak(domain('change-signature'), set, id), signature)

export const signedChange: Derive = (encoding, given) => {
  const { Change, Signature } = decode<{ Change: Change; Signature: Hex }>('SignedChange', encoding)
  const id = changeId(Change)
  return { id, signer: approver(given.set!, id, Signature) }
}

function approvers(set: Hex, { Change, Signatures }: Ratification): Hex[] {
  must('A', Change.Amendment && within(Signatures.length, 1, 64))
  const id = changeId(Change)
  return Signatures.map((signature) => approver(set, id, signature))
}

const power = (operators: OperatorSet['Operators']) => operators.reduce((total, o) => total + o.Power, 0n)
const quorum = (s: OperatorSet, signers: Hex[]) => 3n * power(s.Operators.filter((o) => signers.includes(o.Address))) > 2n * power(s.Operators)
const max = (a: bigint, b: bigint) => (a > b ? a : b)

/** Applies a ratification, which must be valid. */
function ratify(s: OperatorSet, r: Ratification, slot: bigint): OperatorSet {
  const signers = approvers(s.ID, r)
  const { Revision, Params, Force } = r.Change.Amendment!
  const now = max(slot, s.Slot)
  const version = s.Params?.Version ?? 1n
  assert(within(r.Change.Expiry, now, now + 604_800n))
  assert(Revision === (s.Revision ?? 0n) + 1n && encode('Params', Params) !== encode('Params', s.Params) && Params.Version >= version)
  assert(ascending(signers.map(BigInt)) && signers.every((address) => s.Operators.some((o) => o.Address === address)))
  assert(Params.Version > version && !Force ? signers.length === s.Operators.length : quorum(s, signers))
  return { ...s, Params, Revision }
}

/** The slot boundary of a set with nothing to enact, which is all that the vectors need. */
function slotBoundary(s: OperatorSet, slot: bigint): OperatorSet {
  const Slot = max(slot, s.Slot)
  const Pending = s.Pending.filter((p) => p.Change.Expiry >= Slot)
  assert(!Pending.some((p) => quorum(s, p.Approvals)))
  return { ...s, Slot, Pending, Ended: s.Ended.filter((e) => e.Expiry >= Slot) }
}

const digestOf = (set: Hex, height: bigint, view: Hex, hash: Hex) => keccak(domain('subblock-signature'), set, word(height), view, hash)

function viewOf(s: Subblock, round: bigint): Hex {
  if (s.Version) return keccak(domain('round'), word(round))
  return s.Index === 0n ? keccak(...s.Openings.flatMap((o) => [word(o.Chain), o.ParentHash, o.L1Origin.Hash])) : zeroHash
}

export const signedSubblock: Derive = (encoding, given) => {
  const { Height, Subblock: s, Signature, Round = 0n, Ratification } = decode<SignedSubblock>('SignedSubblock', encoding)
  must('H', Height >= 1n && (s.Version || Round === 0n))
  wellFormed(s)
  if (Ratification) {
    must('A', s.Seals.length > 0)
    approvers(given.set!, Ratification)
  }
  const view = viewOf(s, Round)
  const hash = subblockHash(s)
  const digest = digestOf(given.set!, Height, view, hash)
  return { view, hash, digest, signer: signer('strict', digest, Signature) }
}

export const evidence: Derive = (encoding, given) => {
  const e = decode<{ Height: bigint; View: Hex; Hashes: Hex[]; Signatures: Hex[] }>('Evidence', encoding)
  must('V', e.Hashes.length === 2 && e.Signatures.length === 2 && e.Hashes[0] !== e.Hashes[1])
  const [first, second] = e.Hashes.map((hash, i) => signer('strict', digestOf(given.set!, e.Height, e.View, hash), e.Signatures[i]!))
  must('V', first === second)
  return { signer: first! }
}
