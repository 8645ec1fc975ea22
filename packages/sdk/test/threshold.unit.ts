// The scheme against Go's vectors. The operators' side is here only to check those.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Field } from '@noble/curves/abstract/modular'
import { p256 } from '@noble/curves/p256'
import { bytesToBigInt, bytesToHex, type Hex, hexToBytes } from 'viem'
import { encrypt, hashToScalar, masked, parsePoint } from '../dist/threshold.js'

type Vector = Record<'ciphertext' | 'label' | 'message' | 'seed', Hex> & Record<'commitments' | 'shares', Hex[]>
const vectors: Vector[] = JSON.parse(
  readFileSync(new URL('../../../op-shared-sequencer/threshold/testdata/vectors.json', import.meta.url), 'utf8'),
)
const { BASE: G, ZERO } = p256.ProjectivePoint
const scalars = Field(p256.CURVE.n)

for (const v of vectors) {
  const commitments = v.commitments.map((c) => parsePoint(hexToBytes(c))!)
  const threshold = commitments.length
  const ciphertext = hexToBytes(v.ciphertext)
  const shares = v.shares
    .map((s) => hexToBytes(s))
    .map((s) => ({ x: BigInt(s[0]! + 1), point: parsePoint(s.slice(1, 34))!, e: bytesToBigInt(s.slice(34, 66)), f: bytesToBigInt(s.slice(66)) }))

  test(`threshold ${threshold}: the ciphertext is Go's`, () => {
    assert.deepEqual(encrypt(commitments[0]!, hexToBytes(v.label), hexToBytes(v.message), hexToBytes(v.seed)), ciphertext)
  })

  test(`threshold ${threshold}: the shares are proven`, () => {
    const U = parsePoint(ciphertext.slice(0, 33))!
    for (const { x, point, e, f } of shares) {
      const part = commitments.reduceRight((sum, c) => sum.multiply(x).add(c))
      const points = [U, part, G.multiply(f).subtract(part.multiply(e)), point, U.multiply(f).subtract(point.multiply(e))]
      assert.equal(hashToScalar('share', ...points.map((p) => p.toRawBytes(true))), e)
    }
  })

  test(`threshold ${threshold}: enough shares open it, and fewer do not`, () => {
    for (let subset = 1; subset < 1 << shares.length; subset++) {
      const some = shares.filter((_, i) => subset & (1 << i))
      const lagrange = (x: bigint) => some.reduce((l, o) => (o.x === x ? l : scalars.div(l * o.x, scalars.sub(o.x, x))), 1n)
      const sum = some.reduce((sum, s) => sum.add(s.point.multiply(lagrange(s.x))), ZERO)
      const seed = masked(ciphertext.slice(130, 162), 'mask', sum.toRawBytes(true))
      assert.equal(bytesToHex(seed) === v.seed, some.length >= threshold)
      if (some.length >= threshold) assert.equal(bytesToHex(masked(ciphertext.slice(162), 'stream', seed)), v.message)
    }
  })
}
