import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { tokenBridgeAbi, tokenBridgeAddress, wrapperAbi, wrapperFactoryAbi, wrapperFactoryAddress } from '@op-shared-sequencer/sdk'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { erc20Abi, getContract, maxUint256, parseAbi, parseEther } from 'viem'

const { APP_ORIGIN, MARKET_ORIGIN, USDC, HOLDER, UNISWAP, SHAREDSEQ_DEV } = process.env
const dev = await startDev({ fork: [APP_ORIGIN, MARKET_ORIGIN], program: SHAREDSEQ_DEV })
after(dev.stop)

const [app, market] = dev.forks
const user = dev.accounts[0].address
const artifact = (name) => JSON.parse(readFileSync(`out/${name}.sol/${name}.json`))
const at = (chain, address, abi) => getContract({ address, abi, client: chain.walletClient })

async function impersonate(address) {
  await market.testClient.impersonateAccount({ address })
  await market.testClient.setBalance({ address, value: parseEther('1') })
  return { account: address }
}

// What the market's origin already has.
const usdc = at(market, USDC, [...erc20Abi, ...parseAbi(['function blacklister() view returns (address)', 'function blacklist(address)'])])
const uniswap = at(market, UNISWAP, artifact('IUniswapV2Router01').abi)
const weth = await uniswap.read.WETH()

// One transaction deploys the wrapper on both chains, at one address.
const factory = at(app, wrapperFactoryAddress, wrapperFactoryAbi)
await factory.write.deploy([market.chain.id, USDC])
const wrapper = await factory.read.wrapperOf([market.chain.id, USDC])
const [wrappedOnApp, wrappedOnMarket] = [at(app, wrapper, wrapperAbi), at(market, wrapper, wrapperAbi)]

// The user gets 1,000 USDC, wraps them, and moves them to the app's chain.
await usdc.write.transfer([user, 1_000_000_000n], await impersonate(HOLDER))
await usdc.write.approve([wrapper, 1_000_000_000n])
await wrappedOnMarket.write.wrap([user, 1_000_000_000n])
await at(market, tokenBridgeAddress, tokenBridgeAbi).write.transferERC20([wrapper, user, 1_000_000_000n, app.chain.id])

const Desk = artifact('DollarDesk')
const hash = await app.walletClient.deployContract({ abi: Desk.abi, bytecode: Desk.bytecode.object, args: [wrapper, UNISWAP, weth] })
const desk = at(app, (await app.publicClient.getTransactionReceipt({ hash })).contractAddress, Desk.abi)
await wrappedOnApp.write.approve([desk.address, maxUint256])

test('one transaction unwraps and sells on the other chain, and brings the ether back', async () => {
  const [, quote] = await uniswap.read.getAmountsOut([400_000_000n, [USDC, weth]])
  await assert.rejects(desk.write.sell([400_000_000n, quote + 1n, maxUint256]), /INSUFFICIENT_OUTPUT_AMOUNT/)

  const before = await app.publicClient.getBalance({ address: user })
  const hash = await desk.write.sell([400_000_000n, quote, maxUint256])
  const { gasUsed, effectiveGasPrice } = await app.publicClient.getTransactionReceipt({ hash })
  assert.equal(await app.publicClient.getBalance({ address: user }), before + quote - gasUsed * effectiveGasPrice)
  assert.equal(await wrappedOnApp.read.balanceOf([user]), 600_000_000n)
  assert.equal(await wrappedOnMarket.read.totalSupply(), 0n)
  assert.equal(await usdc.read.balanceOf([wrapper]), 600_000_000n)
})

test('nothing is sold once the issuer has blocked the wrapper', async () => {
  await usdc.write.blacklist([wrapper], await impersonate(await usdc.read.blacklister()))
  await assert.rejects(desk.write.sell([1_000_000n, 0n, maxUint256]), /account is blacklisted/)
})
