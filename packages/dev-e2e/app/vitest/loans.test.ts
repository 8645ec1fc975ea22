import { startDev } from '@op-shared-sequencer/sdk/dev'
import { parseEther } from 'viem'
import { afterAll, beforeEach, expect, test } from 'vitest'
import Lender from '../artifacts/contracts/Loans.sol/Lender.json' with { type: 'json' }
import Vault from '../artifacts/contracts/Loans.sol/Vault.json' with { type: 'json' }
import { deploy } from './deploy.js'

const dev = await startDev()
afterAll(dev.stop)

const { 901: a, 902: b } = dev.chains
const borrower = dev.accounts[0].address
const keeper = '0x1111111111111111111111111111111111111111' // nobody has its key

const vault = await deploy(b, Vault)
const lender = await deploy(a, Lender, [vault.address, keeper])
await vault.write.setLender([lender.address])
await vault.write.deposit([], { value: parseEther('10') })
await vault.write.pledge([borrower, parseEther('10')])
await a.testClient.setBalance({ address: lender.address, value: parseEther('100') })

// Every test starts from this state, on both chains.
beforeEach(async () => {
  const id = await a.testClient.snapshot()
  return () => a.testClient.revert({ id })
})

test('the keeper takes the collateral after a week', async () => {
  await lender.write.borrow([parseEther('3')])
  await a.testClient.impersonateAccount({ address: keeper })
  await a.testClient.setBalance({ address: keeper, value: parseEther('1') })
  await expect(lender.simulate.liquidate([borrower], { account: keeper })).rejects.toThrow('not due')

  await a.testClient.increaseTime({ seconds: 7 * 86_400 })
  await a.testClient.mine({ blocks: 1 })
  await lender.write.liquidate([borrower], { account: keeper })
  expect(await vault.read.free([keeper])).toBe(parseEther('6'))
})

test('a loan on 901 locks collateral on 902', async () => {
  await expect(lender.write.borrow([parseEther('6')])).rejects.toThrow('too little collateral')
  await lender.write.borrow([parseEther('3')])
  expect(await vault.read.free([borrower])).toBe(parseEther('4'))
})
