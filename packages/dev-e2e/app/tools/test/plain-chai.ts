import assert from 'node:assert/strict'
import { test } from 'node:test'
import { balanceMatchers } from '@op-shared-sequencer/sdk/chai'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { expect, use } from 'chai'
import { JsonRpcProvider } from 'ethers'

use(balanceMatchers)

test("without Hardhat's plugins, a chain of matchers loses no verdict", async (t) => {
  const dev = await startDev()
  t.after(dev.stop)
  const provider = new JsonRpcProvider(dev.chains[901].url)
  t.after(() => provider.destroy())
  const [from, to] = await provider.listAccounts()
  const sent = await from.sendTransaction({ to, value: 5n })

  type Matchers = Promise<void> & { and: Matchers; changeEtherBalance(account: unknown, change: bigint): Matchers }
  const changes = (paid: bigint) => (expect(sent).to as unknown as Matchers).changeEtherBalance(from, paid).and.changeEtherBalance(to, 5n)
  await changes(-5n)
  await assert.rejects(async () => changes(-6n), /to change by -6, but it changed by -5/)
})
