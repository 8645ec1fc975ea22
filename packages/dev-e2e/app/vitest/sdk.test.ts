// The SDK's bundles, intents and tokens need no wait on the network for tests, whatever has happened to its time.
import { depositToRouter, enableIntents, superchainETHBridgeAbi, superchainETHBridgeAddress, tokenBridgeAbi, tokenBridgeAddress } from '@op-shared-sequencer/sdk'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { createPublicClient, encodeFunctionData, parseAbi, parseEther, webSocket } from 'viem'
import { afterAll, describe, expect, test } from 'vitest'

// It starts in the past, so that its time is first behind this machine's, and then ahead.
const dev = await startDev({ timestamp: Math.floor(Date.now() / 1000) - 86_400 })
afterAll(dev.stop)

const { sequencer } = dev
const { 901: a, 902: b } = dev.chains
const [account] = dev.accounts
const friend = '0x2222222222222222222222222222222222222222'
const token = { address: dev.testTokenV2, abi: parseAbi(['function mint(address, uint256)', 'function balanceOf(address) view returns (uint256)']) }
const sendEther = {
  to: superchainETHBridgeAddress,
  value: 5n,
  data: encodeFunctionData({ abi: superchainETHBridgeAbi, functionName: 'sendETH', args: [friend, 902n] }),
} as const

const etherOn902 = () => b.publicClient.getBalance({ address: friend })
const tokensOn902 = () => b.publicClient.readContract({ ...token, functionName: 'balanceOf', args: [friend] })

const features = {
  async 'a bundle'() {
    const { bundle } = await sequencer.signBundle({
      chains: [a.publicClient, b.publicClient],
      mark: true,
      items: [
        { chainId: 901, account, ...sendEther },
        { chainId: 902, relay: true },
        { chainId: 902, account, to: friend, value: 2n },
      ],
    })
    const { bundleHash } = await sequencer.sendBundle(bundle)
    expect(await etherOn902()).toBe(7n)
    const status = await sequencer.getBundleStatus({ bundleHash })
    expect(status.state).toMatch(/executed|safe/)
    expect(status.latest).not.toBe(false)
  },

  async 'a message'() {
    await a.walletClient.sendTransaction(sendEther)
    expect(await etherOn902()).toBe(5n)
  },

  async 'an intent'() {
    await enableIntents(a.walletClient)
    await depositToRouter(a.walletClient, { version: 2, value: parseEther('1') })
    await sequencer.writeSyncContract({ ...token, version: 2, homeChainId: 901, chainId: 902, account, functionName: 'mint', args: [friend, 3n] })
    expect(await tokensOn902()).toBe(3n)
  },

  async 'a token'() {
    await a.walletClient.writeContract({ ...token, functionName: 'mint', args: [account.address, 4n] })
    await a.walletClient.writeContract({ address: tokenBridgeAddress, abi: tokenBridgeAbi, functionName: 'transferERC20', args: [token.address, friend, 4n, 902n] })
    expect(await tokensOn902()).toBe(4n)
  },
}

describe.each(Object.entries(features))('%s', (_, use) => {
  test.for([
    { when: 'at first', seconds: 0 },
    { when: 'again after a revert', seconds: 0 },
    { when: "after a week's jump", seconds: 7 * 86_400 },
    { when: 'after that jump is reverted', seconds: 0 },
  ])('works $when', async ({ seconds }, { onTestFinished }) => {
    const id = await a.testClient.snapshot()
    onTestFinished(() => a.testClient.revert({ id }))
    if (seconds > 0) await a.testClient.increaseTime({ seconds })
    await use()
  })
})

test("viem's chains name a WebSocket and a Multicall3 that work", async () => {
  const client = createPublicClient({ chain: b.chain, transport: webSocket(undefined, { reconnect: false }) })
  const balances = await client.multicall({ allowFailure: false, contracts: [{ ...token, functionName: 'balanceOf', args: [friend] }] })
  expect(balances).toEqual([0n])
})
