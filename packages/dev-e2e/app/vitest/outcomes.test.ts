// Each way in which a wallet's remote transaction can end. docs/outcomes.md quotes the regions of this file.
import { startDev } from '@op-shared-sequencer/sdk/dev'
import type { Hash } from 'viem'
import { afterAll, beforeEach, expect, test } from 'vitest'
import Shop from '../artifacts/contracts/Outcomes.sol/Shop.json' with { type: 'json' }
import Stock from '../artifacts/contracts/Outcomes.sol/Stock.json' with { type: 'json' }
import { deploy } from './deploy.js'

const dev = await startDev({ onOutput() {} })
afterAll(dev.stop)

const { 901: a, 902: b } = dev.chains
const { publicClient: gateway, walletClient: wallet } = a
const user = wallet.account
const stock = await deploy(b, Stock)
const shop = await deploy(a, Shop, [stock.address])

beforeEach(async () => {
  const id = await a.testClient.snapshot()
  return () => a.testClient.revert({ id })
})

const statusOf = async (hash: Hash) => (await gateway.getTransactionReceipt({ hash })).status

type Trace = { revertReason?: string; abort?: { chainId: string; reason: string } }
const traceOf = (hash: Hash) =>
  gateway.request<{ Parameters: unknown[]; ReturnType: Trace }>({ method: 'debug_traceTransaction', params: [hash, { tracer: 'callTracer' }] })

// #region opt-out
const accessList = [{ address: '0xaa154ac023955bf0e95f78592cae12e17f957e1d', storageKeys: [] }] as const
// #endregion

test('it reverts', async () => {
  const balance = await gateway.getBalance(user)
  // #region revert
  await expect(shop.write.buy([4n])).rejects.toThrow('sold out') // the estimate fails, and nothing is sent

  const hash = await shop.write.buy([4n], { gas: 500_000n }) // a gas limit skips the estimate
  expect(await statusOf(hash)).toBe('reverted')
  // #endregion
  expect(await gateway.getBalance(user)).toBeLessThan(balance)
})

test('it reverts after a remote write', async () => {
  const hash = await shop.write.buy([3n], { gas: 500_000n })
  expect(await statusOf(hash)).toBe('reverted')
  expect(await stock.read.left()).toBe(3n)
  expect((await traceOf(hash)).revertReason).toBe('the last one is for display')
})

test('it aborts', async () => {
  // #region abort
  await stock.write.breakDown()
  await expect(shop.write.buy([1n])).rejects.toThrow('TooLittleGas')

  const hash = await shop.write.buy([1n], { gas: 500_000n })
  expect(await statusOf(hash)).toBe('reverted')
  expect((await traceOf(hash)).abort).toMatchInlineSnapshot(`
    {
      "chainId": "0x386",
      "reason": "TooLittleGas: a call had too little gas, or a failing one used a third of what it had; its calls have 4500000 gas on chain 902, whatever its own limit: split the work",
    }
  `)
  // #endregion
})

test('it runs alone', async () => {
  // #region alone
  await stock.write.breakDown()
  const hash = await shop.write.buyOrBackorder([1n]) // the estimate succeeds

  expect(await statusOf(hash)).toBe('success')
  expect(await shop.read.backorders()).toBe(1n) // the catch has run
  expect(await stock.read.left()).toBe(3n) // nothing has run on 902
  expect((await traceOf(hash)).abort?.reason).toContain('TooLittleGas')
  // #endregion
})

test('it is refused if it has opted out of running alone', async () => {
  await stock.write.breakDown()
  await expect(shop.write.buyOrBackorder([1n], { accessList })).rejects.toThrow('TooLittleGas')
  expect(await shop.read.backorders()).toBe(0n)
})

test('it waits', async () => {
  const nonce = await gateway.getTransactionCount(user)
  const hash = await shop.write.buy([1n], { nonce: nonce + 1, gas: 500_000n })
  expect((await gateway.getTransaction({ hash })).blockNumber).toBeNull() // pending

  await wallet.sendTransaction({ to: user.address, nonce }) // fills the gap
  expect(await statusOf(hash)).toBe('success')
  expect(await stock.read.left()).toBe(2n)
})

test('it is dropped', async () => {
  const nonce = await gateway.getTransactionCount(user)
  const hash = await shop.write.buyOrBackorder([1n], { accessList, nonce: nonce + 1, gas: 500_000n })
  await stock.write.breakDown() // while it waits
  await wallet.sendTransaction({ to: user.address, nonce })

  await expect(statusOf(hash)).rejects.toThrow(`transaction ${hash} was dropped and cost nothing`)
  expect(await gateway.getTransactionCount(user)).toBe(nonce + 1) // its nonce is free again
})
