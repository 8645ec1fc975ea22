// What the SDK signs, against the decoder of the specification.
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import { type Bundle, encryptBundle, markGas, type SignBundleParameters, signBundle, type TransactionItem } from '@op-shared-sequencer/sdk'
import { createClient, type Hex, http, parseTransaction, zeroAddress } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { encodeBundle } from '../dist/encoding.js'
import { fromRpcBundle } from '../dist/rpc.js'
import { type Server, serve } from './server.js'
import { markedBundle } from './spec/marks.js'

const alice = privateKeyToAccount(generatePrivateKey())
const bob = privateKeyToAccount(generatePrivateKey())
const known = { to: zeroAddress, nonce: 0, maxFeePerGas: 9n, maxPriorityFeePerGas: 1n } as const
const items = [
  { ...known, chainId: 901, account: alice, gas: 21_000n },
  { chainId: 902, relay: true },
  { ...known, chainId: 902, account: bob, gas: 50_000n },
] as const
const replacementId = `0x${'07'.repeat(32)}` as const

const check = (b: Bundle, envelope: Hex = zeroAddress) => markedBundle(encodeBundle(b, b.expirySlot!, b.replacementSignature), { envelope })
const gasOf = (b: Bundle, i: number) => parseTransaction((b.items[i] as TransactionItem).transaction).gas

describe('marks', () => {
  let operator: Server
  let version: Hex
  before(async () => {
    const ran = (item: Hex) => ({ item, chainId: '0x385', txHash: replacementId, blockNumber: '0x1', status: '0x1', gasUsed: '0x62d4' })
    operator = await serve({
      sharedseq_protocol: () => ({ version }),
      sharedseq_status: () => ({ slot: '0x64', slotSeconds: '0x2', leader: true, pendingBundles: '0x0', bundles: {}, chains: [] }),
      sharedseq_simulateBundle: () => ({ success: true, slot: '0x64', items: [ran('0x0'), ran('0x1'), ran('0x2')] }),
    })
  })
  beforeEach(() => {
    version = '0x3'
    operator.calls.length = 0
  })
  after(() => operator.close())
  const sign = (more: Partial<SignBundleParameters> = {}, url = operator.http) =>
    signBundle(createClient({ transport: http(url, { retryCount: 0 }) }), { chains: [], items, ...more })

  test('a bundle is marked by default, with its last slot and gas for the marks', async () => {
    const { bundle, unmarked } = await sign({ maxSlots: 5, conditions: [{ chainId: 902, timestampMax: 200n }] })
    assert.deepEqual([unmarked, bundle.expirySlot, bundle.maxSlots], [[], 108n, undefined])
    assert.deepEqual([gasOf(bundle, 0), gasOf(bundle, 2)], [21_000n + markGas, 50_000n + markGas])
    check(bundle)
    assert.throws(() => check({ ...bundle, expirySlot: 109n } as Bundle))
  })

  test('the operator simulates no transaction without a mark', async () => {
    const { bundle } = await sign({ items: [items[0], items[1], { ...items[2], gas: undefined }], rebate: 1n, payer: bob, mark: true })
    const shown = operator.calls.filter((c) => c.method === 'sharedseq_simulateBundle')
      .map((c) => ({ ...fromRpcBundle(c.params[0]), expirySlot: BigInt(c.params[0].expirySlot) }) as Bundle)
    assert.ok(shown.length >= 3)
    for (const b of [...shown, bundle]) check(b)
  })

  test('a set that catches up does not use up the default slots', async () => {
    assert.equal((await sign({ maxSlots: undefined })).bundle.expirySlot, 100n + 120n + 24n * 2n)
  })

  test('the owner of a replacement ID signs it', async () => {
    check((await sign({ replacementId, owner: bob })).bundle)
    assert.match((await sign({ replacementId })).unmarked[0]!.reason, /set owner/)
  })

  test('it says which transactions have no mark, and why', async () => {
    const dropping = { ...bob, signTransaction: (tx: object) => bob.signTransaction({ ...tx, accessList: undefined } as never) }
    const wallet = [items[0], items[1], { ...items[2], account: dropping as typeof bob }]
    const dropped = await sign({ items: wallet })
    assert.deepEqual(dropped.unmarked, [{ item: 2, reason: 'its signer has dropped the access list' }])
    check(dropped.bundle)
    await assert.rejects(sign({ items: wallet, mark: true }), /Item 2 cannot be marked/)

    const transaction = await bob.signTransaction({ chainId: 901, gas: 21_000n, gasPrice: 1n, to: zeroAddress })
    const behind = await sign({ items: [{ chainId: 901, transaction }, items[0]], mark: true })
    assert.deepEqual(behind.unmarked, [{ item: 0, reason: 'it was signed before, without a mark' }])
    check(behind.bundle)

    const gone = await serve({})
    await gone.close()
    assert.match((await sign({}, gone.http)).unmarked[1]!.reason, /has not said/)
    version = '0x2'
    const old = await sign()
    assert.deepEqual([old.unmarked.map((u) => u.item), gasOf(old.bundle, 0), old.bundle.expirySlot], [[0, 2], 21_000n, undefined])
    await assert.rejects(sign({ mark: true }), /has not activated protocol version 3/)
  })

  test('those of an encrypted bundle name the sender of its envelope', async () => {
    const publicKey = '0x036b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296' // the generator of P-256
    const key = { set: replacementId, epoch: 1n, publicKey, slot: 100n, slotSeconds: 1, protocol: 3 } as never
    const { bundle, unmarked } = await encryptBundle({ key, account: alice, bundle: { items } })
    assert.deepEqual(unmarked, [])
    check(bundle, alice.address)
    assert.throws(() => check(bundle))
    await assert.rejects(encryptBundle({ key, account: bob, bundle }), /Item 0 is marked for another bundle/)
    await encryptBundle({ key, account: bob, bundle: (await sign()).bundle })
  })
})
