// Tools that simulate or look back use a counter on rollup 902. They know only the gateway of 901, and what docs/gateway.md says.
import assert from 'node:assert/strict'
import { execFile, fork } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import * as wagmi from '@wagmi/core'
import { JsonRpcProvider } from 'ethers'
import { chromium } from 'playwright-core'
import * as viem from 'viem'
import { entryPoint07Address } from 'viem/account-abstraction'
import { mnemonicToAccount } from 'viem/accounts'
import { bringEtherHome } from '../sdk/src/sync/ether.ts'
import { proxyOf } from '../sdk/src/sync/router.ts'
import { startDevnet } from '../sdk/test/devnet.ts'
import { until } from '../sdk/test/server.ts'
import { oneInTen, startProxy } from './hiccups.mjs'
import { compile, serve, uniswap } from './tools.mjs'

const apps = compile('dist/out')
const user = (addressIndex) => mnemonicToAccount(`${'test '.repeat(11)}junk`, { addressIndex })
const ether = viem.parseEther('1')

let devnet, gateway, a, b, proxies

/** Both clients refuse one request in ten until a test ends, and the first of some methods. */
function hiccups(t, ...methods) {
  const refusal = oneInTen(...methods)
  for (const proxy of proxies) proxy.refusal = refusal
  t.after(() => {
    for (const proxy of proxies) proxy.refusal = () => undefined
    assert.deepEqual([...refusal.outages], [], 'these were never asked')
  })
}

/** Waits until both chains have sealed the transaction's slot. */
async function mined(client, sending, status = 'success') {
  const receipt = await client.waitForTransactionReceipt({ hash: await sending, checkReplacement: false })
  assert.equal(receipt.status, status)
  for (const chain of [a, b]) await until(async () => (await chain.getBlockNumber()) >= receipt.blockNumber)
  return receipt
}

async function deploy(client, { abi, bytecode }, args, value) {
  const { contractAddress } = await mined(client, client.deployContract({ abi, bytecode, args, value }))
  return viem.getContract({ abi, address: contractAddress, client })
}

async function counters() {
  const counter = await deploy(b, apps.Counter)
  const front = await deploy(a, apps.Front, [counter.address])
  return { counter, front, proxy: { abi: counter.abi, address: await front.read.counter() } }
}

before(async () => {
  proxies = [await startProxy(), await startProxy()]
  devnet = await startDevnet(`--abi=${resolve('dist/out')}`, ...proxies.map(({ port }) => `--gateway.client-port=${port}`))
  proxies.forEach((proxy, i) => (proxy.target = devnet.endpoints.chains[901 + i].rpc))
  gateway = devnet.endpoints.chains[901].gateway
  ;[a, b] = [901, 902].map((id) => {
    const rpcUrls = { default: { http: [devnet.endpoints.chains[id].gateway] } }
    const chain = viem.defineChain({ id, rpcUrls, contracts: { multicall3: { address: '0xcA11bde05977b3631167028862bE2a173976CA11' } } })
    return viem.createWalletClient({ account: user(0), chain, transport: viem.http(), pollingInterval: 200 }).extend(viem.publicActions)
  })
})

after(() => devnet?.stop())

test('Alto estimates and runs a user operation that writes on another rollup', async (t) => {
  const { counter, front } = await counters()
  const account = await deploy(a, apps.Account, [], ether)
  const key = (i) => viem.toHex(user(i).getHdKey().privateKey)
  const values = { $GATEWAY: gateway, $ENTRYPOINT: entryPoint07Address, $EXECUTOR_KEY: key(1), $UTILITY_KEY: key(2) }
  const flags = readFileSync('../../docs/gateway.md', 'utf8').match(/^alto ([^`]*)\n/m)[1].split(/[\s\\]+/)
  hiccups(t, 'eth_createAccessList')
  const alto = await serve(t, 'alto', [...flags.map((flag) => values[flag] ?? flag), '--log-level', 'warn'])
  const ask = (method, ...params) => viem.http(alto.url, { retryCount: 0, timeout: 0 })({}).request({ method, params })

  const callData = viem.encodeFunctionData({ abi: account.abi, functionName: 'add', args: [front.address, 5n] })
  const op = { sender: account.address, nonce: '0x0', callData, signature: `0x${'11'.repeat(65)}`, ...(await ask('pimlico_getUserOperationGasPrice')).fast }
  const { callGasLimit, verificationGasLimit, preVerificationGas } = await ask('eth_estimateUserOperationGas', op, entryPoint07Address)
  const hash = await ask('eth_sendUserOperation', { ...op, callGasLimit, verificationGasLimit, preVerificationGas }, entryPoint07Address)
  const { success, receipt } = await alto.poll(() => ask('eth_getUserOperationReceipt', hash))
  assert.equal(success, true)
  await mined(a, receipt.transactionHash)
  assert.equal(await counter.read.total(), 5n)
})

/** The last 14 bits of a hook's address say when it is called: here, before a swap. */
async function deployHook(counter) {
  const from = '0x4e59b44847b379578588920cA78FbF26c0B4956C'
  const code = viem.encodeDeployData({ ...apps.Hook, args: [counter.address] })
  const bytecodeHash = viem.keccak256(code)
  for (let i = 0; ; i++) {
    const salt = viem.toHex(i, { size: 32 })
    const address = viem.getCreate2Address({ from, salt, bytecodeHash })
    if ((BigInt(address) & 0x3fffn) === 0x80n) return mined(a, a.sendTransaction({ to: from, data: viem.concat([salt, code]) })).then(() => address)
  }
}

test('V4Quoter quotes through a hook that writes on another rollup', async () => {
  const counter = await deploy(b, apps.Counter)
  const manager = await deploy(a, uniswap('v4-core/out', 'PoolManager'), [viem.zeroAddress])
  const token = await deploy(a, uniswap('v4-core/out', 'TestERC20'), [ether])
  const liquidity = await deploy(a, uniswap('v4-core/out', 'PoolModifyLiquidityTest'), [manager.address])
  const swaps = await deploy(a, uniswap('v4-core/out', 'PoolSwapTest'), [manager.address])
  const quoter = await deploy(a, uniswap('v4-periphery/foundry-out', 'V4Quoter'), [manager.address])
  const dynamicFee = 0x800000
  const poolKey = { currency0: viem.zeroAddress, currency1: token.address, fee: dynamicFee, tickSpacing: 60, hooks: await deployHook(counter) }
  await mined(a, manager.write.initialize([poolKey, 1n << 96n]))
  await mined(a, token.write.approve([liquidity.address, ether]))
  await mined(a, liquidity.write.modifyLiquidity([poolKey, { tickLower: -600, tickUpper: 600, liquidityDelta: ether, salt: viem.zeroHash }, '0x'], { value: ether }))

  const value = 1_000_000n
  for (const fee of [10_000n, 20_000n]) {
    const { result: [quote] } = await quoter.simulate.quoteExactInputSingle([{ poolKey, zeroForOne: true, exactAmount: value, hookData: '0x' }])
    assert.equal(quote, value - fee - 1n, 'the pool rounds down')
    const had = await token.read.balanceOf([a.account.address])
    const swap = { zeroForOne: true, amountSpecified: -value, sqrtPriceLimitX96: 1n << 95n }
    await mined(a, swaps.write.swap([poolKey, swap, { takeClaims: false, settleUsingBurn: false }, '0x'], { value }))
    assert.equal(await token.read.balanceOf([a.account.address]), had + quote)
    assert.equal(await counter.read.total(), fee)
  }
})

test('wagmi reads 25 remote values with its defaults', async (t) => {
  const { proxy } = await counters()
  hiccups(t, 'eth_createAccessList')
  const requests = new Set()
  const onFetchRequest = (_, { body }) => void requests.add(JSON.stringify(JSON.parse(body).params))
  const config = wagmi.createConfig({ chains: [a.chain], transports: { 901: wagmi.http(gateway, { onFetchRequest }) } })
  const numbers = Array.from({ length: 25 }, (_, i) => BigInt(i))
  const doubles = await Promise.all(numbers.map((n) => wagmi.readContract(config, { ...proxy, functionName: 'double', args: [n] })))
  assert.deepEqual(doubles, numbers.map((n) => 2n * n))
  assert.equal(requests.size, 1, 'they are one multicall')
})

test('Ponder, some blocks behind, indexes the remote value of each block', async (t) => {
  const { front } = await counters()
  const want = []
  const add = async () => want.push({ block: Number((await mined(a, front.write.add([1n, 0n]))).blockNumber), total: want.length + 1 })
  while (want.length < 5) await add()
  const cwd = 'dist/ponder'
  rmSync(cwd, { recursive: true, force: true })
  cpSync('ponder', cwd, { recursive: true })
  const env = { PONDER_TELEMETRY_DISABLED: 'true', GATEWAY: gateway, FRONT: front.address, START: want[0].block }
  hiccups(t, 'eth_getLogs', 'eth_getStorageAt')
  const ponder = await serve(t, 'ponder', ['start', '--schema', 'test', '--hostname', '127.0.0.1', '--log-level', 'warn'], { cwd, env })
  await ponder.poll(async () => (await fetch(`${ponder.url}/ready`)).ok)
  while (want.length < 8) await add()
  const totals = async () => (await fetch(`${ponder.url}/totals`)).json()
  await ponder.poll(async () => (await totals()).length >= want.length)
  assert.deepEqual(await totals(), want)
})

test('Subsquid indexes the logs, calls and storage of remote writes', async (t) => {
  const { counter, front } = await counters()
  const want = []
  while (want.length < 3) want.push({ block: Number((await mined(a, front.write.add([1n, 0n]))).blockNumber), logs: 1, calls: 1, slots: 1 })
  hiccups(t, 'eth_getLogs', 'debug_traceBlockByHash')
  const env = { SQD_WARN: '*', GATEWAY: devnet.endpoints.chains[902].gateway, ADDRESS: counter.address, FROM: want[0].block, TO: want.at(-1).block }
  const squid = fork('squid.cjs', { env, execArgv: ['-r', resolve('loopback.cjs')], stdio: ['ignore', 2, 2, 'ipc'] })
  t.after(() => squid.kill('SIGKILL'))
  let seen
  squid.on('message', (all) => (seen = all))
  assert.deepEqual(await once(squid, 'close'), [0, null])
  assert.deepEqual(seen, want)
})

test('libraries ask again when the gateway cannot tell', async (t) => {
  const { proxy } = await counters()
  const call = (n) => ({ to: proxy.address, data: viem.encodeFunctionData({ ...proxy, functionName: 'double', args: [n] }) })
  const [single, batched, socket] = [viem.http(gateway), viem.http(gateway, { batch: true }), viem.webSocket(gateway.replace('http', 'ws'), { reconnect: false })].map((open) => open({}))
  t.after(async () => (await socket.value.getRpcClient()).close())
  const withViem = (transport) => (n) => transport.request({ method: 'eth_call', params: [call(n), 'latest'] })
  const withEthers = (options) => {
    const provider = new JsonRpcProvider(gateway, 901, { staticNetwork: true, ...options })
    return (n) => provider.call(call(n))
  }
  const readers = {
    viem: withViem(single),
    'viem in a batch': withViem(batched),
    'viem on a WebSocket': withViem(socket),
    ethers: withEthers({ batchMaxCount: 1 }),
    'ethers in a batch': withEthers({}),
  }
  for (const [name, read] of Object.entries(readers))
    await t.test(name, async (t) => {
      hiccups(t, 'eth_createAccessList')
      assert.deepEqual((await Promise.all([1n, 2n].map(read))).map(BigInt), [2n, 4n])
    })
})

test('ether comes home from a proxy in one transaction', async () => {
  const { front, proxy } = await counters()
  const heir = viem.pad('0xbeef', { size: 20 })
  const abroad = ({ address }) => b.getBalance({ address: proxyOf(901, address, { version: 2 }) })
  await mined(a, a.writeContract({ ...proxy, functionName: 'buy', value: 501n }))
  assert.equal(await abroad(a.account), 500n)
  await assert.rejects(bringEtherHome(a, { chainId: 902, value: 501n }), /cannot send 501 wei/)
  await assert.rejects(bringEtherHome(a, { chainId: 902, value: 500n, to: front.address }), /call failed/, 'it takes no ether')
  await mined(a, bringEtherHome(a, { chainId: 902, value: 500n, to: heir }))
  await mined(a, front.write.buyFor([heir], { value: 31n }))
  assert.deepEqual([await a.getBalance({ address: heir }), await abroad(a.account), await abroad(front)], [530n, 0n, 0n])
})

test('a developer debugs', async (t) => {
  const { front } = await counters()
  const { transactionHash: passed } = await mined(a, front.write.add([77n, 0n]))
  const { transactionHash: failed } = await mined(a, front.write.add([11n, 99n], { gas: 300_000n }), 'reverted')

  await t.test('with trace', async () => {
    const run = async (hash) => (await promisify(execFile)('./sharedseq', ['trace', '--rpc', devnet.endpoints.sharedSequencer, hash], { cwd: 'dist' })).stdout
    // On a slow machine, the client's trace may run out of time.
    const trace = (hash) => until(async () => (await run(hash)).match(/.*^all calls.*/ms)?.[0].replace(/ 0x\w{40}\b| {2}gas \d+/g, ''))
    const [, calls, budget] = (await trace(passed)).split(/all calls|^ {2}budget: /m)
    assert.match(budget, /^1 of 16 calls, 2 of 4 chains, /)
    assert.equal(calls, `
  └─ chain 901: CALL add(77, 0)  returns 77
     ├─ emit Added(77)
     ├─ chain 902: CALL add(77)  returns 77
     │  ├─ console.log: adding 77
     │  └─ emit Counted(77, 77)
     └─ console.log: got 77
`)
    const failure = await trace(failed)
    assert.match(failure, /aborted on chain 901: Slippage\(88, 99\)\nall calls\n.*add\(11, 99\) {2}reverted: Slippage\(88, 99\)/)
    assert.doesNotMatch(failure, /NotInExecution|gateway/)
  })

  await t.test('with console.log', async () => {
    await until(() => /got 88\n|cannot be read/.test(devnet.output()))
    const lines = ['901: got 77', '902: adding 77', '902 (replayed): adding 11', '901 (replayed): got 88']
    assert.deepEqual(devnet.output().match(/(?<=^console\.log ).*/gm).slice(-4), lines)
  })

  await t.test('with the status page', { skip: !process.env.CHROMIUM }, async (t) => {
    const browser = await chromium.launch({ executablePath: process.env.CHROMIUM })
    t.after(() => browser.close())
    const page = await browser.newPage()
    page.setDefaultTimeout(240_000)
    await page.goto(devnet.endpoints.statusPage)
    await page.click(`#bundles a[href="#${passed}"]`)
    assert.match(await page.textContent('[aria-label="All calls"]'), /add\(77, 0\).*emit Added\(77\).*add\(77\).*console\.log: adding 77emit Counted\(77, 77\).*got 77$/)
    await page.click(`#bundles a[href="#${failed}"]`)
    assert.equal(await page.textContent('#found .note .fail'), 'Slippage(88, 99)')
    assert.equal(await page.textContent('#found [aria-level="1"] .fail'), ' reverted: Slippage(88, 99)')
  })
})
