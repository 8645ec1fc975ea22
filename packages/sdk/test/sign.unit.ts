import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import {
  type Bundle,
  BundleFormError,
  BundleSimulationError,
  defaultMaxFee,
  getBundleStatus,
  replacementMessage,
  type SignBundleParameters,
  sendBundle,
  signBundle,
  TipsTooHighError,
  type TransactionItem,
} from '@op-shared-sequencer/sdk'
import {
  concat,
  createClient,
  custom,
  defineChain,
  type Hex,
  http,
  keccak256,
  numberToHex,
  parseAbi,
  parseTransaction,
  recoverMessageAddress,
  recoverTransactionAddress,
  size,
} from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { Refused, type Server, serve } from './server.js'

const alice = privateKeyToAccount(generatePrivateKey())
const bob = privateKeyToAccount(generatePrivateKey())
const to = '0x4200000000000000000000000000000000000023'
const gwei = 1_000_000_000n

describe('signBundle', () => {
  /** Two rollups, and the sequencer. */
  let a: Server, b: Server, sequencer: Server
  let extraData: Hex | undefined
  let simulated: any[] // results, one after another
  let tips: { chainId: Hex; minimum: Hex; suggested: Hex }[] | undefined
  const rollup = (nonces: Record<string, Hex>) =>
    serve({
      eth_chainId: () => '0x386',
      eth_getTransactionCount: ([address, tag]) => {
        assert.equal(tag, 'pending')
        return nonces[address.toLowerCase()]
      },
      eth_getBlockByNumber: ([block]) => ({ number: '0x9', timestamp: block === '0x8' ? '0x61' : '0x63', baseFeePerGas: '0x3b9aca00', extraData, transactions: [], gasLimit: '0x1', gasUsed: '0x0' }),
      eth_maxPriorityFeePerGas: () => '0x5',
    })
  before(async () => {
    a = await rollup({ [alice.address.toLowerCase()]: '0x7', [bob.address.toLowerCase()]: '0x0' })
    b = await rollup({ [alice.address.toLowerCase()]: '0x2' })
    sequencer = await serve({
      sharedseq_simulateBundle: () => simulated.shift(),
      sharedseq_suggestTips: () => tips ?? Promise.reject(new Refused({ code: -32601, message: 'an older operator' })),
      sharedseq_status: () => ({ slot: '0x64', leader: true, pendingBundles: '0x0', bundles: {}, chains: [], troubles: [] }),
    })
  })
  beforeEach(() => {
    tips = undefined
    sequencer.calls.length = 0
    a.calls.length = 0
  })
  after(() => Promise.all([a, b, sequencer].map((s) => s.close())))

  const chainA = defineChain({ id: 901, name: 'A', nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 }, rpcUrls: { default: { http: [] } } })
  // This operator is too old for marks, which have their own tests.
  const client = () => ({
    signBundle: (parameters: SignBundleParameters) => signBundle(createClient({ transport: http(sequencer.http) }), { mark: false, ...parameters }),
  })
  // The second one does not say which chain it is of: it is asked.
  const chains = () => [createClient({ chain: chainA, transport: http(a.http) }), createClient({ transport: http(b.http) })]
  const ran = (item: number, gasUsed: Hex, status = '0x1') => ({
    item: `0x${item.toString(16)}`, chainId: '0x385', txHash: `0x${'00'.repeat(32)}`, blockNumber: '0x1', status, gasUsed,
  })
  const simulations = () => sequencer.calls.filter((c) => c.method === 'sharedseq_simulateBundle').map((c) => c.params[0])
  const transactionOf = (item: unknown) => parseTransaction((item as TransactionItem).transaction)

  test("tips are the operator's, and pay for relays into full blocks", async () => {
    const good = { success: true, slot: '0x63', items: [ran(0, numberToHex(50_000)), ran(1, numberToHex(100_000))] }
    const tipWith = async (suggested: number, given: { gas?: bigint; maxFeePerGas?: bigint; maxPriorityFeePerGas?: bigint } = {}) => {
      tips = [{ chainId: '0x385', minimum: '0x14', suggested: '0x14' }, { chainId: '0x386', minimum: '0x64', suggested: numberToHex(suggested) }]
      simulated = [good, good, good]
      sequencer.calls.length = 0
      const { bundle } = await client().signBundle({ chains: chains(), items: [{ chainId: 901, account: alice, to, ...given }, { chainId: 902, relay: true }] })
      assert.equal(simulations().at(-1)?.items[0].tx, given.gas ? undefined : bundle.items[0]!.transaction)
      return transactionOf(bundle.items[0]).maxPriorityFeePerGas
    }
    assert.equal(await tipWith(100), 20n)
    assert.equal(parseTransaction(simulations()[0].items[0].tx as Hex).maxPriorityFeePerGas, 20n)
    assert.equal(await tipWith(1000), 2201n)
    assert.equal(await tipWith(1000, { gas: 150_000n }), 5501n)
    assert.equal(await tipWith(1000, { maxPriorityFeePerGas: 3n }), 3n)
    assert.equal(await tipWith(1000, { maxFeePerGas: 9n }), 9n)
  })

  test('nonces, fees, and gas from a simulation', async () => {
    const good = {
      success: true,
      slot: '0x63',
      // The relay step has two messages.
      items: [ran(0, '0x5208'), ran(1, '0x186a0'), ran(2, '0x1'), ran(2, '0x1'), ran(3, '0x30d40'), ran(4, '0x5208'), ran(5, '0x5209')],
    }
    simulated = [good, good]
    const { bundle, hashes, simulation } = await client().signBundle({
      chains: chains(),
      maxSlots: 4,
      items: [
        { chainId: 901, account: alice, to, value: 3n },
        { chainId: 901, account: alice, to, data: '0x1234', accessList: [{ address: to, storageKeys: [] }] },
        { chainId: 902, relay: true },
        { chainId: 902, account: alice, to },
        { chainId: 901, account: bob, to, gas: 77_000n, maxPriorityFeePerGas: 9n, mayRevert: true },
        { chainId: 901, account: alice, to, maxFeePerGas: 2n, nonce: 11 },
      ],
    })
    assert.equal(simulation?.success, true)
    assert.equal(bundle.maxSlots, 4)
    assert.deepEqual(bundle.items[2], { chainId: 902, relay: true })
    assert.equal(hashes[2], undefined)
    const txs = [0, 1, 3, 4, 5].map((i) => transactionOf(bundle.items[i]))
    assert.deepEqual(txs.map((t) => t.nonce ?? 0), [7, 8, 2, 0, 11])
    assert.deepEqual(txs.map((t) => t.chainId), [901, 901, 902, 901, 901])
    assert.deepEqual(txs.map((t) => t.gas), [31_500n, 150_000n, 300_000n, 77_000n, 31_501n])
    assert.deepEqual(txs.map((t) => t.maxFeePerGas), [2n * gwei + 5n, 2n * gwei + 5n, 2n * gwei + 5n, 2n * gwei + 9n, 2n])
    assert.deepEqual(txs.map((t) => t.maxPriorityFeePerGas), [5n, 5n, 5n, 9n, 2n])
    assert.equal(txs[0]?.value, 3n)
    assert.equal(txs[1]?.data, '0x1234')
    assert.deepEqual(txs[1]?.accessList, [{ address: to, storageKeys: [] }])
    assert.equal((bundle.items[4] as TransactionItem).mayRevert, true)
    for (const i of [0, 4]) {
      const { transaction } = bundle.items[i] as TransactionItem
      assert.equal(hashes[i], keccak256(transaction))
      assert.equal(await recoverTransactionAddress({ serializedTransaction: transaction as `0x02${string}` }), [alice, , , , bob][i]?.address)
    }
    // First with the limit for simulations, then as it is signed.
    assert.equal(simulations().length, 2)
    assert.equal(parseTransaction(simulations()[0].items[0].tx).gas, 1_000_000n)
    assert.equal(simulations()[1].items[0].tx, (bundle.items[0] as TransactionItem).transaction)
    // Each thing is asked once for each chain.
    assert.equal(a.calls.filter((c) => c.method === 'eth_maxPriorityFeePerGas').length, 1)
    assert.equal(a.calls.filter((c) => c.method === 'eth_getTransactionCount').length, 2)
  })

  test('fees that last while the base fee rises as fast as the chain lets it', async () => {
    const sign = async (denominator: number, elasticity: number, maxSlots?: number) => {
      extraData = concat(['0x00', numberToHex(denominator, { size: 4 }), numberToHex(elasticity, { size: 4 })])
      const { bundle } = await client().signBundle({ chains: chains(), maxSlots, items: [{ chainId: 901, account: alice, to, gas: 21_000n }] })
      extraData = undefined
      return transactionOf(bundle.items[0]).maxFeePerGas
    }
    assert.equal(await sign(250, 6), 2n * gwei + 5n)
    assert.equal(await sign(50, 6), (1084n * gwei) / 100n + 5n, '1.1 to the power of 25')
    assert.equal(await sign(50, 6, 10), (260n * gwei) / 100n + 5n)
  })

  test('without marks, nothing is asked if everything is given', async () => {
    const fees = { maxFeePerGas: gwei, maxPriorityFeePerGas: 0n }
    const { bundle } = await client().signBundle({
      chains: [],
      items: [{ chainId: 901, account: alice, to, nonce: 1, gas: 21_000n, ...fees }, { chainId: 901, account: alice, to, gas: 21_000n, ...fees }],
    })
    assert.deepEqual(bundle.items.map((it) => transactionOf(it).nonce), [1, 2])
    assert.equal(sequencer.calls.length, 0)
  })

  test('the nonce follows a transaction that is signed already', async () => {
    const signed = await alice.signTransaction({ chainId: 901, nonce: 20, gas: 21_000n, maxFeePerGas: gwei, to })
    const { bundle } = await client().signBundle({
      chains: chains(),
      items: [{ chainId: 901, transaction: signed }, { chainId: 901, account: alice, to, gas: 21_000n }],
    })
    assert.equal((bundle.items[0] as TransactionItem).transaction, signed)
    assert.equal(transactionOf(bundle.items[1]).nonce, 21)
  })

  test('priority fees that pay for a rebate, unless they are given', async () => {
    const followed = await bob.signTransaction({ chainId: 901, nonce: 20, gas: 21_000n, maxFeePerGas: gwei, to })
    const good = { success: true, slot: '0x63', items: [ran(0, '0x0'), ran(1, '0x2710'), ran(2, '0x1'), ran(3, '0x2710')] }
    const sign = async (rebate: bigint, fees: object = {}) => {
      simulated = [good, good]
      sequencer.calls.length = 0
      const own = { chainId: 902, account: alice, to, gas: 50_000n, ...fees } as const
      const items = [{ chainId: 901, transaction: followed }, own, { chainId: 902, relay: true }, own] as const
      const { bundle } = await client().signBundle({ chains: chains(), rebate, items })
      assert.equal(bundle.rebate, rebate)
      return [1, 3].map((i) => transactionOf(bundle.items[i])).map((t) => [t.maxFeePerGas, t.maxPriorityFeePerGas])
    }
    // 20,000 gas, and a tenth more than is needed.
    assert.deepEqual(await sign(2_000_000n), Array(2).fill([2n * gwei + 111n, 111n]))
    // What pays for the rebate is not known before the first simulation.
    assert.deepEqual(simulations().map((b) => b.rebate), [undefined, '0x1e8480'])
    assert.deepEqual(await sign(1n), Array(2).fill([2n * gwei + 5n, 5n]))
    assert.deepEqual(await sign(2_000_000n, { maxPriorityFeePerGas: 7n }), Array(2).fill([2n * gwei + 7n, 7n]))
    assert.equal(simulations().length, 0, 'nothing to find out')
  })

  test('who pays for a rebate signs the bundle, and only his priority fees are raised', async () => {
    const followed = await bob.signTransaction({ chainId: 901, nonce: 20, gas: 21_000n, maxFeePerGas: gwei, to })
    const sign = async (options: Partial<SignBundleParameters>, ...accounts: (typeof alice)[]) => {
      const good = { success: true, slot: '0x63', items: [ran(0, '0x0'), ...accounts.map((_, i) => ran(i + 1, '0x2710'))] }
      simulated = [good, good]
      const items = accounts.map((account) => ({ chainId: 901, account, to, gas: 50_000n }))
      const parameters = { chains: chains(), rebate: 2_000_000n, items: [{ chainId: 901, transaction: followed }, ...items], ...options }
      return (await client().signBundle(parameters as SignBundleParameters)).bundle
    }
    const signerOf = (bundle: Bundle) =>
      recoverMessageAddress({ message: replacementMessage(bundle), signature: bundle.replacementSignature! })

    const one = await sign({ maxSlots: 4 }, alice, alice)
    assert.equal(await signerOf(one), alice.address)
    assert.deepEqual([one.expirySlot, one.maxSlots], [100n + 3n * 2n, undefined])
    assert.equal(simulations().at(-1)?.replacementSignature, one.replacementSignature)
    const other = await sign({}, alice)
    assert.equal(size(one.replacementId!), 32)
    assert.notEqual(one.replacementId, other.replacementId)
    assert.equal(other.expirySlot, 100n + 24n * 2n)

    const replacementId = `0x${'07'.repeat(32)}` as const
    const named = await sign({ replacementId, expirySlot: 200n, payer: bob }, alice, bob)
    assert.deepEqual([named.replacementId, named.expirySlot], [replacementId, 200n])
    assert.equal(await signerOf(named), bob.address)
    assert.deepEqual([1, 2].map((i) => transactionOf(named.items[i]).maxPriorityFeePerGas), [5n, 221n])

    await assert.rejects(sign({}, alice, bob), /Several accounts sign the bundle.*set payer/)
    await assert.rejects(sign({ items: [1, 2].map(() => ({ chainId: 901, transaction: followed })) }), /Nobody is known who pays.*set payer/)
    const fees = { maxFeePerGas: gwei, maxPriorityFeePerGas: gwei }
    const given = { chainId: 901, account: alice, nonce: 1, gas: 21_000n, ...fees }
    await assert.rejects(sign({ chains: [], items: [given, given] }), /set expirySlot, or give a client/)
  })

  test('a replacement ID is signed after the transactions, so simulations are without it', async () => {
    const good = { success: true, slot: '0x63', items: [ran(0, '0x5208')] }
    simulated = [good, good]
    const replacementId = `0x${'07'.repeat(32)}` as const
    const { bundle } = await client().signBundle({ chains: chains(), replacementId, expirySlot: 100n, items: [{ chainId: 901, account: alice, to }] })
    assert.equal(bundle.replacementId, replacementId)
    assert.deepEqual(simulations().map(Object.keys), Array(2).fill(['items', 'expirySlot']))
  })

  test('a bundle that fails when it is simulated, with either limits', async () => {
    const bad = {
      success: false,
      slot: '0x63',
      items: [ran(0, '0x5208', '0x0')],
      failure: { item: '0x0', chainId: '0x385', reason: 'reverted: no', returnData: '0x1234' },
    }
    const good = { success: true, slot: '0x63', items: [ran(0, '0x5208')] }
    for (const results of [[], [good]]) {
      simulated = [...results, ...Array(10).fill(bad)]
      await assert.rejects(client().signBundle({ chains: chains(), items: [{ chainId: 901, account: alice, to }] }), (e: Error) => {
        assert.ok(e instanceof BundleSimulationError)
        assert.match(e.shortMessage, /item 0 on chain 901: reverted: no/)
        assert.equal(e.simulation.failure?.returnData, '0x1234')
        return true
      })
    }
  })

  test('the cause comes first, and the gas limit is named only if it is the cause', async () => {
    const fails = (reason: string, ...items: object[]) => ({
      success: false, slot: '0x63', items, failure: { item: '0x0', chainId: '0x385', reason },
    })
    const thrown = async (result: object) => {
      simulated = Array(100).fill(result)
      const error = await client().signBundle({ chains: chains(), items: [{ chainId: 901, account: alice, to }] }).catch((e) => e)
      assert.ok(error instanceof BundleSimulationError)
      assert.match(error.message, /^The bundle would fail: item 0 on chain 901: /)
      return error.message
    }
    assert.match(await thrown(fails('reverted: out of gas', ran(0, '0x1000000', '0x0'))), /gas limit of 16777216/)
    assert.match(await thrown(fails('cannot be included: insufficient funds for gas * price + value')), /gas limit of 1000000/)
    assert.doesNotMatch(await thrown(fails('reverted: no', ran(0, '0x5208', '0x0'))), /gas limit/)
    assert.doesNotMatch(await thrown(fails('cannot be included: nonce too high')), /gas limit/)
  })

  test('it waits for an operator that is behind, and never signs for a second nonce', async () => {
    const fails = (reason: string) => ({ success: false, slot: '0x63', items: [], failure: { item: '0x0', chainId: '0x385', reason } })
    const [behind, ahead] = [fails('cannot be included: nonce too high'), fails('cannot be included: nonce too low')]
    const good = { success: true, slot: '0x63', items: [ran(0, '0x5208')] }
    const sign = (more: object = {}) => client().signBundle({ chains: chains(), items: [{ chainId: 901, account: alice, to, ...more }] })
    simulated = [behind, behind, good, good]
    await sign()
    assert.equal(a.calls.filter((c) => c.method === 'eth_getTransactionCount').length, 1)
    simulated = [ahead, good, good] // it may have run what it was to simulate
    await assert.rejects(sign(), /nonce too low/)
    simulated = [behind]
    await assert.rejects(sign({ nonce: 1 }), BundleSimulationError)
  })

  test("after a bundle was executed, it waits until the rollup's RPC has heard of that", async (t) => {
    t.mock.timers.enable({ apis: ['Date'] })
    const bundleHash = `0x${'09'.repeat(32)}` as const
    const nonces = ['0x3', '0x3', '0x3', '0x4']
    const request = async ({ method }: { method: string }) =>
      method === 'eth_getTransactionCount' ? nonces.shift() : { bundleHash, state: 'executed', expirySlot: '0x64', chains: [], items: [] }
    const node = createClient({ chain: chainA, transport: custom({ request }) })
    const item = { chainId: 901, account: privateKeyToAccount(generatePrivateKey()), to, gas: 21_000n, maxFeePerGas: 1n, maxPriorityFeePerGas: 1n } as const
    const sign = async () => (await signBundle(node, { chains: [node], items: [item], mark: false })).bundle
    await getBundleStatus(node, await sendBundle(node, await sign()))
    assert.equal(transactionOf((await sign()).items[0]).nonce, 4)

    t.mock.timers.tick(2_000)
    nonces.push('0x3')
    assert.equal(transactionOf((await sign()).items[0]).nonce, 3, 'after a reorg')
  })

  test('the tips that an operator suggests have a cap, unless the caller sets fees', async () => {
    const sign = (suggested: bigint, fees: object = {}, options: object = {}) => {
      tips = [{ chainId: '0x385', minimum: '0x0', suggested: numberToHex(suggested) }]
      simulated = Array(2).fill({ success: true, slot: '0x63', items: [ran(0, '0x5208')] })
      return client().signBundle({ chains: chains(), items: [{ chainId: 901, account: alice, to, gas: 100_000n, ...fees }], ...options })
    }
    const most = defaultMaxFee / 100_000n
    await sign(most)
    await assert.rejects(sign(most + 1n), TipsTooHighError)
    await assert.rejects(sign(most, {}, { maxTips: defaultMaxFee - 1n }), TipsTooHighError)
    await sign(most + 1n, {}, { maxTips: defaultMaxFee + 100_000n })
    await sign(most + 1n, { maxFeePerGas: 2n * most })
    const { bundle } = await sign(most, { gas: undefined }) // ample gas for a simulation is no reason to refuse
    assert.deepEqual([simulations()[0].items[0].tx, bundle.items[0]!.transaction].map((tx) => parseTransaction(tx).maxPriorityFeePerGas), [most / 10n, most])
  })

  const signOnA = async (...items: object[]) => {
    const parameters = { chains: chains(), items: items.map((item) => ('transaction' in item ? { chainId: 901, ...item } : { chainId: 901, account: alice, gas: 99_000n, ...item })) }
    return (await client().signBundle(parameters as SignBundleParameters)).bundle.items
  }

  test('every field is signed or refused', async () => {
    const abi = parseAbi(['constructor(uint8)', 'function deposit() payable'])
    const signed = await signOnA(
      { address: to, abi, functionName: 'deposit', value: 1n },
      { abi, bytecode: '0x60', args: [1] },
      { to, input: '0x12', gas: undefined, gasLimit: 50_000, from: alice.address, chain: chainA, type: 'eip1559' },
    )
    assert.deepEqual(signed.map(transactionOf).map((t) => [t.to, t.data, t.gas]), [
      [to, '0xd0e30db0', 99_000n],
      [undefined, concat(['0x60', numberToHex(1, { size: 32 })]), 99_000n],
      [to, '0x12', 50_000n],
    ])
    for (const [item, message] of [
      [{ to, gasPrice: 1n }, /gasPrice, which is not known/],
      [{ to, calldata: '0x12' }, /calldata, which is not known/],
      [{ to, address: bob.address }, /to and address, which differ/],
      [{ to, data: '0x12', abi, functionName: 'deposit' }, /data and functionName, which differ/],
      [{ to, from: bob.address }, /from and account/],
      [{ to, type: 'legacy' }, /type and the fields of eip1559/],
      [{ to, args: [1] }, /expected abi/],
      [{ to, bytecode: '0x60' }, /a deployment has none/],
      [{ value: 1n }, /would create a contract/],
      [{ abi, functionName: 'deposit' }, /would create a contract/],
      [{ to, account: alice.address }, /expected a local account/],
      [{ ...signed[0], value: 2n }, /value, which would not be signed/],
    ] as const)
      await assert.rejects(signOnA(item), { name: 'BundleFormError', message })
  })

  test('valid authorizations use nonces', async () => {
    const nonces = async (...items: object[]) =>
      (await signOnA(...items)).map(transactionOf).map((t) => [t.nonce ?? 0, ...(t.authorizationList ?? []).map((a) => a.nonce)])
    const both = { to, authorizationList: [{ account: alice, address: to }, { account: bob, address: to }] }
    const later = [{ to }, { to, account: bob }]
    assert.deepEqual(await nonces(both, ...later), [[7, 8, 0], [9], [1]])
    assert.deepEqual(await nonces(...(await signOnA(both)), ...later), [[7, 8, 0], [9], [1]], 'also in a signed transaction')

    const by = async (account: typeof alice, chainId: number, nonce: number) => ({ to, authorizationList: [await account.signAuthorization({ address: to, chainId, nonce })] })
    assert.deepEqual(await nonces(await by(bob, 0, 0), ...later), [[7, 0], [8], [1]])
    assert.deepEqual(await nonces(await by(bob, 901, 5), ...later), [[7, 5], [8], [0]], 'the chain skips it')
    await assert.rejects(nonces(await by(alice, 901, 7)), /has nonce 7, and its signer will have 8/)
    await assert.rejects(nonces(await by(bob, 902, 0)), /not signed for chain 901/)
  })

  test('a chain that there is no client of', async () => {
    await assert.rejects(client().signBundle({ chains: [], items: [{ chainId: 901, account: alice, to }] }), (e: Error) => {
      assert.ok(e instanceof BundleFormError)
      assert.match(e.message, /No client for chain 901/)
      return true
    })
  })
})
