// The options fork and legacyBridge, with the real program.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { inspect } from 'node:util'
import { type DevFork, type DevNetwork, type DevOptions, startDev } from '@op-shared-sequencer/sdk/dev'
import { parseAbi } from 'viem'
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'

const friend = '0x2222222222222222222222222222222222222222'
const legacyBridge = { address: '0x4200000000000000000000000000000000000028', abi: parseAbi(['function sendERC20(address, address, uint256, uint256) returns (bytes32)']) } as const
const tokenAbi = parseAbi(['function mint(address, uint256)'])

/** Starts a network for this test, and collects what it prints. */
async function start(options: DevOptions) {
  const lines: string[] = []
  const dev = await startDev({ ...options, onOutput: (line) => lines.push(line) })
  onTestFinished(dev.stop)
  return { dev, lines }
}

async function sendByLegacyBridge(dev: DevNetwork<number>) {
  const { walletClient } = dev.chains[901]
  await walletClient.writeContract({ address: dev.testToken, abi: tokenAbi, functionName: 'mint', args: [walletClient.account.address, 3n] })
  await walletClient.writeContract({ ...legacyBridge, functionName: 'sendERC20', args: [dev.testToken, friend, 3n, 902n] })
}

test.each([{}, { legacyBridge: false } as const])('with %o, a token cannot cross by the legacy bridge, as on a real chain', async (options) => {
  const { dev } = await start(options)
  await expect(sendByLegacyBridge(dev)).rejects.toThrow('Proxy: implementation not initialized')
})

test('forks come in the order of their origins, with their IDs and states', async () => {
  const { dev: origins } = await start({ chains: [10, 8453] })
  const { 10: first, 8453: second } = origins.chains
  for (const value of [1n, 2n]) await second.walletClient.sendTransaction({ to: friend, value })

  const dev = await startDev({ fork: [`${second.url}@1`, `${first.url}@2`], chains: [7] })
  onTestFinished(dev.stop)
  expectTypeOf(dev.forks).toEqualTypeOf<readonly [DevFork, DevFork]>()
  expect(dev.forks).toMatchObject([
    { chain: { id: 8453 }, forkBlock: 1n },
    { chain: { id: 10 }, forkBlock: 2n },
  ])
  expect(Object.keys(dev.chains)).toEqual(['7', '10', '8453'])
  expect(await dev.chains[8453].publicClient.getBalance({ address: friend })).toBe(1n)
})

test("no error and no output holds the key in an origin's URL", async () => {
  const { dev: origin } = await start({ chains: [10] })
  // A provider that refuses a request often quotes its path.
  let refuses = false
  const provider = createServer(async (request, response) => {
    const body = await text(request)
    if (refuses) return response.writeHead(404).end(`Cannot POST ${request.url}`)
    const answer = await fetch(origin.chains[10].url, { method: 'POST', headers: { 'content-type': 'application/json' }, body })
    response.end(await answer.text())
  })
  await once(provider.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void provider.close())
  const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/v2/SECRET0123456789?also=SECRET9876543210`

  const { dev, lines } = await start({ fork: [url] })
  const onOutput = (line: string) => lines.push(line)
  const failureOf = (attempt: Promise<unknown>) => attempt.then(() => expect.unreachable(), (error) => inspect(error, { depth: null }))
  const noBlock = await failureOf(startDev({ fork: [`${url}@99`], onOutput }))
  refuses = true
  const atStart = await failureOf(startDev({ fork: [url], onOutput }))
  const later = await failureOf(dev.forks[0].walletClient.sendTransaction({ to: friend, value: 1n }))
  await dev.stop()

  expect(noBlock).toContain('no block 99')
  expect(atStart).toContain('404')
  expect(later).toContain('404')
  expect([noBlock, atStart, later, inspect(dev, { depth: null }), ...lines].join('\n')).not.toContain('SECRET')
})
