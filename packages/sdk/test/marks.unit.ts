// What the SDK signs, against the decoder of the specification.
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import { type Bundle, bundle as builder, encryptBundle, markGas, publicActionsSharedSequencer, sendBundle, type SignBundleParameters, signBundle, type TransactionItem } from '@op-shared-sequencer/sdk'
import { createClient, custom, type Hex, http, keccak256, parseTransaction, toHex, zeroAddress } from 'viem'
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
    await assert.rejects(sign({ replacementId }), /set owner\. With mark: false/)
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
    await assert.rejects(sign({}, gone.http), /give expirySlot\. With mark: false/)
    check((await sign({ expirySlot: 104n }, gone.http)).bundle)
    version = '0x2'
    const old = await sign({ mark: false })
    assert.deepEqual([old.unmarked.map((u) => u.item), gasOf(old.bundle, 0), old.bundle.expirySlot], [[0, 2], 21_000n, undefined])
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
    const again = await encryptBundle({ key, account: alice, bundle: { items: bundle.items, maxSlots: 60 } })
    assert.equal(again.expirySlot, 159n)
    check(again.bundle, alice.address)
    const brief = await encryptBundle({ key, account: alice, bundle: { items, maxSlots: 5 } })
    const late = await encryptBundle({ key, account: alice, bundle: { items: brief.bundle.items, maxSlots: 60 } })
    assert.equal(late.expirySlot, 104n, 'a maxSlots that was signed is a deadline')

    const answers: any = { eth_chainId: '0x385', eth_maxPriorityFeePerGas: '0x1', eth_getBlockByNumber: { baseFeePerGas: '0x1' } }
    const chains = [createClient({ transport: custom({ request: async ({ method }) => answers[method] }) })]
    const open = { ...items[0], maxFeePerGas: undefined, maxPriorityFeePerGas: undefined }
    const tipped = await encryptBundle({ key: { ...(key as any), minTips: { 901: 77n } }, chains, account: alice, bundle: { items: [open] } })
    assert.equal(parseTransaction(tipped.bundle.items[0]!.transaction!).maxPriorityFeePerGas, 77n, 'it pays the minimum tip')
  })

  /** An operator at version 3 that keeps what it is sent. */
  const another = (slot: number) => {
    const sent: Bundle[] = []
    const request = async ({ method, params }: any) => {
      if (method !== 'sharedseq_sendBundle') return { version: '0x3', slot: toHex(slot), pendingBundles: '0x0', bundles: {}, chains: [] }
      const { expirySlot } = params[0]
      if (Number(expirySlot) < slot) throw Object.assign(new Error('expired'), { code: -38101 })
      sent.push({ ...fromRpcBundle(params[0]), expirySlot: BigInt(expirySlot) } as Bundle)
      return { bundleHash: replacementId, expirySlot }
    }
    return { sent, client: createClient({ transport: custom({ request }, { retryCount: 0 }) }) }
  }

  test("one operator's word weakens no bundle", async () => {
    version = '0x2'
    check((await sign({ compareWith: [another(100).client] })).bundle)
    await assert.rejects(sign({ items: [{ ...items[0], gas: undefined }] }), /has not activated protocol version 3.*mark: false/)
    assert.ok(!operator.calls.some((c) => c.method === 'sharedseq_simulateBundle'))
    await assert.rejects(signBundle(another(Math.floor(Date.now() / 1000) + 86_400).client, { chains: [], items }), /ahead of this machine's clock/)
  })

  test("with trustClock, slots count from the operator's time, also after a jump", async () => {
    const trusting = publicActionsSharedSequencer({ trustClock: true })
    const { bundle } = await signBundle(another(100).client.extend(trusting), { chains: [], items })
    assert.equal(bundle.expirySlot, 124n)

    const nextWeek = Math.floor(Date.now() / 1000) + 7 * 86_400
    const { client } = another(nextWeek)
    const sent = await client.extend(trusting).sendBundle(bundle)
    assert.equal(sent.expirySlot, BigInt(nextWeek + 24))
    await assert.rejects(client.extend(publicActionsSharedSequencer()).signBundle({ chains: [], items }), /trustClock/)
  })

  test('a bundle that is sent later, or with more terms, is signed again', async () => {
    const { bundle } = await sign()
    const [a, , b] = bundle.items.map((it) => it.transaction!)
    for (const [slot, changed, expirySlot] of [
      [100, { ...bundle, conditions: [{ chainId: 901, blockNumberMin: 1n }] }, 268n],
      [100, builder().transaction(901, a!).relay(902).transaction(902, b!).relay(901).within(9), 108n],
      [269, bundle, 269n + 120n + 24n],
    ] as const) {
      const { hashes } = await sign() // the same, not sent yet
      const { sent, client } = another(slot)
      assert.equal((await sendBundle(client, changed)).expirySlot, expirySlot)
      check(sent[0]!)
      assert.equal(hashes[0], keccak256(sent[0]!.items[0]!.transaction!))
      assert.equal((await sendBundle(another(slot + 1).client, changed)).expirySlot, expirySlot, 'the same bundle at another operator')
      await assert.rejects(sendBundle(another(500).client, changed), { name: 'BundleExpiryError' })
    }
  })

  test('a maxSlots that the program gave is a deadline', async () => {
    const { bundle } = await sign({ maxSlots: 3 })
    const withTerm = { ...bundle, conditions: [{ chainId: 901, blockNumberMin: 1n }] }
    for (const changed of [bundle, withTerm, { items: bundle.items }, { items: bundle.items, maxSlots: 9 }, { items: bundle.items, expirySlot: 200n }]) {
      const { hashes } = await sign({ maxSlots: 3 }) // the same, not sent yet
      const noted = [...hashes]
      await assert.rejects(sendBundle(another(105).client, changed), { name: 'BundleExpiryError' })
      assert.deepEqual(hashes, noted)
    }
    const { sent, client } = another(104)
    assert.equal((await sendBundle(client, withTerm)).expirySlot, 104n)
    check(sent[0]!)
  })

  test('but not for less than it was signed for', async () => {
    const { bundle } = await sign({ expirySlot: 104n, conditions: [{ chainId: 901, blockNumberMin: 1n }] })
    const [a, relay, b] = bundle.items
    const { sent, client } = another(100)
    for (const less of [{ expirySlot: 500n }, {}, { conditions: [] }, { items: [a] }, { items: [b, relay, a] }, { items: [a, relay, { ...b, mayRevert: true }] }]) {
      await sendBundle(client, { ...bundle, ...less } as Bundle)
      assert.ok(sent.at(-1)!.items.some((it) => it.transaction === a!.transaction))
    }
    await assert.rejects(sendBundle(another(105).client, bundle), { name: 'BundleExpiryError' })
  })
})
