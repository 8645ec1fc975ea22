// Deploys a market on a local chain, and prints the variables that swap.test.mjs needs for it. Run `forge build` first.
// The market is a token like USDC, and Uniswap's own bytecode with a pool of 10 ether and 20,000 dollars.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { createWalletClient, http, maxUint256, parseEther, publicActions } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'

const require = createRequire(import.meta.url)
/** anvil's fifth account, which a devnet also funds. The example's user is the first. */
const issuer = privateKeyToAccount('0x47e179ec197488593b187f80a00eb0da91f1b9d0b13f8733639f19c30a34926a')
/** Nobody has its key. */
const holder = '0x1111111111111111111111111111111111111111'

const url = process.argv[2]
if (!url) {
  console.error('market.mjs: expected the URL of a local chain, such as http://127.0.0.1:8546')
  process.exit(2)
}
const client = createWalletClient({ account: issuer, transport: http(url), pollingInterval: 100 }).extend(publicActions)

async function mined(sending) {
  const receipt = await client.waitForTransactionReceipt({ hash: await sending, timeout: 0 })
  assert.equal(receipt.status, 'success')
  return receipt
}

async function deploy({ abi, bytecode }, ...args) {
  const receipt = await mined(client.deployContract({ abi, args, bytecode: bytecode.object ?? `0x${bytecode}` }))
  return receipt.contractAddress
}

const write = (address, { abi }, functionName, args, value) => mined(client.writeContract({ address, abi, functionName, args, value }))

const Dollar = require('./out/Dollar.sol/Dollar.json')
const Router = require('@uniswap/v2-periphery/build/UniswapV2Router02.json')
const usdc = await deploy(require('./out/Dollar.sol/DollarProxy.json'), await deploy(Dollar))
const weth = await deploy(require('@uniswap/v2-periphery/build/WETH9.json'))
const factory = await deploy(require('@uniswap/v2-core/build/UniswapV2Factory.json'), issuer.address)
const uniswap = await deploy(Router, factory, weth)
await write(usdc, Dollar, 'mint', [holder, 5_000_000_000n])
await write(usdc, Dollar, 'mint', [issuer.address, 20_000_000_000n])
await write(usdc, Dollar, 'approve', [uniswap, maxUint256])
const { blockNumber } = await write(uniswap, Router, 'addLiquidityETH', [usdc, 20_000_000_000n, 0n, 0n, holder, maxUint256], parseEther('10'))

console.log(`export MARKET_ORIGIN=${url}@${blockNumber} USDC=${usdc} HOLDER=${holder} UNISWAP=${uniswap}`)
