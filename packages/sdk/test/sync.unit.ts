import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import {
  BundleFormError,
  cancelIntentNonce,
  defaultMaxFee,
  depositToRouter,
  FeeTooHighError,
  type Intent,
  intentBundleHash,
  intentTypedData,
  proxyOf,
  publicActionsSharedSequencer,
  SyncCallError,
  signIntent,
  sponsorIntent,
  syncIntentsAddress,
  syncRouterAbi,
  syncRouterAddress,
} from '@op-shared-sequencer/sdk'
import {
  ContractFunctionRevertedError,
  createClient,
  createWalletClient,
  custom,
  decodeFunctionData,
  encodeErrorResult,
  type Hex,
  hashTypedData,
  http,
  numberToHex,
  parseAbi,
  serializeErc6492Signature,
  toHex,
} from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { Refused, type Server, serve } from './server.js'
import { testdata } from './testdata.js'

const vector = testdata('intent.json')
const [user, sponsor] = [privateKeyToAccount(vector.userKey), privateKeyToAccount(vector.sponsorKey)]
const word = (n: bigint) => toHex(n, { size: 32 })

const abi = parseAbi(['function buy(uint256 most) payable returns (uint256)', 'function price() view returns (uint256)', 'error TooDear(uint256 price)'])
const shop = { chainId: 901, address: '0x00000000000000000000000000000000000000aa', abi } as const
const tooDear = encodeErrorResult({ abi, errorName: 'TooDear', args: [9n] })

describe('synchronous calls', () => {
  let server: Server
  let chain: { fee?: bigint; deposit: bigint; nonces: (word: bigint) => bigint; failure?: { reason: string; chainId: Hex; returnData?: Hex } }
  const client = () => createClient({ transport: http(server.http, { retryCount: 0 }) }).extend(publicActionsSharedSequencer())
  const sent = () => server.calls.filter((c) => c.method === 'sharedseq_sendIntent').map((c) => c.params[0])
  const buy = { ...shop, functionName: 'buy', args: [8n], account: user } as const

  before(async () => {
    server = await serve({
      sharedseq_getBundle: () => ({ bundleHash: vector.bundleHash, items: [], expirySlot: '0x1', bid: '0x0', intent: vector.intent }),
      sharedseq_sendIntent: ([intent]) => ({ bundleHash: vector.bundleHash, expirySlot: intent.deadline }),
      sharedseq_call() {
        if (chain.failure) throw new Refused({ code: 3, message: `execution reverted: ${chain.failure.reason}`, data: chain.failure.returnData })
        return word(7n)
      },
      sharedseq_simulateIntent([{ calls, chains = [] }, options]) {
        const results = calls.map(({ to, data }: { to: Hex; data: Hex }) => {
          if (to !== syncRouterAddress && to !== syncIntentsAddress) return word(7n)
          const read = decodeFunctionData({ abi: syncRouterAbi, data })
          return word(read.functionName === 'nonces' ? chain.nonces(read.args[1]) : chain.deposit)
        })
        const trace = options && [{ chainId: '0x386', type: 'CALL', gas: '0x1', gasUsed: '0x1' }]
        const always = { slot: '0x3e8', chains: [...new Set([...chains, '0x385', '0x386'])], trace }
        return chain.failure ? { ...always, success: false, failure: chain.failure } : { ...always, success: true, results, gas: '0x30000', fee: toHex(chain.fee ?? 100n) }
      },
    })
  })
  beforeEach(() => {
    chain = { deposit: 100n, nonces: () => 0n }
    server.calls.length = 0
  })
  after(() => server.close())

  test('a sponsor signs only as a sponsor, and names the most that it pays', async () => {
    await assert.rejects(client().writeSyncContract({ ...buy, sponsor }), /give \{ maxFee \}/)
    const maxFee = 100n
    const { intent } = await client().writeSyncContract({ ...buy, sponsor, maxFee })
    const asked = { ...intent, payerSignature: undefined }
    assert.deepEqual(await sponsorIntent(asked, sponsor, { maxFee }), intent)
    for (const fee of [101n, '101', '0x65']) await assert.rejects(sponsorIntent({ ...asked, fee: fee as bigint }, sponsor, { maxFee }), FeeTooHighError)
    for (const fee of [undefined, [101], '1e30']) await assert.rejects(sponsorIntent({ ...asked, fee: fee as never }, sponsor, { maxFee }), /expected wei/)
    for (const options of [undefined, {}, maxFee, { maxFee: Number.NaN }]) await assert.rejects(sponsorIntent(asked, sponsor, options as never), /maxFee/)
    for (const payer of [sponsor.address, user.address])
      await assert.rejects(sponsorIntent({ ...intent, user: sponsor.address.toLowerCase() as Hex, payer }, sponsor, { maxFee }), /as the user too/)
    await assert.rejects(sponsorIntent({ ...intent, payer: user.address }, sponsor, { maxFee }), /expected the intent's payer/)
    await assert.rejects(signIntent(asked, sponsor), /signs with sponsorIntent\(intent, sponsor, \{ maxFee \}\)/)
  })

  test("an operator's fee has a default cap, also by way of a simulation's request", async () => {
    chain = { ...chain, deposit: 10n ** 18n, fee: defaultMaxFee }
    await client().writeSyncContract(buy)
    chain.fee = defaultMaxFee + 1n
    await assert.rejects(client().writeSyncContract(buy), FeeTooHighError)
    await assert.rejects(client().writeSyncContract((await client().simulateSyncContract(buy)).request), FeeTooHighError)
    for (const own of [{ maxFee: chain.fee }, { fee: chain.fee }]) assert.equal((await client().writeSyncContract({ ...buy, ...own })).intent.fee, chain.fee)
  })

  test('no version means the second router, but in a signed intent the first', async () => {
    const { intent } = await client().writeSyncContract(buy)
    await client().readSyncContract({ ...shop, functionName: 'price' })
    await client().simulateIntent({ user: user.address, calls: intent.calls })
    assert.deepEqual(new Set(server.calls.map((c) => c.params[0].version)), new Set(['0x2']))
    assert.equal(proxyOf(901, user.address), proxyOf(901, user.address, { version: 2 }))
    const draft = { ...intent, version: undefined, signature: undefined }
    assert.deepEqual(await signIntent(draft, user), intent)
    assert.throws(() => intentTypedData(draft), /has no version/)

    const stored = { ...(await client().getBundle(vector)).intent!, version: undefined }
    assert.equal(hashTypedData(intentTypedData(stored)), vector.digest)
    assert.equal((await sponsorIntent({ ...stored, payerSignature: undefined }, sponsor, { maxFee: stored.fee })).payerSignature, stored.payerSignature)

    const recipients: string[] = []
    let code = '0x00'
    const request = async ({ method, params }: { method: string; params: any }) => {
      if (method === 'eth_sendTransaction') recipients.push(params[0].to)
      return method === 'eth_getCode' ? code : '0x385'
    }
    const wallet = createWalletClient({ account: user.address, transport: custom({ request }) })
    await depositToRouter(wallet, { value: 1n })
    for (const cancelled of [{ nonce: 1n }, { nonce: 1n, version: 1 } as const, stored]) await cancelIntentNonce(wallet, cancelled)
    assert.deepEqual(recipients, [syncIntentsAddress, syncIntentsAddress, syncRouterAddress, syncRouterAddress])
    code = '0x'
    await assert.rejects(depositToRouter(wallet, { value: 1n, version: 1 }), /expected a rollup with the router of version 1/)

    chain.failure = { chainId: '0x385', reason: 'NoAccount' }
    await assert.rejects(client().writeSyncContract(buy), /first router gives version: 1/)
  })

  const unsigned = async (): Promise<Intent> => {
    const { signature: _, payerSignature: __, ...intent } = (await client().getBundle(vector)).intent!
    return intent
  }

  test('addresses, digest, signatures, hash and JSON are those of Go', async () => {
    assert.equal(syncRouterAddress.toLowerCase(), vector.router)
    assert.equal(proxyOf(902, user.address, { version: 1 }).toLowerCase(), vector.proxyOfUser)
    assert.equal(hashTypedData(intentTypedData(await unsigned())), vector.digest)
    const intent = await signIntent(await sponsorIntent(await unsigned(), sponsor, { maxFee: defaultMaxFee }), user)
    assert.equal(intentBundleHash(intent), vector.bundleHash)
    await client().sendIntent(intent)
    assert.deepEqual(sent(), [vector.intent])
  })

  test("a wallet's signature that ends with 0 or 1 is mended, and a contract's is left alone", async () => {
    const low = `${vector.intent.signature.slice(0, -2)}0${Number.parseInt(vector.intent.signature.slice(-2), 16) - 27}` as Hex
    const wallet = createWalletClient({ account: user.address, transport: custom({ request: async () => low }) })
    assert.equal((await signIntent(await unsigned(), wallet)).signature, vector.intent.signature)
    const contract = { address: sponsor.address, signTypedData: async () => low }
    assert.equal((await sponsorIntent(await unsigned(), contract, { maxFee: defaultMaxFee })).payerSignature, low)
    assert.equal((await client().writeSyncContract({ ...buy, account: wallet, homeChainId: 901 })).expirySlot, 1120n)
  })

  test('who cannot sign is told so', async () => {
    const intent = await unsigned()
    await assert.rejects(signIntent(intent, privateKeyToAccount(generatePrivateKey())), /expected the intent's user/)
    await assert.rejects(signIntent(intent, user.address as never), /cannot sign/)
    const undeployed = serializeErc6492Signature({ address: user.address, data: '0x01', signature: '0x02' })
    await assert.rejects(signIntent(intent, { address: user.address, signTypedData: async () => undeployed }), /deploy it on chain 902/)
  })

  test('what was simulated is what is signed', async () => {
    assert.equal(await client().readSyncContract({ ...shop, functionName: 'price' }), 7n)
    const { result, request, trace } = await client().simulateSyncContract({ ...buy, homeChainId: 902, sponsor, maxFee: 100n, trace: true })
    assert.deepEqual([result, request.fee, trace?.[0]?.chainId], [7n, 100n, 902])
    const { intent } = await client().writeSyncContract({ ...request, fee: 99n })
    assert.deepEqual([intent.chains, intent.gas, intent.fee, intent.deadline, intent.payer], [[902, 901], 0x30000n, 99n, 1030n, sponsor.address])
    assert.ok(intent.signature && intent.payerSignature)
  })

  test('a list has a result for each call', async () => {
    const calls = [{ chainId: 901, to: shop.address, abi, functionName: 'price' }, { chainId: 902, to: user.address, value: 1n }] as const
    assert.deepEqual((await client().simulateSyncCalls({ account: user.address, calls })).results, [7n, word(7n)])
  })

  test('nothing is sent with too high a fee, too low a deposit or a misspelt option', async () => {
    await assert.rejects(client().writeSyncContract({ ...buy, maxFee: 99n }), FeeTooHighError)
    await assert.rejects(client().writeSyncContract({ ...buy, version: 1, value: 1n }), (e: SyncCallError) => {
      assert.deepEqual([e.data?.errorName, e.data?.args], ['InsufficientDeposit', [user.address, 100n, 101n]])
      return true
    })
    for (const wrong of [{ maxfee: 1n }, { validFor: 601 }, { account: undefined }])
      await assert.rejects(client().writeSyncContract({ ...buy, ...wrong } as never), BundleFormError)
    assert.deepEqual(sent(), [])
  })

  test('no option is dropped in silence', async (t) => {
    const warn = t.mock.method(console, 'warn', () => {})
    const only = { chainId: 901, to: shop.address }
    const list = (call: object) => client().writeSyncCalls({ account: user, calls: [{ ...only, ...call }] })
    for (const name of ['deadline', 'expirySlot', 'payer', 'maxFeePerGas', 'gasLimit', 'blockNumber', 'stateOverride', 'authorizationList', 'mayRevert']) {
      const refusal = { name: 'BundleFormError', message: new RegExp(`has ${name}, which is not known`) }
      await assert.rejects(client().writeSyncContract({ ...buy, [name]: 1n }), refusal)
      await assert.rejects(client().readSyncContract({ ...shop, functionName: 'price', [name]: 1n }), refusal)
      await assert.rejects(list({ [name]: 1n }), refusal)
    }
    for (const wrong of [{ gas: 1n }, { functionName: 'price' }, { abi, functionName: 'price', data: '0x01' }])
      await assert.rejects(list(wrong), BundleFormError)
    for (const wrong of [{ version: 1, bounds: [{ min: 1n }] }, { version: 3 }, { version: '2' }, { chain: { id: 902 } }, { version: 2, bounds: [{ minimum: 1n }] }, { version: 2, bounds: [{}] }])
      await assert.rejects(client().writeSyncContract({ ...buy, ...wrong } as never), BundleFormError)
    for (const wrong of [{ throwonfailure: true }, { until: 'finalized' }])
      await assert.rejects(client().waitForBundle({ bundleHash: vector.bundleHash, ...wrong } as never), BundleFormError)
    await assert.rejects(client().sendBundle({ items: [{ chainId: 901, relay: true, sync: true }] } as never), /both sync and relay/)
    assert.equal(server.calls.length, 0)

    assert.match((await client().writeSyncContract({ ...buy, dataSuffix: '0xc0de' })).intent.calls[0]!.data, /08c0de$/)
    await client().readSyncContract({ ...shop, functionName: 'price', account: user, homeChainId: 902 })
    assert.deepEqual(server.calls.at(-1)!.params[0].chains, ['0x386'])
    // Programs that pass members of their own keep working.
    await Promise.all([list({ label: 'a' }), list({ label: 'b' })])
    assert.deepEqual(warn.mock.calls.map((c) => /Call 0 has label, which has no effect/.test(c.arguments[0])), [true])
  })

  test('concurrent sends get different unused nonces, in the lowest word that has room', async () => {
    const account = privateKeyToAccount(generatePrivateKey())
    const full = 2n ** 256n - 1n
    chain.nonces = (at) => (at < 21n ? full : at === 21n ? full >> 66n : 0n)
    const intents = await Promise.all(Array.from({ length: 6 }, () => client().prepareIntent({ account, calls: [{ chainId: 901, to: shop.address }] })))
    const nonces = intents.map((intent) => intent.nonce).sort((a, b) => Number(a - b))
    assert.equal(new Set(nonces).size, 6)
    assert.deepEqual(nonces.map((nonce) => nonce >> 8n), [21n, 21n, 21n, 22n, 22n, 22n])
    assert.ok(nonces[0]! >= 21n * 256n + 190n, numberToHex(nonces[0]!))
  })

  test("errors are decoded: a contract's, one of the option errors, the router's, and an abort without data", async () => {
    const actions = [() => client().readSyncContract({ ...shop, functionName: 'price' }), () => client().writeSyncContract(buy)]
    for (const [returnData, name] of [[tooDear, 'TooDear'], [encodeErrorResult({ abi: syncRouterAbi, errorName: 'GasCapped' }), 'GasCapped'], [undefined]] as const)
      for (const action of actions) {
        chain.failure = { chainId: '0x385', reason: returnData ? 'reverted: 0x1234' : 'it makes more than 16 calls', returnData }
        await assert.rejects(action(), (e: SyncCallError) => {
          assert.ok(e instanceof SyncCallError)
          assert.equal((e.walk((cause) => cause instanceof ContractFunctionRevertedError) as ContractFunctionRevertedError | null)?.data?.errorName, name)
          assert.match(e.shortMessage, name ? new RegExp(`: reverted: ${name}$`) : /: it makes more than 16 calls$/)
          return true
        })
      }
    chain.failure = { chainId: '0x385', reason: 'reverted', returnData: tooDear }
    await assert.rejects(client().writeSyncContract({ ...buy, abi: [abi[0]], errors: abi }), /TooDear\(uint256 price\)/)
  })
})
