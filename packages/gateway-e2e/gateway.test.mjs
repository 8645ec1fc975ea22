// Unmodified tools use a shop on rollup A, whose stock is on rollup B. They know only the gateway's URL.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import { ethers } from 'ethers'
import { chromium } from 'playwright-core'
import { createPublicClient, http } from 'viem'
import { startDevnet } from '../sdk/test/devnet.ts'
import { until } from '../sdk/test/server.ts'

const run = async (tool, ...args) => (await promisify(execFile)(`node_modules/.bin/${tool}`, args)).stdout.trim()
const json = (path) => JSON.parse(readFileSync(path, 'utf8'))
const own = (name) => json(`dist/out/Shop.sol/${name}.json`)

let devnet, url, a, b, stock, shop

const user = (i, provider = a) => ethers.HDNodeWallet.fromPhrase(`${'test '.repeat(11)}junk`, '', `m/44'/60'/0'/0/${i}`).connect(provider)
const deploy = async (from, { abi, bytecode }, ...args) => (await new ethers.ContractFactory(abi, bytecode, from).deploy(...args)).waitForDeployment()
const mined = async (sending) => (await sending).wait()
const events = (receipt, contract, name) => receipt.logs.map((log) => contract.interface.parseLog(log)).filter((e) => e?.name === name)

/** Checks on rollup B that a purchase has taken so many from the stock. `buy` gets how many there were. */
async function takes(count, buy) {
  const left = await stock.left()
  await buy(left)
  const { timestamp } = await a.getBlock('latest')
  await until(async () => (await b.getBlock('latest')).timestamp >= timestamp)
  assert.equal(await stock.left(), left - count)
}

before(async () => {
  await run('forge', 'build')
  devnet = await startDevnet()
  url = devnet.endpoints.chains[901].gateway
  ;[a, b] = [901, 902].map((id) => new ethers.JsonRpcProvider(devnet.endpoints.chains[id].gateway, undefined, { pollingInterval: 100, cacheTimeout: -1 }))
  stock = await deploy(user(0, b), own('Stock'))
  shop = await deploy(user(0), own('Shop'), 902, stock)
})

after(async () => {
  a?.destroy()
  b?.destroy()
  await devnet?.stop()
})

test('cast', () =>
  takes(2n, async (left) => {
    const send = (...args) => run('cast', 'send', ...args, '--rpc-url', url, '--private-key', user(1).privateKey, '--json')
    assert.equal(await run('cast', 'call', shop.target, 'left()(uint256)', '--rpc-url', url), `${left}`)
    assert.equal(JSON.parse(await send(shop.target, 'buy(uint256)', '2')).status, '0x1')
    assert.equal(await shop.bought(user(1)), 2n)
  }))

test('cast and viem stop waiting for a transaction that is dropped', async () => {
  const from = user(9)
  const nowhere = await deploy(from, own('Shop'), 999, stock)
  const args = ['--rpc-url', url, '--private-key', from.privateKey]
  await assert.rejects(run('cast', 'send', nowhere.target, 'buy(uint256)', '1', ...args), /chain 999/)

  // It insists on its remote call. Behind a gap it is accepted, and fails only when that is filled.
  args.push('--access-list', JSON.stringify([{ address: '0xaa154ac023955bf0e95f78592cae12e17f957e1d', storageKeys: [] }]))
  const nonce = (await from.getNonce()) + 1
  const doomed = [nowhere.target, 'buyOrNot()', '--nonce', nonce, '--gas-limit', 300_000, '--gas-price', '10gwei', '--priority-gas-price', '1gwei', ...args]
  const hash = ethers.keccak256(await run('cast', 'mktx', ...doomed))
  const waiting = [run('cast', 'send', ...doomed), createPublicClient({ transport: http(url), pollingInterval: 100 }).waitForTransactionReceipt({ hash })]
  await Promise.all([
    ...waiting.map((w) => assert.rejects(w, /was dropped.*chain 999/)),
    until(() => a.getTransaction(hash)).then(() => from.sendTransaction({ to: from })),
  ])
})

test('forge script --broadcast', () =>
  takes(5n, async () => {
    const script = ['src/Open.s.sol:Open', '--sig', 'run(address)', stock.target]
    await run('forge', 'script', ...script, '--rpc-url', url, '--private-key', user(2).privateKey, '--broadcast', '--skip-simulation')
    const { returns } = json('dist/broadcast/Open.s.sol/901/run-latest.json')
    assert.equal(await shop.attach(returns.shop.value).bought(user(2)), 5n)
  }))

test('ethers', (t) =>
  takes(3n, async (left) => {
    const mine = shop.connect(user(3))
    const socket = new ethers.WebSocketProvider(url.replace('http', 'ws'))
    t.after(() => socket.destroy())
    assert.deepEqual(await Promise.all([mine.left(), mine.buy.staticCall(3), shop.connect(socket).left()]), [left, left - 3n, left])
    const [bought] = events(await mined(mine.buy(3)), shop, 'Bought')
    assert.deepEqual([...bought.args], [user(3).address, left - 3n])

    await assert.rejects(mine.buy(5000), { code: 'CALL_EXCEPTION', data: stock.interface.encodeErrorResult('SoldOut', [left - 3n]) })
    await assert.rejects(mined(mine.buy(5000, { gasLimit: 300_000 })), (error) => error.receipt?.status === 0)
  }))

test('viem with a JSON-RPC account, in Chromium', { skip: !process.env.CHROMIUM }, (t) =>
  takes(4n, async (left) => {
    const site = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end('<title>Shop</title>')).listen(0, '127.0.0.1')
    t.after(() => site.close())
    await once(site, 'listening')
    const browser = await chromium.launch({ executablePath: process.env.CHROMIUM })
    t.after(() => browser.close())
    const page = await browser.newPage()
    await page.goto(`http://127.0.0.1:${site.address().port}`, { timeout: 0 }) // another origin than the gateway's
    await page.addScriptTag({ path: 'dist/page.js' })
    await page.evaluate((key) => globalThis.installWallet(key), user(4).privateKey)
    const seen = await page.evaluate((args) => globalThis.shop(args), { url, address: shop.target, abi: own('Shop').abi })
    assert.deepEqual(seen, { type: 'json-rpc', before: left, result: left - 4n, status: 'success' })
    assert.equal(await shop.bought(user(4)), 4n)
  }))

test('a Safe', () =>
  takes(12n, async (left) => {
    const artifact = (path) => json(`node_modules/@safe-global/safe-contracts/build/artifacts/contracts/${path}.json`)
    const owners = [user(5), user(6)].sort((x, y) => (BigInt(x.address) < BigInt(y.address) ? -1 : 1))
    const none = ethers.ZeroAddress
    const singleton = await deploy(user(5), artifact('SafeL2.sol/SafeL2'))
    const safe = singleton.attach((await deploy(user(5), artifact('proxies/SafeProxy.sol/SafeProxy'), singleton)).target)
    await mined(safe.setup(owners, 2, none, '0x', none, none, 0, none))
    // With safeTxGas the Safe catches a revert.
    for (const [nonce, safeTxGas] of [0, 300_000].entries()) {
      const call = [shop, 0, shop.interface.encodeFunctionData('buy', [6]), 0, safeTxGas, 0, 0, none, none]
      const hash = await safe.getTransactionHash(...call, nonce)
      const receipt = await mined(safe.execTransaction(...call, ethers.concat(owners.map((o) => o.signingKey.sign(hash).serialized))))
      assert.deepEqual([...events(receipt, shop, 'Bought')[0].args], [safe.target, left - 6n * BigInt(nonce + 1)])
    }
  }))

test('a user operation through the EntryPoint', () =>
  takes(7n, async (left) => {
    const artifact = (name) => json(`node_modules/@account-abstraction/contracts/artifacts/${name}.json`)
    const [bundler, owner] = [user(7), user(8)]
    const entryPoint = await deploy(bundler, artifact('EntryPoint'))
    const factory = await deploy(bundler, artifact('SimpleAccountFactory'), entryPoint)
    const sender = await factory.getFunction('getAddress')(owner, 0)
    await mined(entryPoint.depositTo(sender, { value: ethers.WeiPerEther }))
    const pair = (high, low) => ethers.solidityPacked(['uint128', 'uint128'], [high, low])
    const op = {
      sender,
      nonce: 0,
      initCode: ethers.concat([factory.target, factory.interface.encodeFunctionData('createAccount', [owner.address, 0])]),
      callData: new ethers.Interface(artifact('SimpleAccount').abi).encodeFunctionData('execute', [shop.target, 0, shop.interface.encodeFunctionData('buy', [7])]),
      accountGasLimits: pair(500_000, 300_000),
      preVerificationGas: 50_000,
      gasFees: pair(1e6, 2e9),
      paymasterAndData: '0x',
      signature: '0x',
    }
    op.signature = owner.signingKey.sign(await entryPoint.getUserOpHash(op)).serialized
    const receipt = await mined(entryPoint.handleOps([op], bundler))
    assert.equal(events(receipt, entryPoint, 'UserOperationEvent')[0].args.success, true)
    assert.deepEqual([...events(receipt, shop, 'Bought')[0].args], [sender, left - 7n])
  }))
