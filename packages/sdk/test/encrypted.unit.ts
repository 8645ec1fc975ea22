import assert from 'node:assert/strict'
import { test } from 'node:test'
import { p256 } from '@noble/curves/p256'
import { secp256k1 } from '@noble/curves/secp256k1'
import { bundle, type EnvelopeSender, encryptBundle, markGas, publicActionsSharedSequencer } from '@op-shared-sequencer/sdk'
import {
  concat,
  createClient,
  createWalletClient,
  custom,
  fromRlp,
  type Hex,
  keccak256,
  parseSignature,
  serializeTransaction,
  size,
  toHex,
  toRlp,
  zeroHash,
} from 'viem'
import { privateKeyToAccount } from 'viem/accounts'

const account = privateKeyToAccount(toHex(1, { size: 32 }))
const publicKey = (secret: bigint) => toHex(p256.getPublicKey(secret))
const to = `0x${'77'.repeat(20)}` as const
const transfer = { chainId: 901, to, gas: 21_000n, nonce: 0, maxFeePerGas: 2n, maxPriorityFeePerGas: 1n }
const item = { ...transfer, account }

/** An operator that is also the node of chain 901, and keeps what it is asked. */
function operator(key: object = {}, more: object = {}) {
  const calls: { method: string }[] = []
  const answers: Record<string, unknown> = {
    sharedseq_encryptionKey: {
      ...{ set: zeroHash, epoch: '0x1', publicKey: publicKey(5n), threshold: '0x2', parts: '0x4', holders: [], solo: false },
      ...{ graceSeconds: '0x3c', slot: '0x64', slotSeconds: '0x2', protocol: '0x3', ...key },
    },
    sharedseq_sendEncryptedBundle: {},
    sharedseq_simulateBundle: { success: true, slot: '0x1', items: [{ item: 0, chainId: 901, blockNumber: 1, status: 1, gasUsed: 21_000 }] },
    eth_chainId: '0x385',
    eth_getTransactionCount: '0x3',
    eth_getBlockByNumber: { baseFeePerGas: '0x1' },
    eth_maxPriorityFeePerGas: '0x1',
    ...more,
  }
  const request = async (call: { method: string }) => {
    calls.push(call)
    return answers[call.method] ?? Promise.reject(Object.assign(new Error('not now'), { code: -38106 }))
  }
  return { calls, client: createClient({ transport: custom({ request }, { retryCount: 0 }) }).extend(publicActionsSharedSequencer()) }
}

const key = await operator().client.getEncryptionKey({ trustOperator: true })
const fields = (envelope: Hex) => fromRlp(envelope) as [Hex[], Hex, Hex]

test('an envelope tells chains, rounded gas and size, and is another each time', async () => {
  const parameters = { key, account, bundle: { items: [{ ...item, chainId: 1000 }, { chainId: 901, relay: true } as const, item] } }
  const { envelope, bundleHash } = await encryptBundle(parameters)
  const [header, ciphertext] = fields(envelope)
  const sender = account.address.toLowerCase()
  assert.deepEqual(header, [zeroHash, '0x01', sender, bundleHash, ['0x0385', '0x03e8'], toHex(1_100_000), toHex(100 + 24 * 2)])
  assert.equal(size(ciphertext), 162 + 512)
  assert.notEqual((await encryptBundle(parameters)).envelope, envelope)
  const large = await encryptBundle({ key, account, minGas: 2_000_000n, bundle: { items: [{ ...item, data: toHex(1, { size: 1024 }) }] } })
  assert.equal(fields(large.envelope)[0][5], toHex(2_000_000))
  assert.equal(size(fields(large.envelope)[1]), 162 + 2048)
})

test('nobody is shown the transaction, also when sending fails', async () => {
  for (const refuses of ['nothing', 'sharedseq_encryptionKey', 'sharedseq_sendEncryptedBundle']) {
    const { client, calls } = operator({}, { [refuses]: undefined })
    const sending = client.sendEncryptedTransaction({ chains: [client], trustOperator: true, chainId: 901, account, to, gas: 21_000n })
    await (refuses === 'nothing' ? sending : assert.rejects(sending, { name: 'SequencerUnavailableError' }))
    assert.ok(!JSON.stringify(calls).includes(to.slice(2)))
  }
})

test('what signBundle has simulated is not taken for a secret', async () => {
  const { client } = operator()
  const simulated = (await client.signBundle({ chains: [], mark: false, items: [{ ...item, gas: undefined }] })).bundle
  await assert.rejects(encryptBundle({ key, account, bundle: { ...simulated } }), /has read item 0 already/)
  await encryptBundle({ key, account, bundle: simulated, allowShown: true })
  await encryptBundle({ key, account, bundle: (await client.signBundle({ chains: [], mark: false, items: [item] })).bundle })
})

test('nothing is sent unless all operators give the same key', async () => {
  const { client, calls } = operator()
  const send = (other: ReturnType<typeof operator>) => client.sendEncryptedTransaction({ ...item, compareWith: [client, other.client] })
  for (const other of [{ publicKey: publicKey(6n) }, { epoch: '0x2' }, { set: keccak256('0x') }])
    await assert.rejects(send(operator(other)), { name: 'EncryptionKeyError' })
  await assert.rejects(send(operator({}, { sharedseq_encryptionKey: undefined })), /not now/)
  await assert.rejects(client.sendEncryptedTransaction({ ...item, compare: [client] } as never), /compareWith/)
  await assert.rejects(client.sendEncryptedBundle({ key, account, bundle: { items: [item] } } as never), /has key,/)
  for (const alone of [{}, { compareWith: [] }, { compareWith: [client] }, { trustOperator: false }]) {
    await assert.rejects(client.sendEncryptedTransaction({ ...item, ...alone }), /name another operator in compareWith, or set trustOperator/)
    await assert.rejects(encryptBundle({ key: { ...(await client.getEncryptionKey(alone)) }, account, bundle: { items: [item] } }), /trustOperator/)
  }
  assert.ok(calls.every(({ method }) => method === 'sharedseq_encryptionKey'))
  await send(operator({ slot: '0x66' }))
  await assert.rejects(operator({ publicKey: '0x00' }).client.sendEncryptedTransaction({ ...item, trustOperator: true }), /no compressed point/)
  const old = operator({ protocol: '0x2' }).client
  await assert.rejects(old.sendEncryptedTransaction({ ...item, trustOperator: true }), /With mark: false/)
  await old.sendEncryptedTransaction({ ...item, trustOperator: true, mark: false })
})

test('signatures of all signers get the one form', async () => {
  const odd = (high: boolean, base: number): EnvelopeSender => ({
    address: account.address,
    async signMessage(parameters) {
      const { r, s, yParity } = parseSignature(await account.signMessage(parameters))
      return concat([r, high ? toHex(secp256k1.CURVE.n - BigInt(s)) : s, toHex(base + (yParity ^ Number(high)), { size: 1 })])
    },
  })
  const transport = custom({ request: ({ params }) => account.signMessage({ message: { raw: params[0] } }) })
  const by = (sender: EnvelopeSender) => encryptBundle({ key, account: sender, bundle: { items: [item] } })
  for (const sender of [odd(false, 0), odd(true, 0), odd(true, 27), createWalletClient({ account: account.address, transport })]) {
    const [header, ciphertext, signature] = fields((await by(sender)).envelope)
    assert.equal(signature, await account.signMessage({ message: `Encrypted bundle ${keccak256(concat([toRlp(header), ciphertext]))}` }))
  }
  await assert.rejects(by({ ...account, address: to }), /not by the key of/)
  await assert.rejects(by({ address: to, signMessage: async () => '0x01' }), /not by the key of/)
  await assert.rejects(by(to as never), /Nobody can sign/)
})

test('what operators would refuse after decrypting is refused before', async () => {
  const signed = await account.signTransaction(transfer)
  const one = bundle().transaction(901, signed)
  const costing = (cost: number) => {
    const slots = Array.from({ length: cost - 3 }, (_, i) => [toHex(i, { size: 32 }), zeroHash])
    return one.condition(901, { timestampMin: 1n, blockNumberMin: 0n, knownAccounts: { [to]: Object.fromEntries(slots) } })
  }
  for (const good of [costing(10), one.within(4), { items: [{ ...item, gas: 8_000_000n - markGas }] }]) await encryptBundle({ key, account, bundle: good })
  for (const [bad, message] of [
    [bundle(), /no items/],
    [{ items: Array(33).fill(one.items[0]) }, /33 items/],
    [one.from(1n), /no firstSlot/],
    [one.replaceable(zeroHash), /no replacementId/],
    [{ ...one, rebate: 1n }, /no rebate/],
    [one.behind(zeroHash), /no follows/],
    [one.within(3), /at least 4/],
    [{ ...one, maxSlots: 5, expirySlot: 200n }, /both/],
    [costing(11), /cost 11/],
    [one.condition(901, {}).condition(901, {}), /one for each chain/],
    [one.condition(901, { timestampMax: 0n }), /maximum of 0/],
    [one.condition(901, { knownAccounts: { [to]: zeroHash } }), /root .* is zero/],
    [bundle().transaction(902, signed), /signed for chain 901/],
    [bundle().transaction(901, '0x02ff'), /expected a signed/],
    [bundle().transaction(901, serializeTransaction(transfer)), /expected a signed/],
    [{ items: [{ ...item, gas: undefined }] }, /has no gas/],
    [{ items: [{ ...item, gas: 8_000_001n - markGas }] }, /needs 8000001 gas/],
    [{ items: [{ ...item, data: toHex(1, { size: 32 * 1024 }) }] }, /may have 32768/],
  ] as const)
    await assert.rejects(encryptBundle({ key, account, bundle: bad as never }), { name: 'BundleFormError', message })
})
