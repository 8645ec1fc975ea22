import assert from 'node:assert/strict'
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
