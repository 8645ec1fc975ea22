// What a vault's remote calls use and cost. docs/sync-rules.md quotes the regions of this file.
import { enableIntents, getBudget, simulateBudget } from '@op-shared-sequencer/sdk'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { type Address, encodeFunctionData, erc20Abi, getContract, type Hash, maxUint256, parseAbi } from 'viem'
import { afterAll, expect, test } from 'vitest'
import LendingMarket from '../artifacts/contracts/YieldVault.sol/LendingMarket.json' with { type: 'json' }
import YieldVault from '../artifacts/contracts/YieldVault.sol/YieldVault.json' with { type: 'json' }
import { deploy } from './deploy.js'

const dev = await startDev({ onOutput() {} })
afterAll(dev.stop)

const { 901: a, 902: b } = dev.chains
const gateway = a.publicClient
const [account] = dev.accounts
const token = getContract({ address: dev.testTokenV2, abi: [...erc20Abi, ...parseAbi(['function mint(address, uint256)'])], client: a.walletClient })
const vault = await deploy(a, YieldVault, [token.address])
const localMarket = await deploy(a, LendingMarket, [token.address])
const markets: Address[] = []
for (let i = 0; i < 6; i++) markets.push((await deploy(b, LendingMarket, [token.address])).address)
await token.write.mint([account.address, 1_000_000n])
await token.write.approve([vault.address, maxUint256])

const spread = (n: number) => ({ address: vault.address, abi: vault.abi, functionName: 'spread', args: [902n, markets.slice(0, n), 100n], account })

test('a test asserts the budget', async () => {
  // #region budget
  const hash = await vault.write.spread([902n, markets.slice(0, 4), 100n])
  const { calls, bytes } = await getBudget(gateway, { hash })
  expect(calls).toEqual({ used: 12, limit: 16 })
  expect(bytes.used).toBeLessThan(bytes.limit / 2)

  const args = [902n, markets.slice(0, 6), 100n]
  const six = await simulateBudget(gateway, { address: vault.address, abi: vault.abi, functionName: 'spread', args, account })
  expect(six).toMatchObject({ calls: { used: 18 }, exceeded: 'calls' })
  // #endregion
})

test('a simulation has the figures of its transaction', async () => {
  const gas = 2_000_000n
  const { search, ...simulated } = await simulateBudget(gateway, { ...spread(2), gas })
  const hash = await a.walletClient.writeContract({ ...spread(2), gas })
  expect(await getBudget(gateway, { hash })).toEqual(simulated)
  expect(simulated.gas[0]).toEqual({ chainId: 901, used: (await gateway.getTransactionReceipt({ hash })).gasUsed, limit: gas })
  expect(search?.limit).toBe(30_000_000n)
})

test('an aborted transaction names the limit', async () => {
  const hash = await a.walletClient.writeContract({ ...spread(6), gas: 2_000_000n })
  expect(await getBudget(gateway, { hash })).toMatchObject({ calls: { used: 17, limit: 16 }, exceeded: 'calls' })
})

test('a local transaction has no budget', async () => {
  const local = { ...spread(0), functionName: 'deposit', args: [901n, localMarket.address, 100n] }
  await expect(simulateBudget(gateway, local)).rejects.toThrow('it makes no remote call')
  await expect(simulateBudget(gateway, { ...spread(1), account: dev.accounts[1] })).rejects.toThrow('it fails before any remote call')
  await expect(getBudget(gateway, { hash: await a.walletClient.writeContract(local) })).rejects.toMatchObject({ name: 'NoBudgetError' })
})

test('simulations of bundles and intents have budgets', async () => {
  const item = { chainId: 901, account, to: vault.address, data: encodeFunctionData(spread(1)), gas: 1_000_000n, sync: true }
  const { bundle } = await dev.sequencer.signBundle({ chains: [gateway], items: [item] })
  expect((await dev.sequencer.simulateBundle(bundle)).budgets).toMatchObject([{ item: 0, calls: { used: 3, limit: 16 } }])

  await enableIntents(a.walletClient, { account: dev.accounts[2] })
  const mint = { address: token.address, abi: token.abi, functionName: 'mint', args: [account.address, 1n], homeChainId: 901, chainId: 902, account: dev.accounts[2] } as const
  const { budget } = await dev.sequencer.simulateSyncContract(mint)
  expect(budget).toMatchObject({ calls: { used: 1 }, gas: [{ chainId: 901, limit: 4_500_000n }, { chainId: 902 }] })
  await expect(dev.sequencer.simulateSyncContract({ ...mint, gas: 50_000n })).rejects.toMatchObject({ budget: { exceeded: 'gas' } })
})

type Execution = { transactions: { role: string; gasUsed: string }[] }

/** The gas of a deposit on all chains, to the nearest thousand, once an earlier one has made the proxies and filled the storage. */
async function gasOfDeposit(chain: bigint, market: Address) {
  await vault.write.deposit([chain, market, 100n])
  const hash = await vault.write.deposit([chain, market, 100n])
  const { transactions } = await dev.sequencer.request<{ Parameters: [Hash]; ReturnType: Execution }>({ method: 'sharedseq_traceTransaction', params: [hash] })
  const gas = { user: 0, operator: 0 }
  for (const { role, gasUsed } of transactions) gas[role === 'user' ? 'user' : 'operator'] += Number(gasUsed)
  const rounded = (exact: number) => Math.round(exact / 1000) * 1000
  return { user: rounded(gas.user), operator: rounded(gas.operator) }
}

test('what a remote deposit costs', async () => {
  const remoteMarket = markets[0]!
  expect(await gasOfDeposit(901n, localMarket.address)).toEqual({ user: 85_000, operator: 0 })
  expect(await gasOfDeposit(902n, remoteMarket)).toEqual({ user: 118_000, operator: 276_000 })
})
