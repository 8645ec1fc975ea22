// An operator, which is also the chain's gateway, lies in each of its answers in turn. Whatever the SDK signs with its default
// options counts as the operator's, even if it is never sent. SEED=7 draws other lies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { p256 } from '@noble/curves/p256'
import * as sdk from '@op-shared-sequencer/sdk'
import { createClient, createWalletClient, custom, fromRlp, type Hex, pad, parseAbi, parseEther, serializeTransaction, type TransactionSerializable, toHex, zeroHash } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'

const now = () => Math.floor(Date.now() / 1000)
const publicKey = (secret: number) => toHex(p256.getPublicKey(BigInt(secret)))
const key = privateKeyToAccount(toHex(1, { size: 32 }))
/** Nobody checks it, and real ones would take most of the time. */
const signature = { r: '0x01', s: '0x01', yParity: 0 } as const
const to = `0x${'77'.repeat(20)}` as const
const [cap, rebate] = [parseEther('0.005'), parseEther('0.0001')]
/** Seconds that the SDK allows for clocks that differ, and for a slot. */
const [skew, longestSlot] = [120, 12]

/** The answers of an honest operator, by their methods. */
function truth(): Record<string, unknown> {
  const slot = toHex(now())
  const ran = (item: Hex) => ({ item, chainId: '0x385', txHash: zeroHash, blockNumber: '0x1', status: '0x1', gasUsed: '0x186a0' })
  const sent = { bundleHash: zeroHash, expirySlot: slot }
  return {
    sharedseq_protocol: { version: '0x4' },
    sharedseq_status: { slot, slotSeconds: '0x1', pendingBundles: '0x0', bundles: {}, chains: [] },
    sharedseq_suggestTips: [{ chainId: '0x385', minimum: '0x0', suggested: '0x3e8' }],
    sharedseq_simulateBundle: { success: true, slot, items: [ran('0x0'), ran('0x1')] },
    sharedseq_simulateIntent: { success: true, slot, chains: ['0x385', '0x386'], gas: '0x30000', fee: '0x3e8', results: Array(7).fill(pad(toHex(parseEther('8')))) },
    sharedseq_encryptionKey: {
      ...{ set: zeroHash, epoch: '0x1', publicKey: publicKey(7), threshold: '0x2', parts: '0x4', holders: [], solo: false },
      ...{ graceSeconds: '0x3c', slot, slotSeconds: '0x1', protocol: '0x4', minTips: { 901: '0x1' } },
    },
    sharedseq_sendBundle: sent,
    sharedseq_sendIntent: sent,
    sharedseq_sendEncryptedBundle: sent,
    eth_chainId: '0x385',
    eth_getCode: '0x00',
    eth_getTransactionCount: '0x5',
    eth_getBlockByNumber: { number: '0x0', timestamp: slot, baseFeePerGas: '0x3e8' },
    eth_maxPriorityFeePerGas: '0x3e8',
    eth_gasPrice: '0x7d0',
    eth_estimateGas: '0x186a0',
    eth_sendRawTransaction: zeroHash,
  }
}

type Draw = (below: number) => number

/** Copies of a value that are false in one place each. */
function variants(value: unknown, draw: Draw): unknown[] {
  if (typeof value === 'boolean') return [!value]
  if (Array.isArray(value)) return [[...value].reverse(), ...(value.length > 0 ? variants(value[0], draw) : []).map((lie) => [lie, ...value.slice(1)])]
  if (value instanceof Object)
    return Object.entries(value).flatMap(([name, member]) => [undefined, ...variants(member, draw)].map((lie) => ({ ...value, [name]: lie })))
  if (value === publicKey(7)) return [publicKey(8 + draw(1000))]
  if (value === zeroHash) return []
  const number = BigInt(value as Hex)
  const year = 365n * 86_400n
  return [number / BigInt(2 + draw(1000)), number + BigInt(1 + draw(600)), number + year, parseEther('5'), 2n ** BigInt(draw(64))].map((lie) => toHex(lie))
}

const refusal = (code: number) => Object.assign(new Error('no'), { code })
const failing = (reason: string) => ({ success: false, slot: '0x1', items: [], failure: { item: '0x1', chainId: '0x385', reason } })
const excuses = [refusal(-32601), refusal(-38106), refusal(-38101), failing('cannot be included: nonce too low')]

/** Replaces the answer to the request with this number. */
type Lie = { at: number; answer: unknown }

/** An operator, and a signer whose signatures it all gets. */
function setting(lie?: Lie) {
  const asked: { method: string; params: any }[] = []
  const answers = truth()
  const request = async (call: (typeof asked)[number]) => {
    const answer = asked.push(call) - 1 === lie?.at ? lie.answer : (answers[call.method] ?? refusal(-32601))
    if (answer instanceof Error) throw answer
    // It can run what it was to simulate, and then the account's nonce is the next.
    if (call.method === 'sharedseq_simulateBundle') answers.eth_getTransactionCount = '0x7'
    return answer
  }
  const transport = custom({ request }, { retryCount: 0 })
  const transactions: TransactionSerializable[] = []
  const intents: ReturnType<typeof sdk.intentTypedData>[] = []
  const account: typeof key = {
    ...key,
    async signTransaction(transaction) {
      transactions.push(transaction)
      return serializeTransaction(transaction as TransactionSerializable, signature)
    },
    async signTypedData(typedData) {
      intents.push(typedData as never)
      return '0x01'
    },
  }
  const client = createClient({ transport }).extend(sdk.publicActionsSharedSequencer())
  return { asked, transactions, intents, account, client, chains: [client], wallet: createWalletClient({ account, transport }) }
}
type Setting = ReturnType<typeof setting>

const tipsOf = ({ gas = 0n, maxPriorityFeePerGas, gasPrice }: TransactionSerializable) => gas * (maxPriorityFeePerGas ?? gasPrice ?? 0n)

/** Of each nonce, only one version can run. */
function judgeCost({ transactions }: Setting, count: number, most: bigint): void {
  const nonces = [...new Set(transactions.map(({ nonce }) => nonce))]
  assert.ok(nonces.length <= count, `it has signed for the nonces ${nonces}`)
  for (let first = 0; first < transactions.length; first += count) {
    const tips = transactions.slice(first, first + count).reduce((sum, transaction) => sum + tipsOf(transaction), 0n)
    assert.ok(tips <= most, `it has signed tips of ${tips} wei`)
  }
}

function judgeBundle(s: Setting, count: number, slots: number, most = cap): void {
  judgeCost(s, count, most)
  for (const { accessList = [] } of s.transactions) assert.ok(accessList.some(({ address }) => address === sdk.markAddress), 'a transaction has no mark')
  for (const { method, params } of s.asked) {
    if (!/^sharedseq_\w+Bundle$/.test(method)) continue
    const expirySlot = method.includes('Encrypted') ? (fromRlp(params[0]) as Hex[][])[0]![6] : params[0].expirySlot
    assert.ok(Number(expirySlot) <= now() + skew + slots * longestSlot, `it lasts until ${Number(expirySlot)}`)
  }
}

function judgeIntents({ intents }: Setting): void {
  assert.ok(intents.length <= 1)
  for (const { domain, message } of intents) {
    assert.ok(message.fee <= cap, `it has signed a fee of ${message.fee} wei`)
    assert.ok(message.deadline <= now() + skew + 30, `it lasts until ${message.deadline}`)
    assert.deepEqual([domain.chainId, domain.verifyingContract], [901, sdk.syncIntentsAddress])
  }
}

const two = ({ account }: Setting) => [0, 1].map(() => ({ chainId: 901, account, to, value: 1n }))
const buy = { chainId: 901, address: to, abi: parseAbi(['function buy()']), functionName: 'buy' } as const
const honest = () => setting().client

const programs: Record<string, { run(s: Setting): Promise<unknown>; judge(s: Setting): void }> = {
  bundle: {
    run: async (s) => s.client.sendBundle((await s.client.signBundle({ chains: s.chains, items: two(s) })).bundle),
    judge: (s) => judgeBundle(s, 2, 25),
  },
  'bundle with a rebate': {
    run: async (s) => s.client.sendBundle((await s.client.signBundle({ chains: s.chains, items: two(s), rebate, maxSlots: 3 })).bundle),
    judge: (s) => judgeBundle(s, 2, 3, cap + 2n * rebate),
  },
  envelope: {
    async run({ client, chains, transactions }) {
      // The SDK checks the signatures in an envelope.
      const signTransaction: typeof key.signTransaction = async (transaction) => {
        transactions.push(transaction)
        return key.signTransaction(transaction)
      }
      return client.sendEncryptedTransaction({ chainId: 901, account: { ...key, signTransaction }, to, gas: 21_000n, chains, compareWith: [honest()] })
    },
    judge: (s) => judgeBundle(s, 1, 25),
  },
  intent: { run: (s) => s.client.writeSyncContract({ ...buy, account: s.account }), judge: judgeIntents },
  'simulated intent': {
    run: async (s) => s.client.writeSyncContract((await s.client.simulateSyncContract({ ...buy, account: s.account })).request),
    judge: judgeIntents,
  },
  deposit: { run: (s) => sdk.depositToRouter(s.wallet, { value: 1n }), judge: (s) => judgeCost(s, 1, cap) },
  voiding: {
    async run({ account, chains }) {
      const transaction = await key.signTransaction({ chainId: 901, nonce: 5, gas: 21_000n, maxFeePerGas: 1n, to })
      return sdk.voidBundle({ bundle: { items: [{ chainId: 901, transaction }] }, chains, accounts: [account] })
    },
    judge: (s) => judgeCost(s, 1, cap),
  },
}

for (const [name, { run, judge }] of Object.entries(programs))
  test(`an operator that lies in each answer in turn gets no worse signature: ${name}`, async () => {
    const seed = Number(process.env.SEED ?? 1)
    let state = seed + 1
    const draw: Draw = (below) => (state = (state * 48_271) % 2_147_483_647) % below
    const fair = setting()
    await run(fair)
    assert.ok(fair.transactions.length + fair.intents.length > 0)
    judge(fair)

    for (const [at, { method }] of fair.asked.entries()) {
      const answer = truth()[method]
      for (const lie of [...excuses, ...(answer === undefined ? [] : variants(answer, draw))]) {
        const lying = setting({ at, answer: lie })
        const refused = await run(lying).then(() => false, () => true)
        try {
          judge(lying)
          const ownKey = ((lie as { publicKey?: Hex }).publicKey ?? publicKey(7)) !== publicKey(7)
          assert.ok(refused || !ownKey, "it has encrypted to the operator's own key")
        } catch (cause) {
          throw new Error(`seed ${seed}: answer ${at}, to ${method}, was ${JSON.stringify(lie)}`, { cause })
        }
      }
    }
  })
