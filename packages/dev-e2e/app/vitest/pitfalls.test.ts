// Each test shows the harm that docs/sync-rules.md ascribes to a pitfall, and that the other function avoids it.
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { type Address, encodeFunctionData, erc20Abi, getContract, type Hash, parseAbi, parseEther } from 'viem'
import { afterAll, beforeEach, expect, test } from 'vitest'
import Lender from '../artifacts/contracts/Loans.sol/Lender.json' with { type: 'json' }
import Vault from '../artifacts/contracts/Loans.sol/Vault.json' with { type: 'json' }
import App from '../artifacts/contracts/Pitfalls.sol/App.json' with { type: 'json' }
import Market from '../artifacts/contracts/Pitfalls.sol/Market.json' with { type: 'json' }
import Stranger from '../artifacts/contracts/Pitfalls.sol/Stranger.json' with { type: 'json' }
import Wallet from '../artifacts/contracts/Pitfalls.sol/Wallet.json' with { type: 'json' }
import { deploy } from './deploy.js'

const dev = await startDev({ onOutput() {} })
afterAll(dev.stop)

const { 901: a, 902: b } = dev.chains
const user = dev.accounts[0].address
const payee = '0x1111111111111111111111111111111111111111'
const ether = parseEther('1')
const gas = 1_000_000n

const router = getContract({
  address: '0x27EEEc4693914f74FEbf3203582A16FB2392b168',
  abi: parseAbi([
    'function proxyOf(uint256, address) view returns (address)',
    'function makeProxy(uint256, address) returns (address)',
    'function act(uint256, address, uint256, bytes) returns (bytes)',
  ]),
  client: a.walletClient,
})
const tokenOn902 = getContract({ address: dev.testTokenV2, abi: [...erc20Abi, ...parseAbi(['function mint(address, uint256)'])], client: b.walletClient })
const market = await deploy(b, Market)
const app = await deploy(a, App, [market.address, dev.testTokenV2])
const stranger = await deploy(a, Stranger, [market.address])
const appsProxy = await router.read.proxyOf([901n, app.address])
const tokensProxy = await router.read.proxyOf([902n, tokenOn902.address])
await router.write.makeProxy([902n, tokenOn902.address])
await a.testClient.setBalance({ address: app.address, value: 10n * ether })
await b.testClient.setBalance({ address: market.address, value: 10n * ether })

beforeEach(async () => {
  const id = await a.testClient.snapshot()
  return () => a.testClient.revert({ id })
})

const callOf = (functionName: string, ...args: unknown[]) => encodeFunctionData({ abi: App.abi, functionName, args })
const statusOf = async (hash: Hash) => (await a.publicClient.getTransactionReceipt({ hash })).status
const etherOn901 = (address: Address) => a.publicClient.getBalance({ address })
const etherOn902 = (address: Address) => b.publicClient.getBalance({ address })

test('anybody can force a catch', async () => {
  await stranger.write.runAlone([app.address, callOf('updatePriceUnsafe')], { gas })
  expect(await app.read.price()).toBe(1n)

  await app.write.updatePrice()
  expect(await statusOf(await stranger.write.runAlone([app.address, callOf('updatePrice')], { gas }))).toBe('reverted')
  expect(await app.read.price()).toBe(100n)

  await market.write.pause()
  await app.write.updatePrice()
  expect(await app.read.price()).toBe(1n)
})

// This network's leader is honest. TestWhatALeaderCanStillDo has one that leaves a capped call out.
test('a gas cap does not reach the other chain', async () => {
  await app.write.tryBuyUnsafe([], { gas })
  expect(await market.read.gasOfLastSale()).toBeGreaterThan(200_000n)

  await app.write.tryBuy([], { gas })
  expect(await market.read.sold()).toBe(2n)
})

test('a caught revert after a remote write fails the whole batch', async () => {
  const orders = (name: string) => stranger.write.runEach([app.address, [callOf(name, 100n), callOf(name, 99n)]], { gas })
  expect(await statusOf(await orders('orderUnsafe'))).toBe('success')
  expect(await market.read.sold()).toBe(0n)

  await orders('order')
  expect(await market.read.sold()).toBe(1n)
})

test("a caller's address may be a proxy", async () => {
  await tokenOn902.write.mint([appsProxy, 50n])
  await expect(app.write.sweep([tokensProxy, 50n])).rejects.toThrow('NotLocal')

  await app.write.sweepUnsafe([tokensProxy, 50n])
  expect(await tokenOn902.read.balanceOf([user])).toBe(50n)
})

test("a vault loses deposits of a token's proxy", async () => {
  await tokenOn902.write.mint([user, 50n])
  await tokenOn902.write.approve([appsProxy, 50n])
  await expect(app.write.deposit([tokensProxy, 50n])).rejects.toThrow('NotLocal')

  await app.write.depositUnsafe([tokensProxy, 50n])
  expect(await tokenOn902.read.balanceOf([app.address])).toBe(50n)
  expect(await tokenOn902.read.balanceOf([appsProxy])).toBe(0n)
})

test('a payment to msg.sender stays with the proxy', async () => {
  await app.write.claim([payee])
  expect([await etherOn901(payee), await etherOn902(appsProxy)]).toEqual([ether, 0n])

  await app.write.claimUnsafe()
  expect(await etherOn902(appsProxy)).toBe(ether)
})

test("whoever chooses a contract's messages controls its proxies", async () => {
  await app.write.claimUnsafe()
  const payOut = encodeFunctionData({ abi: router.abi, functionName: 'act', args: [901n, payee, ether, '0x'] })
  await expect(app.write.forward([router.address, payOut])).rejects.toThrow('not the router')

  await app.write.forwardUnsafe([router.address, payOut])
  expect(await etherOn902(payee)).toBe(ether)
})

test('a seventeenth remote call aborts', async () => {
  const assets = Array.from({ length: 17 }, (_, id) => BigInt(id))
  expect(await statusOf(await app.write.appraiseUnsafe([assets.slice(1)], { gas }))).toBe('success')
  expect(await statusOf(await app.write.appraiseUnsafe([assets], { gas }))).toBe('reverted')

  await app.write.appraise([assets])
  expect(await app.read.collateral()).toBe(await market.read.totalPriceOf([assets]))
})

test('a low-level call to an undeployed proxy does nothing', async () => {
  const other = await deploy(b, Market)
  expect(await statusOf(await app.write.pauseUnsafe([other.address]))).toBe('success')
  expect(await other.read.paused()).toBe(false)

  await app.write.pause([other.address])
  expect(await other.read.paused()).toBe(true)
})

/** Deploys a wallet at one address on both chains. Alice owns it on 901, and Bob on 902. */
async function walletOfTwoOwners() {
  const [alice, bob] = [dev.accounts[7], dev.accounts[8]]
  const deployOn = async (chain: typeof a) => {
    const hash = await chain.walletClient.deployContract({ abi: Wallet.abi, bytecode: Wallet.bytecode as Hash, account: alice })
    const { contractAddress } = await chain.publicClient.getTransactionReceipt({ hash })
    return getContract({ abi: Wallet.abi, address: contractAddress!, client: chain.walletClient })
  }
  const [on901, on902] = [await deployOn(a), await deployOn(b)]
  expect(on902.address).toBe(on901.address)
  await on902.write.handOver([bob.address], { account: alice })
  return {
    address: on901.address,
    asAlice: (to: Address, data: Hash) => on901.write.run([to, data], { account: alice }),
    asBob: (to: Address, data: Hash, value = 0n) => on902.write.run([to, data], { account: bob, value }),
  }
}

test('the same address can have another owner', async () => {
  const wallet = await walletOfTwoOwners()
  await wallet.asBob(market.address, encodeFunctionData({ abi: Market.abi, functionName: 'deposit', args: [wallet.address] }), ether)
  for (const safe of ['redeem', 'cashOut']) await wallet.asAlice(app.address, callOf(safe))
  expect([await etherOn901(wallet.address), await market.read.credit([wallet.address])]).toEqual([0n, ether])

  await wallet.asAlice(app.address, callOf('redeemUnsafe'))
  expect([await etherOn901(wallet.address), await market.read.credit([wallet.address])]).toEqual([ether, 0n])
})

test("the manual's lender takes only collateral that was pledged to the borrower", async () => {
  const wallet = await walletOfTwoOwners()
  const vault = await deploy(b, Vault)
  const lender = await deploy(a, Lender, [vault.address, payee])
  await vault.write.setLender([lender.address])
  await a.testClient.setBalance({ address: lender.address, value: ether })
  const borrow = encodeFunctionData({ abi: Lender.abi, functionName: 'borrow', args: [ether] })

  await wallet.asBob(vault.address, encodeFunctionData({ abi: Vault.abi, functionName: 'deposit' }), 2n * ether)
  await expect(wallet.asAlice(lender.address, borrow)).rejects.toThrow()
  expect(await etherOn901(wallet.address)).toBe(0n)

  await wallet.asBob(vault.address, encodeFunctionData({ abi: Vault.abi, functionName: 'pledge', args: [wallet.address, 2n * ether] }))
  await wallet.asAlice(lender.address, borrow)
  expect(await etherOn901(wallet.address)).toBe(ether)
})

test('tip and tryCall revert when the call stays on its own chain', async () => {
  const local = await deploy(a, Market)
  await expect(app.write.buyOnUnsafe([901n, local.address], { value: 5n })).rejects.toThrow('tip')
  await expect(app.write.tryBuyOnUnsafe([901n, local.address])).rejects.toThrow(/SameChain|its own chain/)

  for (const [chain, seller] of [[901n, local], [902n, market]] as const) {
    await app.write.buyOn([chain, seller.address], { value: 5n })
    await app.write.tryBuyOn([chain, seller.address])
    expect(await seller.read.sold()).toBe(2n)
  }
})

test('requireLocal refuses a wallet, so it is not for recipients', async () => {
  await expect(app.write.sweep([payee, 1n])).rejects.toThrow(/NoCode|no contract/)
})

test.for([
  ['cashOutUnsafe', 2n * ether],
  ['cashOut', ether],
] as const)('a reentrancy lock holds on one chain: %s', async ([name, paid]) => {
  const proxy = await router.read.proxyOf([901n, stranger.address])
  await market.write.deposit([proxy], { value: ether })
  await stranger.write.run([app.address, callOf(name)])
  expect((await etherOn901(stranger.address)) + (await etherOn902(proxy))).toBe(paid)
})

test('a transaction that waits buys at any price', async () => {
  const nonce = await a.publicClient.getTransactionCount({ address: user })
  const { timestamp } = await a.publicClient.getBlock()
  const sent = [
    await app.write.buyUnsafe([], { gas, nonce: nonce + 1 }),
    await app.write.buy([100n, timestamp + 86_400n], { gas, nonce: nonce + 2 }),
    await app.write.buy([500n, timestamp], { gas, nonce: nonce + 3 }),
    await app.write.buy([500n, timestamp + 86_400n], { gas, nonce: nonce + 4 }),
  ]
  await market.write.setPrice([500n])
  await a.walletClient.sendTransaction({ to: user, nonce })
  expect(await Promise.all(sent.map(statusOf))).toEqual(['success', 'reverted', 'reverted', 'success'])
})
