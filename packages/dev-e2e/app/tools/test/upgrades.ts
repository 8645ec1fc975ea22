import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { upgrades } from '@openzeppelin/hardhat-upgrades'
import hre from 'hardhat'

const dev = await startDev()
after(dev.stop)

const connection = await hre.network.create({ network: 'dev', override: { url: dev.chains[901].url } })
const { ethers, networkHelpers } = connection
const { deployProxy, upgradeProxy } = await upgrades(hre, connection)

test("OpenZeppelin's plugin deploys and upgrades again after a revert", async () => {
  const snapshot = await networkHelpers.takeSnapshot()
  for (const value of [1n, 2n]) {
    const box = await deployProxy(await ethers.getContractFactory('Box'), [value])
    const upgraded = await upgradeProxy(box, await ethers.getContractFactory('DoublingBox'))
    await upgraded.double()
    assert.equal(await upgraded.value(), 2n * value)
    await snapshot.restore() // the plugin's manifest now lists implementations that are gone
  }
})

test('the plugin writes no manifest into the project, also on a fork of OP Mainnet', async (t) => {
  assert.ok(!existsSync('.openzeppelin'))
  const real = JSON.stringify({ manifestVersion: '3.2', proxies: [], impls: {} })
  mkdirSync('.openzeppelin')
  writeFileSync('.openzeppelin/optimism.json', real)
  t.after(() => rmSync('.openzeppelin', { recursive: true }))

  const live = await startDev({ chains: [10] })
  t.after(live.stop)
  const forked = await startDev({ fork: [live.chains[10].url] })
  t.after(forked.stop)
  const onFork = await hre.network.create({ network: 'dev', override: { url: forked.forks[0].url } })
  const plugin = await upgrades(hre, onFork)
  await plugin.deployProxy(await onFork.ethers.getContractFactory('Box'), [1n])
  assert.equal(readFileSync('.openzeppelin/optimism.json', 'utf8'), real)
})
