// Synchronous calls of the first router on a devnet. The contract that is called is the router itself; the tutorial has others.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  actAsProxy,
  cancelIntentNonce,
  depositToRouter,
  getRouterDeposit,
  InvalidBundleError,
  intentBundleHash,
  makeProxy,
  proxyOf,
  publicActionsSharedSequencer,
  type SyncCallError,
  syncRouterAbi,
  syncRouterAddress,
  withdrawFromRouter,
} from '@op-shared-sequencer/sdk'
import { createClient, createWalletClient, encodeFunctionData, type Hash, http, parseEther, publicActions } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import type { Devnet } from './devnet.js'
import { deployFirstRouter } from './firstRouter.js'

const [A, B] = [901, 902]
const version = 1

export async function syncCalls({ endpoints, fund }: Devnet): Promise<void> {
  execFileSync(process.execPath, ['scripts/abis.js', '--check'], { cwd: new URL('..', import.meta.url) })

  const [sponsor, user] = [privateKeyToAccount(generatePrivateKey()), privateKeyToAccount(generatePrivateKey())]
  await fund(sponsor.address, '1')
  await deployFirstRouter(endpoints, sponsor)
  const client = createClient({ transport: http(endpoints.sharedSequencer) }).extend(publicActionsSharedSequencer())
  const walletOn = (id: number) =>
    createWalletClient({ account: sponsor, transport: http(endpoints.chains[id]!.rpc), pollingInterval: 100 }).extend(publicActions)
  const [a, b] = [walletOn(A), walletOn(B)]
  const mined = async (wallet: typeof a, hash: Promise<Hash>) =>
    assert.equal((await wallet.waitForTransactionReceipt({ hash: await hash, checkReplacement: false })).status, 'success')
  const routerOnB = { version, chainId: B, address: syncRouterAddress, abi: syncRouterAbi } as const
  const proxy = proxyOf(A, sponsor.address, { version })
  await Promise.all([mined(a, depositToRouter(a, { version, value: parseEther('0.5') })), mined(b, makeProxy(b, { version, chainId: A, address: sponsor.address }))])
  assert.ok(await b.getCode({ address: proxy }))

  // At once: ether goes from A to a function on B, and a user without any ether is sponsored.
  const sent = await Promise.all([
    client.writeSyncContract({ ...routerOnB, functionName: 'deposit', args: [proxy], value: 7n, homeChainId: A, account: sponsor }),
    client.writeSyncContract({ ...routerOnB, functionName: 'cancel', args: [3n], homeChainId: A, account: user, sponsor, maxFee: parseEther('0.01') }),
  ])
  for (const { bundleHash, intent } of sent) {
    assert.equal(bundleHash, intentBundleHash(intent))
    await client.waitForBundle({ bundleHash, throwOnFailure: true })
    assert.equal(intentBundleHash((await client.getBundle({ bundleHash })).intent!), bundleHash)
  }
  assert.equal(await client.readSyncContract({ ...routerOnB, functionName: 'nonces', args: [proxyOf(A, user.address, { version }), 0n] }), 8n)
  assert.equal(await getRouterDeposit(b, { version, address: proxy }), 7n)
  const left = parseEther('0.5') - 7n - sent[0].intent.fee - sent[1].intent.fee
  assert.equal(await getRouterDeposit(a, { ...sponsor, version }), left)

  const withdrawal = { ...routerOnB, functionName: 'withdraw', homeChainId: A, account: sponsor } as const
  await assert.rejects(client.simulateSyncContract({ ...withdrawal, args: [user.address, 8n] }), (error: SyncCallError) => {
    assert.deepEqual([error.data?.errorName, error.data?.args], ['InsufficientDeposit', [proxy, 7n, 8n]])
    return true
  })

  const data = encodeFunctionData({ abi: syncRouterAbi, functionName: 'withdraw', args: [user.address, 7n] })
  await Promise.all([mined(a, cancelIntentNonce(a, { version, nonce: 1000n })), mined(b, actAsProxy(b, { version, homeChainId: A, to: syncRouterAddress, data }))])
  assert.equal(await b.getBalance(user), 7n)
  const cancelled = client.writeSyncContract({ ...withdrawal, args: [user.address, 0n], nonce: 1000n })
  await assert.rejects(cancelled, (error) => error instanceof InvalidBundleError && error.kind === 'nonce-used')
  await mined(a, withdrawFromRouter(a, { version, value: left, to: user.address }))
  assert.equal(await a.getBalance(user), left)
}
