// The errors that docs/tools.md quotes. Run this file alone, so that it has Hardhat's own matchers.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { expect } from 'chai'
import { network } from 'hardhat'

const dev = await startDev()
after(dev.stop)

const { ethers, networkHelpers, provider } = await network.create({ network: 'dev', override: { url: dev.chains[901].url } })
const [from, to] = await ethers.getSigners()

test("Hardhat's balance matchers count the deposit", async () => {
  const message = 'There should be only 1 transaction in the block: expected 2 to equal 1'
  const token = await ethers.getContractAt(['function mint(address, uint256)', 'function balanceOf(address) view returns (uint256)'], dev.testTokenV2)
  const sent = await token.mint(to, 1n)
  await assert.rejects(async () => expect(sent).to.changeEtherBalance(ethers, from, 0n), { message })
  await assert.rejects(async () => expect(sent).to.changeTokenBalance(ethers, token, to, 1n), { message })
  await assert.rejects(async () => expect(sent).to.changeTokenBalances(ethers, token, [to], [1n]), { message })
})

test("Hardhat's helpers for the coinbase and the gas limit have no method", async () => {
  await assert.rejects(networkHelpers.setCoinbase(to.address), /the method hardhat_setCoinbase is not supported/)
  await assert.rejects(networkHelpers.setBlockGasLimit(60_000_000), /the method evm_setBlockGasLimit is not supported/)
})

test('evm_setIntervalMining takes seconds', async (t) => {
  t.after(() => dev.chains[901].testClient.setAutomine(true))
  await provider.request({ method: 'evm_setIntervalMining', params: [5000] })
  assert.equal(await provider.request({ method: 'anvil_getIntervalMining' }), 5000)
})
