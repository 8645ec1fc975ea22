import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { BundleNotExecutedError, publicActionsSharedSequencer, WaitForBundleTimeoutError } from '@op-shared-sequencer/sdk'
import { createClient, http } from 'viem'
import { Refused, type Server, serve } from './server.js'

const bundleHash = `0x${'ab'.repeat(32)}` as const

describe('waitForBundle', () => {
  let server: Server
  /** The states that are told, one after another; the last one stays. */
  let states: string[]
  /** What is done with each answer. */
  let answered = () => {}
  /** Bundles are executed in slot 1. */
  let building = '0x2'
  before(async () => {
    server = await serve({
      sharedseq_status: () => ({ slot: building, bundles: {}, chains: [] }),
      sharedseq_bundleStatus: ([hash]) => {
        const state = states.length > 1 ? states.shift() : states[0]
        answered()
        if (state === 'busy') throw new Refused({ code: -32005, message: 'slow down' }, 429)
        if (state === 'unknown') throw new Refused({ code: -38104, message: 'unknown bundle' })
        if (state === 'agreed') return { bundleHash: hash, state: 'executed', latest: false, slot: '0x1', expirySlot: '0x1', attempts: '0x0', undone: '0x0' }
        const failure = state === 'failed' ? { item: '0x3', chainId: '0x386', reason: 'reverted: no' } : undefined
        return { bundleHash: hash, state, expirySlot: '0x1', attempts: '0x0', undone: '0x0', failure }
      },
    })
  })
  after(() => server.close())
  const client = () => createClient({ transport: http(server.http, { retryDelay: 1 }) }).extend(publicActionsSharedSequencer())
  const wait = (told: string[], more: object = {}) => {
    states = told
    return client().waitForBundle({ bundleHash, pollingInterval: 1, ...more })
  }

  test('until it is executed', async () => {
    assert.equal((await wait(['pending', 'pending', 'executed'])).state, 'executed')
  })

  test('without end for a timeout of Infinity', async () => {
    assert.equal((await wait(['pending', 'pending', 'pending', 'executed'], { timeout: Infinity })).state, 'executed')
  })

  test('until its blocks are the latest', async () => {
    const told = ['pending', 'agreed', 'agreed', 'executed']
    assert.equal((await wait(told)).latest, undefined)
    assert.deepEqual(told, ['executed'])
    // Not for ever: this operator's node may be down.
    assert.equal((await wait(['agreed'])).latest, false)
  })

  test('longer while its slot is built', async (t) => {
    t.mock.timers.enable({ apis: ['Date'] })
    answered = () => t.mock.timers.tick(3_000)
    building = '0x1'
    t.after(() => ([answered, building] = [() => {}, '0x2']))
    const told = ['agreed', 'agreed', 'agreed', 'agreed', 'executed']
    assert.equal((await wait(told)).latest, undefined)
    assert.deepEqual(told, ['executed'])
  })

  test('anew for the blocks that take the place of others', async (t) => {
    t.mock.timers.enable({ apis: ['Date'] })
    answered = () => t.mock.timers.tick(3_000)
    t.after(() => (answered = () => {}))
    const told = ['agreed', 'pending', 'agreed', 'executed']
    assert.equal((await wait(told)).latest, undefined)
    assert.deepEqual(told, ['executed'])
  })

  test('for blocks that are late no longer than its caller has time', async (t) => {
    // The time is up once the last state has been told twice, so the first of these answers has been read.
    t.mock.timers.enable({ apis: ['Date'] })
    const timers = t.mock.method(globalThis, 'setTimeout')
    t.after(() => (answered = () => {}))
    const timeout = 3_600_000
    const runsOut = (told: string[], more: object = {}) => {
      let answers = told.length + 1
      answered = () => {
        if (--answers === 0) timers.mock.calls.slice().reverse().find((call) => call.arguments[1] === timeout)!.arguments[0]!()
      }
      return wait(told, { timeout, ...more })
    }
    const late = await runsOut(['agreed'])
    assert.deepEqual([late.state, late.latest], ['executed', false])
    await assert.rejects(runsOut(['agreed'], { until: 'safe' }), WaitForBundleTimeoutError)
    await assert.rejects(runsOut(['agreed', 'pending']), WaitForBundleTimeoutError)
  })

  test('until it is safe, also when it was put back meanwhile', async () => {
    const told = ['pending', 'executed', 'pending', 'executed', 'safe']
    assert.equal((await wait(told, { until: 'safe' })).state, 'safe')
    assert.deepEqual(told, ['safe'])
  })

  test('every other end is told', async () => {
    for (const state of ['failed', 'expired', 'undone', 'cancelled', 'replaced'])
      for (const until of ['executed', 'safe'] as const)
        assert.equal((await wait(['pending', state], { until })).state, state)
  })

  test('or thrown', async () => {
    await assert.rejects(wait(['failed'], { throwOnFailure: true }), (e: Error) => {
      assert.ok(e instanceof BundleNotExecutedError)
      assert.equal(e.status.state, 'failed')
      assert.match(e.shortMessage, /is failed: item 3 on chain 902: reverted: no/)
      return true
    })
    assert.equal((await wait(['executed'], { throwOnFailure: true })).state, 'executed')
  })

  test('through refusals of too many requests', async () => {
    const busy = Array<string>(9).fill('busy')
    assert.equal((await wait(['pending', ...busy, 'executed'])).state, 'executed')
  })

  test('a bundle that nobody knows', async () => {
    await assert.rejects(wait(['unknown']), { name: 'UnknownBundleError' })
  })

  test('not for ever', async () => {
    await assert.rejects(wait(['pending'], { timeout: 100 }), WaitForBundleTimeoutError)
  })

  test('not after its caller has lost interest', async () => {
    const controller = new AbortController()
    const waiting = wait(['pending'], { signal: controller.signal, timeout: 0 })
    const reason = new Error('never mind')
    controller.abort(reason)
    await assert.rejects(waiting, reason)
    await assert.rejects(wait(['pending'], { signal: controller.signal }), reason)
  })
})
