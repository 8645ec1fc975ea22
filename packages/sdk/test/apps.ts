// What authors of apps do, on a devnet: with both routers, a real EntryPoint, and the Solidity of the package.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { TestContext } from 'node:test'
import * as sdk from '@op-shared-sequencer/sdk'
import { Wallet } from 'ethers'
import * as viem from 'viem'
import { entryPoint08Abi, toPackedUserOperation } from 'viem/account-abstraction'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import type { Devnet } from './devnet.js'
import { deployFirstRouter } from './firstRouter.js'
import { type Artifact, compile, tools } from './solc.js'
import { answerOf, trustOf } from './spec/certificates.js'
import { specification } from './spec/schema.js'

const [A, B] = [901, 902]
const fresh = () => privateKeyToAccount(generatePrivateKey())
const ether = viem.parseEther('1')

type Contract = { chainId: number; address: viem.Address; abi: viem.Abi }
const call = ({ chainId, address, abi }: Contract, functionName: string, ...args: unknown[]) => ({ chainId, to: address, abi, functionName, args })

const fails = (action: Promise<unknown>, errorName: string, message = /./) =>
  assert.rejects(action, (error: sdk.SyncCallError) => error.data?.errorName === errorName && message.test(error.message))

/** A user with a deposit, a counter on B, and its caller on A. */
async function appOn({ endpoints, fund }: Devnet, version: 1 | 2, artifacts: Record<'Counter' | 'Front', Artifact>) {
  const key = generatePrivateKey()
  const account = privateKeyToAccount(key)
  await fund(account.address, '10')
  if (version === 1) await deployFirstRouter(endpoints, account)
  const client = viem.createClient({ transport: viem.http(endpoints.sharedSequencer, { retryCount: 8 }), pollingInterval: 100 }).extend(sdk.publicActionsSharedSequencer())
  const on = (id: number) => viem.createWalletClient({ account, transport: viem.http(endpoints.chains[id]!.rpc), pollingInterval: 100 }).extend(viem.publicActions)
  const mined = async (id: number, hash: Promise<viem.Hash>) => {
    const receipt = await on(id).waitForTransactionReceipt({ hash: await hash, checkReplacement: false })
    assert.equal(receipt.status, 'success')
    return receipt
  }
  const deploy = async (chainId: number, { abi, bytecode }: Artifact, ...args: unknown[]): Promise<Contract> => {
    const { contractAddress } = await mined(chainId, on(chainId).deployContract({ abi, bytecode, args, chain: null }))
    return { chainId, abi, address: viem.getAddress(contractAddress!) }
  }
  const read = ({ chainId, ...contract }: Contract, functionName: string, ...args: unknown[]) => on(chainId).readContract({ ...contract, functionName, args })
  const [counter] = await Promise.all([deploy(B, artifacts.Counter), mined(A, sdk.depositToRouter(on(A), { version, value: ether }))])
  const front = await deploy(A, artifacts.Front, version, counter.address)
  const options = { version, account, homeChainId: A, validFor: 120, maxFee: ether / 10n, errors: counter.abi }
  const wait = ({ bundleHash }: sdk.SendBundleReturnType) => client.waitForBundle({ bundleHash, throwOnFailure: true, errors: counter.abi, timeout: 0 })
  const run = async (calls: readonly unknown[], more: object = {}) => {
    const sent = await client.writeSyncCalls({ ...options, calls, ...more })
    assert.equal(sent.bundleHash, sdk.intentBundleHash(sent.intent))
    return { ...sent, ...(await wait(sent)) }
  }
  const simulate = (calls: readonly unknown[], more: object = {}) => client.simulateSyncCalls({ ...options, calls, ...more })
  const count = async () => (await read(counter, 'n')) as bigint
  return { key, account, version, client, on, mined, deploy, read, counter, front, options, wait, run, simulate, count }
}
type App = Awaited<ReturnType<typeof appOn>>

export async function apps(t: TestContext, devnet: Devnet): Promise<void> {
  const artifacts = compile('Counter', 'Front', 'CertificateVerifier')
  const [first, second] = [await appOn(devnet, 1, artifacts), await appOn(devnet, 2, artifacts)]
  await t.test('sync items in bundles', () => syncItems(second))
  await t.test('the user acts as its own account', () => ownAccount(second))
  await t.test('a sponsor pays for all, and an indexer sees that', () => sponsored(second))
  await t.test('the first router names homeChainId, and its ABI decodes a carrier', () => firstRouter(first))
  for (const check of [proposedGas, messages, userOperations])
    await t.test(`${check.name}, with both routers`, async () => {
      for (const outcome of await Promise.allSettled([check(first), check(second)])) if (outcome.status === 'rejected') throw outcome.reason
    })
  await t.test("the package's verifier accepts what the package encodes", () => verifier(first, artifacts.CertificateVerifier))
}

async function syncItems({ client, on, account, front, counter, wait, count }: App) {
  const sign = (...calls: ReturnType<typeof call>[]) =>
    client.signBundle({ chains: [on(A)], mark: true, maxSlots: 120, errors: counter.abi, items: calls.map((c) => ({ ...c, account, sync: true })) })
  const { bundle, simulation } = await sign(call(front, 'hit', 0n), call(front, 'hitThenCheck', 1_500_000n), call(front, 'blind', viem.zeroAddress))
  assert.deepEqual(simulation!.items.map((it) => (it.carrier ? it.chainId : it.item)), [A, 0, A, B, A, 1, A, B, 2])
  assert.match(simulation!.warnings!.join(), /^chain 901: [^,]*, which has no code/)
  const { marked, bundleHash } = await wait(await client.sendBundle(bundle))
  assert.deepEqual([marked, await count()], [[0, 1, 2], 2n])
  assert.ok((await client.getBundle({ bundleHash })).items.every((item) => item.sync))
  await fails(sign(call(front, 'refuse')), 'Refused', /reverted: Refused/)
  await fails(sign(call(front, 'hitThenCheck', viem.maxUint256)), 'Error', /too little gas/)
}

async function ownAccount({ client, on, mined, read, account, front, counter, run, simulate, count }: App) {
  await fails(simulate([call(front, 'hit', 0n)]), 'NoAccount', /enableIntents on chain 901/)
  await mined(A, sdk.enableIntents(on(A)))
  assert.deepEqual([await sdk.intentsEnabled(on(A), account), await sdk.intentsEnabled(on(B), account)], [true, false])
  const next = (await count()) + 1n
  const within = (bound: sdk.ResultBound) => simulate([{ ...call(front, 'hit', 0n), bounds: [{ word: 1, ...bound }] }])
  assert.deepEqual((await within({ min: next, max: next })).results, [[account.address, next]])
  for (const bound of [{ min: next + 1n }, { max: next - 1n }]) await fails(within(bound), 'OutOfBounds')
  await assert.rejects(simulate([{ ...call(front, 'refuse'), value: 1n }]), /Refused\(uint256 code\)/)

  // The home chain is the wallet's, and the value is more than the deposit.
  const balance = await on(A).getBalance(account)
  await run([{ ...call(counter, 'hit'), value: 2n * ether }], { account: on(A), homeChainId: undefined })
  assert.deepEqual([await on(A).getBalance(account), await on(B).getBalance(counter)], [balance - 2n * ether, 2n * ether])
  const proxy = sdk.proxyOf(A, account.address)
  const caller = (id: number) => client.readSyncContract({ ...counter, functionName: 'caller', account: on(id) })
  assert.deepEqual([await caller(A), await caller(B)], [proxy, account.address])

  // A keeper's plain transaction hands the remote user an NFT.
  await mined(B, on(B).writeContract({ ...counter, functionName: 'reward', chain: null }))
  const data = viem.encodeFunctionData(call(counter, 'transferFrom', proxy, account.address, 1n))
  await mined(B, sdk.actAsProxy(on(B), { homeChainId: A, to: counter.address, data }))
  assert.equal(await read(counter, 'ownerOf', 1n), account.address)
}

async function sponsored({ client, on, mined, account: sponsor, front, options, run, wait }: App) {
  const account = fresh()
  const other = await account.signAuthorization({ chainId: A, address: front.address, nonce: 0 })
  await mined(A, on(A).sendTransaction({ to: viem.zeroAddress, authorizationList: [other], chain: null }))
  await assert.rejects(sdk.enableIntents(on(A), { account }), /set replace/)
  await mined(A, sdk.enableIntents(on(A), { account, replace: true }))

  const calls = [call(front, 'hit', 0n)]
  const deposit = () => sdk.getRouterDeposit(on(A), { address: sponsor.address })
  const before = await deposit()
  const { intent, items } = await run(calls, { account, sponsor })
  const { logs } = await on(A).getTransactionReceipt({ hash: items[0]!.transactionHash })
  const [executed] = viem.parseEventLogs({ abi: sdk.syncIntentsAbi, eventName: 'Executed', logs })
  const digest = viem.hashTypedData(sdk.intentTypedData(intent))
  assert.deepEqual(executed?.args, { digest, user: account.address, payer: sponsor.address, nonce: intent.nonce, fee: before - (await deposit()) })

  const cancelled = await sdk.signIntent(await client.prepareIntent({ account: sponsor, calls }), sponsor)
  await mined(A, sdk.cancelIntentNonce(on(A), { nonce: cancelled.nonce }))
  await assert.rejects(client.sendIntent(cancelled), { kind: 'nonce-used' })

  const revoked = await sdk.sponsorIntent(await client.prepareIntent({ ...options, account, sponsor, calls }), sponsor, options)
  await assert.rejects(sdk.revokeSponsorship(on(B), { intent: revoked }), /revokes nothing/)
  await mined(A, sdk.revokeSponsorship(on(A), { intent: revoked }))
  await assert.rejects(client.sendIntent(await sdk.signIntent(revoked, account)).then(wait), /revoked/)
}

async function firstRouter({ on, account, counter, run }: App) {
  await fails(run([call(counter, 'hit')], { account: on(A), homeChainId: undefined }), 'InsufficientDeposit', /homeChainId/)
  const { items, intent } = await run([call(counter, 'hit')])
  const { input } = await on(A).getTransaction({ hash: items[0]!.transactionHash })
  const { args } = viem.decodeFunctionData({ abi: sdk.syncRouterAbi, data: input })
  assert.match(viem.stringify(args), new RegExp(`"user":"${account.address}".*"fee":"${intent.fee}"`))
}

async function proposedGas({ key, version, client, front, run, simulate, count }: App) {
  const before = await count()
  assert.ok((await simulate([call(front, 'hit', 0n)])).gas < 500_000n)
  const careful = [call(front, 'hit', 1_000_000n), call(front, 'hit', 6_000_000n), call(front, 'hitIf', 2_000_000n)]
  await Promise.all(careful.map((one) => run([one], { account: new Wallet(key) })))
  assert.equal(await client.readSyncContract({ ...front, version, functionName: 'n' }), before + 3n)
  // An operator finds the router of a read without a version, although the contract catches the revert of the wrong one.
  const unversioned = { chainId: viem.toHex(A), to: front.address, data: viem.encodeFunctionData(call(front, 'n')) }
  assert.equal(BigInt(await client.request({ method: 'sharedseq_call', params: [unversioned] } as never)), before + 3n)
}

async function messages({ version, client, on, account, front, counter, simulate }: App) {
  await fails(client.signBundle({ chains: [on(A)], items: [{ ...call(front, 'hit', 0n), account }] }), 'NotInExecution', /NotInExecution: .*intent/)
  await fails(simulate([call(front, 'refuse')]), 'Refused', /reverted: Refused/)
  for (const gas of [4_500_000n, undefined]) await assert.rejects(simulate([call(counter, 'heavy')], { gas }), /^(?!.*raise).*the most that an intent may have/)
  if (version === 2) await fails(simulate([call(front, 'hit', 0n)], { version: 1 }), 'NotInExecution', /needs an intent of version 2/)

  const warnings = async (to: viem.Address) => (await simulate([call(front, 'blind', to)])).warnings
  const undeployed = sdk.proxyOf(B, fresh().address, { version })
  assert.match(String(await warnings(undeployed)), new RegExp(`^chain 901: ${front.address} calls 0x\\w{8} at ${undeployed}, which has no code.*makeProxy$`))
  assert.equal(await warnings(sdk.proxyOf(B, counter.address, { version })), undefined)
}

async function userOperations({ version, client, account, deploy, read, front, counter, options, run, wait, simulate, count }: App) {
  const artifact = (name: string): Artifact => tools(`@account-abstraction/contracts/artifacts/${name}.json`)
  const entryPoint = { ...(await deploy(A, artifact('EntryPoint'))), abi: entryPoint08Abi }
  const factory = await deploy(A, artifact('SimpleAccountFactory'), entryPoint.address)
  const sender = (await read(factory, 'getAddress', account.address, 0n)) as viem.Address
  const handleOps = async (nonce: bigint, callGasLimit: bigint, what: ReturnType<typeof call>, marked = true) => {
    const calls = [{ to: what.to, data: viem.encodeFunctionData(what) }, ...(marked ? [sdk.operationMark({ nonce })] : [])]
    const batch = calls.map(({ to, data }) => ({ target: to, value: 0n, data }))
    const callData = viem.encodeFunctionData({ abi: artifact('SimpleAccount').abi, functionName: 'executeBatch', args: [batch] })
    const init = nonce === 0n && { factory: factory.address, factoryData: viem.encodeFunctionData(call(factory, 'createAccount', account.address, 0n)) }
    const gas = { callGasLimit, verificationGasLimit: 400_000n, preVerificationGas: 0n, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n }
    const op = toPackedUserOperation({ sender, nonce, callData, signature: '0x', ...init, ...gas })
    const signature = await account.sign({ hash: (await read(entryPoint, 'getUserOpHash', op)) as viem.Hash })
    return call(entryPoint, 'handleOps', [{ ...op, signature }], account.address)
  }
  const [before, hit, rest] = [await count(), call(front, 'hit', 0n), call(counter, 'hit')]
  // The first caps the gas of its remote call, and the second has the EntryPoint demand far more than it uses.
  await run([await handleOps(0n, 1_000_000n, hit), rest])
  await run([await handleOps(1n, 5_000_000n, hit, false)])
  assert.equal(await count(), before + 3n)

  const failing = call(front, 'hit', viem.maxUint256)
  await fails(simulate([await handleOps(2n, 300_000n, failing), rest]), 'NotMarked')
  const unmarked = await handleOps(2n, 300_000n, failing, false)
  await fails(simulate([unmarked]), 'Error', /the user operation of .* has failed; reverted: too little gas/)
  await assert.rejects(run([unmarked, rest]), /operationMark/)
  // As if it had succeeded in its simulation.
  const intent = await client.prepareIntent({ ...options, version, calls: [rest], gas: 1_000_000n, fee: ether / 10n })
  const calls = [{ chainId: A, to: unmarked.to, value: 0n, data: viem.encodeFunctionData(unmarked) }, ...intent.calls]
  await fails(wait(await client.sendIntent(await sdk.signIntent({ ...intent, calls }, account))), 'Error', /user operation/)
  assert.equal(await count(), before + 3n)
}

async function verifier({ on, deploy, mined }: App, artifact: Artifact) {
  const [vector] = JSON.parse(readFileSync(new URL('vectors/certificates2.json', specification), 'utf8'))
  const [answer, trust] = [answerOf(vector.encoding), trustOf(vector.given)]
  const { certificate, handOvers, receipts } = answer
  const contract = { address: (await deploy(A, artifact, ...sdk.verifierArgs(trust))).address, abi: sdk.certificateVerifierAbi }
  await assert.rejects(on(A).readContract({ ...contract, functionName: 'verify', args: sdk.certificateArgs(certificate) }), /UntrustedSigners/)
  for (const c of handOvers) await mined(A, on(A).writeContract({ ...contract, functionName: 'handOver', args: sdk.certificateArgs(c), chain: null }))
  for (const { chainId } of certificate.statement.blocks) await on(A).readContract({ ...contract, functionName: 'verifyBlock', args: sdk.blockArgs(certificate, BigInt(chainId)) })
  for (const [i, want] of sdk.verifyCertified(trust, answer).receipts.entries()) {
    const [success, logs] = await on(A).readContract({ ...contract, functionName: 'verifyReceipt', args: sdk.receiptArgs(certificate, receipts[i]!) })
    assert.deepEqual([success, logs.map((log) => log.data)], [want.status === 'success', want.logs.map((log) => log.data)])
  }
  assert.throws(() => sdk.blockArgs(certificate, 1), sdk.CertificateError)
}
