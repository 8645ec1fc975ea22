import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { network } from 'hardhat'
import { parseEther } from 'viem'

const dev = await startDev()
after(dev.stop)

const a = await network.create({ network: 'dev', override: { url: dev.chains[901].url } })
const b = await network.create({ network: 'dev', override: { url: dev.chains[902].url } })
const helpers = a.networkHelpers // its fixtures and its time span both chains
const borrower = dev.accounts[0].address
const keeper = '0x1111111111111111111111111111111111111111' // nobody has its key

async function deployed() {
  const vault = await b.viem.deployContract('Vault')
  const lender = await a.viem.deployContract('Lender', [vault.address, keeper])
  await vault.write.setLender([lender.address])
  await vault.write.deposit({ value: parseEther('10') })
  await vault.write.pledge([borrower, parseEther('10')])
  await helpers.setBalance(lender.address, parseEther('100'))
  return { vault, lender }
}

test('a loan on 901 locks collateral on 902', async () => {
  const { vault, lender } = await helpers.loadFixture(deployed)
  await lender.write.borrow([parseEther('3')])
  assert.equal(await vault.read.free([borrower]), parseEther('4'))
})

test('without enough collateral, neither chain changes', async () => {
  const { vault, lender } = await helpers.loadFixture(deployed)
  await assert.rejects(lender.write.borrow([parseEther('6')]), /too little collateral/)
  assert.equal(await lender.read.debt([borrower]), 0n)
  assert.equal(await vault.read.free([borrower]), parseEther('10'))
})

test('the keeper takes the collateral after a week', async () => {
  const { vault, lender } = await helpers.loadFixture(deployed)
  await lender.write.borrow([parseEther('3')])
  await helpers.impersonateAccount(keeper)
  await helpers.setBalance(keeper, parseEther('1'))
  await assert.rejects(lender.write.liquidate([borrower], { account: keeper }), /not due/)

  await helpers.time.increase(helpers.time.duration.weeks(1))
  await lender.write.liquidate([borrower], { account: keeper })
  assert.equal(await vault.read.free([keeper]), parseEther('6'))
})
