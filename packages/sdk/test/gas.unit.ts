// The search for gas limits, against a model of an operator.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GasLimits } from '../dist/gas.js'
import type { Simulation, UnsignedItem } from '../dist/index.js'

/** With less gas than it needs it reverts, or, if it catches that, succeeds without its log. */
type Model = { uses: number; needs?: number; catches?: boolean; mayRevert?: boolean; affords?: number }

function search(...models: Model[]): number[] {
  const gas = new GasLimits(models.map(({ mayRevert }) => ({ mayRevert }) as UnsignedItem), 1_000_000n)
  for (let round = 0; round < 12 * models.length; round++) {
    const limits = models.map((_, i) => Number(gas.of(i)))
    assert.ok(limits.every((l) => l >= 21_000 && l <= 2 ** 24) && limits.reduce((a, b) => a + b) <= 30e6, `operators refuse ${limits}`)
    const items: object[] = []
    let failure: object | undefined
    for (const [item, { uses, needs = uses, catches, mayRevert, affords = Infinity }] of models.entries()) {
      if (limits[item]! > affords) failure ??= { item, reason: 'insufficient funds' }
      if (failure) break
      const enough = limits[item]! >= needs
      items.push({ item, status: enough || catches ? 'success' : 'reverted', gasUsed: BigInt(Math.min(uses, limits[item]!)), logs: enough ? [{}] : [] })
      if (!enough && !catches && !mayRevert) failure = { item, reason: 'reverted: no' }
    }
    if (gas.settle({ success: !failure, items, failure } as Simulation)) return limits
  }
  return assert.fail('the search does not end')
}

test('limits that suffice, within those of operators', () => {
  assert.deepEqual(search(...Array(32).fill({ uses: 21_000 })), Array(32).fill(31_500))
  assert.deepEqual(search({ uses: 3e6 }, { uses: 3e6, mayRevert: true }, { uses: 2e6, catches: true }), [4.5e6, 4.5e6, 3e6])
  assert.deepEqual(search({ uses: 1e5, needs: 5e5 }, { uses: 1e5, needs: 2e6 }, { uses: 1e5, needs: 5e5, catches: true }), [6e5, 2.4e6, 6e5])
  assert.deepEqual(search({ uses: 15e6 }), [2 ** 24])
  assert.deepEqual(search({ uses: 16.5e6 }), [2 ** 24])
  assert.deepEqual(search(...Array(5).fill({ uses: 5e6 })), Array(5).fill(5_312_500))
})

test('what burns all its gas is not given ever more', () => {
  assert.deepEqual(search({ uses: Infinity, mayRevert: true }), [1.5e6])
  assert.deepEqual(search({ uses: 30_000, needs: Infinity, mayRevert: true, affords: 2e6 }), [45_000])
})

test('what cannot run is refused with its cause', () => {
  assert.throws(() => search({ uses: 17e6 }), /gas limit of 16777216/)
  assert.throws(() => search(...Array(3).fill({ uses: 11e6 })), /item 2/)
  assert.throws(() => search({ uses: 30_000, needs: Infinity, affords: 2e6 }), /would fail: item 0: reverted: no/)
})

test('random bundles that need up to 26 million gas get enough', () => {
  let seed = 1
  const draw = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below
  for (let n = 0; n < 200; n++) {
    const models: Model[] = []
    for (let left = 26e6; left > 1e5 && models.length < 32; left -= Math.max(53_000, models.at(-1)!.uses))
      models.push({ uses: 21_000 + draw(Math.min(left - 21_000, [1e5, 2e6, 15e6][draw(3)]!)), mayRevert: draw(4) === 0 })
    assert.ok(search(...models).every((limit, i) => limit >= models[i]!.uses), JSON.stringify(models))
  }
})
