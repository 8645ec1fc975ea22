// spec/storage.md.
import assert from 'node:assert/strict'
import { concat, type Hex, hexToBytes, size, toHex } from 'viem'
import { type Derive, keccak, tag } from './notation.js'
import { evidence, set, signedSubblock } from './operators.js'
import { decode, encode, Reader } from './schema.js'
import { type Subblock, subblockHash } from './sequence.js'

function crc(data: Hex): bigint {
  let sum = ~0
  for (const byte of hexToBytes(data)) {
    sum ^= byte
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0x82f63b78 : 0)
  }
  return BigInt(~sum >>> 0)
}

/** The header of a segment or frame. */
function header(r: Reader): Reader {
  const fields = r.take(24)
  assert.equal(r.littleEndian(4), crc(fields))
  return new Reader(fields)
}

const index = <T>(type: string, r: Reader) => decode<T>(type, r.take(r.littleEndian(4)))

/** Reads a slot, and returns the hash of its last subblock. */
function slot(r: Reader): Hex {
  const i = index<{ Parent: Hex; Last: Hex; Subblocks: bigint[]; Payloads: { Size: bigint }[]; Agreement: bigint; Lane?: bigint }>('SlotIndex', r)
  let last = i.Parent
  for (const bytes of i.Subblocks) {
    const s = decode<Subblock>('Subblock', r.take(bytes))
    assert.equal(s.Parent, last)
    last = subblockHash(s)
  }
  assert.equal(last, i.Last)
  for (const payload of i.Payloads) r.take(payload.Size)
  r.take(i.Agreement)
  if (i.Lane) {
    assert.equal(r.take(1), '0x01')
    decode('LaneState', r.take(i.Lane - 1n))
  }
  return last
}

const plainKinds: Record<Hex, string> = { '0x01': 'LedgerState', '0x03': 'Head', '0x04': 'Prune', '0x05': 'Head', '0x07': 'Final' }

export const segment: Derive = (encoding) => {
  const file = new Reader(encoding)
  const head = header(file)
  assert.equal(head.take(8), toHex('opsslog\x02'))
  const first = head.littleEndian(8)
  const mark = head.take(8)
  const kinds: Hex[] = []
  let last: Hex = '0x'
  for (let sequence = first; file.rest !== '0x'; sequence++) {
    const frame = header(file)
    assert.equal(frame.take(8), mark)
    assert.equal(frame.littleEndian(8), sequence)
    const body = new Reader(file.take(frame.littleEndian(4)))
    assert.equal(frame.littleEndian(4), crc(body.rest))
    const kind = body.take(1)
    if (kind === '0x02') last = slot(body)
    else if (kind === '0x06') body.take(index<{ Payload: { Size: bigint } }>('MadeIndex', body).Payload.Size)
    else decode(plainKinds[kind]!, body.rlpList())
    assert.equal(body.rest, '0x')
    kinds.push(kind)
  }
  return { kinds: concat(kinds), last }
}

export const agreement: Derive = (encoding, given) => {
  const a = decode<{ Version: bigint; Hash: Hex; Set: Hex }>('Agreement', encoding)
  assert.equal(a.Version, 1n)
  assert.equal(a.Hash, keccak(given.subblock!, set(a.Set, {}).root!))
  return { appHash: a.Hash }
}

function bodyOf(name: string, file: Hex): Hex {
  const r = new Reader(file)
  const magic = concat([tag(name), toHex('\n')])
  assert.equal(r.take(size(magic)), magic)
  assert.equal(r.take(32), keccak(r.rest))
  return r.rest
}

export const signStateFile: Derive = (encoding) => {
  const s = decode<{ SetID: Hex; Views: { Signed: Hex }[] }>('SignState', bodyOf('signer', encoding))
  return { signer: signedSubblock(s.Views[0]!.Signed, { set: s.SetID }).signer! }
}

export const evidenceFile: Derive = (encoding) => {
  const file = decode<{ SetID: Hex; Proven: object[] }>('EvidenceFile', bodyOf('evidence', encoding))
  return evidence(encode('Evidence', file.Proven[0]), { set: file.SetID })
}
