// Runs the documented examples of every release on today's devnet. ops/clients/documented.sh starts this in the checkout's root,
// with a folder that has a tree for each release and one for today, and with a pattern for the names of the tests to run.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { parseGwei } from 'viem'
import { startDevnet } from '../devnet.js'
import { deployFirstRouter } from '../firstRouter.js'
import { pace } from '../server.js'
import { worksOrNamesItsStep } from './broken.js'
import { caseOf } from './cases.js'
import { Chains } from './chains.js'
import { bidWithoutAuction, multicallAtTheLimit, staleBundle, unevenBid } from './losses.js'
import { type Example, findExamples } from './manuals.js'
import { buildGo } from './run.js'

const [trees, only = ''] = process.argv.slice(2) as [string, string?]
const examples = findExamples(trees)
assert.deepEqual(new Set(examples.map(({ language }) => language)), new Set(['guide', 'ts', 'go', 'sh']))
await buildGo(examples)

/** What op-geth suggests in empty blocks. SDKs before v0.1.3 know of no minimum, and pay that. */
const minimumTip = parseGwei('0.001')

for (const order of ['arrival', 'auction']) {
  for (const tip of [0n, minimumTip]) {
    const market = `bundles by ${order}, ${tip ? 'with' : 'without'} a minimum tip`
    test(market, { timeout: pace * 20 * 60_000 }, async (t) => {
      const devnet = await startDevnet('--bundles.order', order, '--subblocks', '1')
      t.after(() => devnet.stop())
      const chains = new Chains(devnet.endpoints)
      await deployFirstRouter(devnet.endpoints, (await chains.newUser()).account)
      await chains.setMinimumTip(tip)

      const check = async (parent: TestContext, name: string, body: (t: TestContext) => Promise<void>) => {
        if (new RegExp(only).test(`${market}: ${name}`)) await parent.test(name, body)
      }
      const tryOut = async (example: Example) => worksOrNamesItsStep(example, caseOf(example)({ example, chains, user: await chains.newUser() }))
      const runAll = (name: string, some: Example[]) =>
        t.test(name, { concurrency: 6 }, async (t) => {
          await Promise.all(some.map((example) => check(t, example.name, () => tryOut(example))))
        })

      await check(t, 'no loss by a multicall beyond the limit', () => multicallAtTheLimit(chains))
      await check(t, 'no loss by a stale bundle', () => staleBundle(chains))
      // The SDK warns once of a bid of this size. A minimum tip would hide that only an auction has simulations count transfers.
      if (!tip) await check(t, 'no loss by an uneven bid', (t) => (order === 'auction' ? unevenBid(t, chains) : bidWithoutAuction(chains)))
      // Guides compile contracts, so they run apart from the examples, which have deadlines of a few slots.
      await runAll('examples', examples.filter(({ language }) => language !== 'guide'))
      await runAll('guides', examples.filter(({ language }) => language === 'guide'))
    })
  }
}
