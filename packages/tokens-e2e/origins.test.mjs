// Runs the manual's swap.test.mjs on two local origins that stand in for live chains. Each has a market, and is the market's chain once.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { tokenBridgeAddress } from '@op-shared-sequencer/sdk'
import { createPublicClient, createWalletClient, http, maxUint256, parseAbi, parseEther, publicActions } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'

const require = createRequire(import.meta.url)
const pace = Number(process.env.TEST_PACE ?? 1)
/** anvil's fifth account, which a devnet also funds. The example's user is the first. */
const issuer = privateKeyToAccount('0x47e179ec197488593b187f80a00eb0da91f1b9d0b13f8733639f19c30a34926a')
/** Nobody has its key. */
const holder = '0x1111111111111111111111111111111111111111'

const dir = mkdtempSync(join(tmpdir(), 'origins-'))
const stops = []
after(async () => {
  await Promise.all(stops.map((stop) => stop()))
  rmSync(dir, { recursive: true })
})

/** Starts a program, and returns what a pattern captures of the line with which it says that it is ready. */
async function start(program, args, ready) {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  await once(child, 'spawn')
  const closed = once(child, 'close')
  stops.push(() => {
    child.kill()
    return closed
  })
  for await (const line of createInterface(child.stdout)) {
    const match = line.match(ready)
    if (!match) continue
    child.stdout.resume()
    return match[1]
  }
  throw new Error(`${program} ended while it started`)
}

/** op-geth answers questions for receipts with an error until it has indexed its first block. */
function untilIndexed(client) {
  return new Promise((indexed) => {
    const unwatch = client.watchBlockNumber({
      async onBlockNumber(number) {
        if (number === 0n || (await client.request({ method: 'eth_syncing' }))) return
        unwatch()
        indexed()
      },
    })
  })
}

/** A chain with the real predeploys from before Lagoon, and our routers. */
async function startDevnet() {
  const flags = ['--lagoon-in=1h', '--no-legacy-bridge', '--free-ports', `--datadir=${join(dir, 'devnet')}`]
  const times = [`--for=${15 * pace}m`, `--l2.block-time=${pace}`, `--l1.block-time=${2 * pace}`] // it ends even if this process is killed
  const endpoints = await start('../../bin/devnet', ['up', ...flags, ...times], /^all endpoints as JSON: (.+)/)
  const url = JSON.parse(readFileSync(endpoints)).chains[902].rpc
  await untilIndexed(createPublicClient({ transport: http(url), pollingInterval: 100 }))
  return url
}

/** A chain with no predeploys, and none of our contracts. */
async function startAnvil() {
  return `http://${await start('anvil', ['--port=0', '--chain-id=903'], /^Listening on (.+)/)}`
}

/** Deploys a dollar, and Uniswap's own bytecode with a pool of 10 ether and 20,000 dollars. */
async function withMarket(url) {
  const client = createWalletClient({ account: issuer, transport: http(url), pollingInterval: 100 }).extend(publicActions)
  const mined = async (sending) => {
    const receipt = await client.waitForTransactionReceipt({ hash: await sending, timeout: 0 })
    assert.equal(receipt.status, 'success')
    return receipt
  }
  const deploy = async ({ abi, bytecode }, ...args) => {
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
  const dollarsOf = (account) => client.readContract({ address: usdc, abi: Dollar.abi, functionName: 'balanceOf', args: [account] })
  return { client, usdc, uniswap, dollarsOf, fork: `${url}@${blockNumber}` }
}

async function runExample(app, market) {
  const { NODE_TEST_CONTEXT, ...inherited } = process.env // with that, a test file reports to this runner only
  const env = {
    ...inherited,
    APP_ORIGIN: app.fork,
    MARKET_ORIGIN: market.fork,
    USDC: market.usdc,
    HOLDER: holder,
    UNISWAP: market.uniswap,
    SHAREDSEQ_DEV: resolve('../../bin/sharedseq-dev'),
    XDG_CACHE_HOME: join(dir, 'cache'),
  }
  const running = promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap', 'swap.test.mjs'], { env })
  const { stdout } = await running.catch((error) => assert.fail(`${error.message}\n${error.stdout}`))
  assert.match(stdout, /^# pass 2$/m)
  assert.equal(await market.dollarsOf(holder), 5_000_000_000n, 'the fork has changed its origin')
}

test('the example swaps between forks of a devnet and an anvil', async (t) => {
  const devnet = await withMarket(await startDevnet())
  const anvil = await withMarket(await startAnvil())

  const messenger = { address: '0x4200000000000000000000000000000000000023', abi: parseAbi(['function version() view returns (string)']) }
  await assert.rejects(devnet.client.readContract({ ...messenger, functionName: 'version' }), /implementation not initialized/)
  assert.ok(await devnet.client.getCode({ address: tokenBridgeAddress }))
  assert.equal(await anvil.client.getCode({ address: tokenBridgeAddress }), undefined)

  await t.test('with Uniswap on the devnet', () => runExample(anvil, devnet))
  await t.test('with Uniswap on the anvil', () => runExample(devnet, anvil))
})
