// A wallet cancels remote transactions while a batcher's throttle leaves no room for their carriers.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { ethers } from 'ethers'
import { startDevnet } from '../sdk/test/devnet.ts'
import { until } from '../sdk/test/server.ts'

const connect = (url) => new ethers.JsonRpcProvider(url, undefined, { pollingInterval: 100, cacheTimeout: -1 })
const user = (i, provider) => ethers.HDNodeWallet.fromPhrase(`${'test '.repeat(11)}junk`, '', `m/44'/60'/0'/0/${i}`).connect(provider)

async function deploy(from, name, ...args) {
  const { abi, bytecode } = JSON.parse(readFileSync(`dist/out/Shop.sol/${name}.json`, 'utf8'))
  return (await new ethers.ContractFactory(abi, bytecode, from).deploy(...args)).waitForDeployment()
}

test('ethers cancels a remote transaction while its chain is throttled', async (t) => {
  await promisify(execFile)('node_modules/.bin/forge', ['build'])
  const devnet = await startDevnet('--no-batcher') // a batcher would set its own limits
  const { chains } = devnet.endpoints
  const providers = [chains[901].gateway, chains[902].gateway, chains[901].rpc].map(connect)
  t.after(() => {
    for (const provider of providers) provider.destroy()
    return devnet.stop()
  })
  const [a, b, client] = providers
  const stock = await deploy(user(0, b), 'Stock')
  const shop = await deploy(user(0, a), 'Shop', 902, stock)
  const blocks = async (count) => {
    const last = (await a.getBlockNumber()) + count
    await until(async () => (await a.getBlockNumber()) >= last)
  }
  const throttle = async (...bytes) => {
    await client.send('miner_setMaxDASize', bytes.map(ethers.toQuantity))
    await blocks(2) // the open block may have the limits from before
  }
  const fees = (gwei) => ({ maxPriorityFeePerGas: ethers.parseUnits(`${gwei}`, 'gwei'), maxFeePerGas: ethers.parseUnits(`${10 * gwei}`, 'gwei') })

  await throttle(150, 2000)
  const cancelled = []
  for (const [i, gasLimit] of [21_000, 100_000].entries()) {
    const wallet = user(1 + i, a)
    // ethers looks for the replacement only of what a wallet has sent, and not a contract.
    const purchase = await wallet.sendTransaction(await shop.buy.populateTransaction(1, { gasLimit: 300_000, ...fees(1) }))
    await blocks(2)
    assert.equal(await a.getTransactionReceipt(purchase.hash), null)
    const cancellation = await wallet.sendTransaction({ to: wallet, nonce: purchase.nonce, gasLimit, ...fees(2) })
    assert.equal((await cancellation.wait()).status, 1)
    await assert.rejects(purchase.wait(), { code: 'TRANSACTION_REPLACED', cancelled: true, hash: cancellation.hash })
    cancelled.push(purchase)
  }

  await throttle(0, 0)
  const { logs } = await (await shop.connect(user(3, a)).buy(5)).wait()
  assert.equal(shop.interface.parseLog(logs.at(-1)).args.left, 995n)
  for (const purchase of cancelled) {
    assert.equal(await a.getTransactionReceipt(purchase.hash), null)
    assert.equal(await shop.bought(purchase.from), 0n)
  }
})
