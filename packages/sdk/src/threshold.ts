// The sender's side of TDH2 on P-256. op-shared-sequencer/threshold/threshold.go defines the scheme, and the names here.
import { bytesToNumberBE, numberToBytesBE } from '@noble/curves/abstract/utils'
import { p256 } from '@noble/curves/p256'
import { shake256 } from '@noble/hashes/sha3'
import { concatBytes, utf8ToBytes } from '@noble/hashes/utils'

type Point = typeof p256.ProjectivePoint.BASE

export const seedSize = 32

/** H of the scheme. */
export function hash(size: number, purpose: string, ...parts: Uint8Array[]): Uint8Array {
  const h = shake256.create({ dkLen: size })
  for (const part of [utf8ToBytes(`op-shared-sequencer/threshold/1/${purpose}`), ...parts])
    h.update(numberToBytesBE(part.length, 4)).update(part)
  return h.digest()
}

/** Hs of the scheme. */
export function hashToScalar(purpose: string, ...parts: Uint8Array[]): bigint {
  return bytesToNumberBE(hash(48, purpose, ...parts)) % p256.CURVE.n
}

/** Hides data under a secret, or brings it back. */
export function masked(data: Uint8Array, purpose: string, secret: Uint8Array): Uint8Array {
  return hash(data.length, purpose, secret).map((byte, i) => byte ^ data[i]!)
}

/** Reads a compressed point; undefined if it is none. */
export function parsePoint(bytes: Uint8Array): Point | undefined {
  try {
    return bytes.length === 33 ? p256.ProjectivePoint.fromHex(bytes) : undefined
  } catch {
    return undefined
  }
}

function secondGenerator(): Point {
  for (let n = 0; ; n++) {
    const point = parsePoint(Uint8Array.of(2, ...hash(32, 'generator', Uint8Array.of(n))))
    if (point) return point
  }
}

/** Encrypts a message. The seed is random, secret, and serves no other message. */
export function encrypt(key: Point, label: Uint8Array, message: Uint8Array, seed: Uint8Array): Uint8Array {
  const times = (scalar: bigint, point: Point) => point.multiply(scalar).toRawBytes(true)
  const [G, G2, K] = [p256.ProjectivePoint.BASE, secondGenerator(), key.toRawBytes(true)]
  const r = hashToScalar('r', K, label, seed)
  const s = hashToScalar('s', K, label, seed, message)
  const [U, U2] = [times(r, G), times(r, G2)]
  const data = concatBytes(masked(seed, 'mask', times(r, key)), masked(message, 'stream', seed))
  const e = hashToScalar('ciphertext', K, label, data, U, times(s, G), U2, times(s, G2))
  const f = (s + r * e) % p256.CURVE.n
  return concatBytes(U, U2, numberToBytesBE(e, 32), numberToBytesBE(f, 32), data)
}
