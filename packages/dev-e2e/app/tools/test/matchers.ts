// docs/tools.md quotes the regions of this file.
import assert from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { l2ToL2CrossDomainMessengerAbi, l2ToL2CrossDomainMessengerAddress, superchainETHBridgeAddress, tokenBridgeAbi, tokenBridgeAddress } from '@op-shared-sequencer/sdk'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { network } from 'hardhat'
// #region use
import { balanceMatchers } from '@op-shared-sequencer/sdk/chai'
import { expect, use } from 'chai'

use(balanceMatchers)
// #endregion

const dev = await startDev({ chains: [901, 902, 903], onOutput() {} })
after(dev.stop)

const connect = (url: string) => network.create({ network: 'dev', override: { url } })
const a = await connect(dev.chains[901].url)
const b = await connect(dev.chains[902].url)
const c = await connect(dev.chains[903].url)
type Connection = typeof a
const control = dev.chains[901].testClient

const [buyer] = await a.ethers.getSigners()
const seller = '0x2222222222222222222222222222222222222222'
const till = await a.ethers.deployContract('Till')

const tokenAbi = ['function mint(address, uint256)', 'function transfer(address, uint256)', 'function balanceOf(address) view returns (uint256)']
const tokenOn901 = await a.ethers.getContractAt(tokenAbi, dev.testTokenV2)
const tokenOn902 = await b.ethers.getContractAt(tokenAbi, dev.testTokenV2)
const bridge = await a.ethers.getContractAt([...tokenBridgeAbi], tokenBridgeAddress)
const etherBridge = (on: Connection) => on.ethers.getContractAt(['function sendETH(address, uint256) payable'], superchainETHBridgeAddress)
await tokenOn901.mint(buyer, 1000n)

const transfer = (value: bigint) => buyer.sendTransaction({ to: seller, value })
const fails = (assertion: PromiseLike<unknown>, message: string | RegExp) => assert.rejects(async () => assertion, { message })

test('a plain transaction', async () => {
  const sent = await transfer(5n)
  await expect(sent).to.changeEtherBalance(a.ethers, seller, 5)
  await expect(sent).to.changeEtherBalances(a.ethers, [buyer, seller, till], [-5n, 5n, 0n])
  await expect(sent).to.changeEtherBalance(a.ethers, seller, (change: bigint) => change === 5n)
  await expect(sent).to.changeEtherBalances(a.ethers, [buyer, seller], ([paid, got]) => paid === -5n && got === 5n)
  await expect(() => tokenOn901.transfer(seller, 7n)).to.changeTokenBalance(a.ethers, tokenOn901, buyer, -7n)
  await expect(tokenOn901.transfer(seller, 7n)).to.changeTokenBalances(a.ethers, tokenOn901, [buyer, seller], [-7n, 7n])
})

test('a contract with getSigners() is an account, also without ethers before it', async () => {
  const multisig = await a.ethers.getContractAt(['function getSigners() view returns (address[])'], seller)
  const asInHardhat2 = expect(await transfer(5n)).to as unknown as { changeEtherBalance(account: unknown, change: bigint): Promise<void> }
  await asInHardhat2.changeEtherBalance(multisig, 5n)
})

test('a remote transaction, on both chains', async () => {
  // #region remote
  await expect(till.pay(902, seller, { value: 5n }))
    .to.changeEtherBalance(a.ethers, buyer, -5n) // on 901, without the fee
    .and.changeEtherBalance(b.ethers, seller, 5n) // on 902

  await expect(bridge.transferERC20(tokenOn901, seller, 7n, 902))
    .to.changeTokenBalance(a.ethers, tokenOn901, buyer, -7n)
    .and.changeTokenBalance(b.ethers, tokenOn902, seller, 7n)
  // #endregion
})

test('a message that is relayed at once', async () => {
  const sent = await (await etherBridge(a)).sendETH(seller, 902, { value: 5n })
  await expect(sent).to.changeEtherBalances(b.ethers, [buyer, seller], [0n, 5n])
  await expect(bridge.sendERC20(tokenOn901, seller, 7n, 902)).to.changeTokenBalances(b.ethers, tokenOn902, [buyer, seller], [0n, 7n])
})

test('the answer to a message', async () => {
  const echo = await b.ethers.deployContract('Echo')
  await b.networkHelpers.setBalance(await echo.getAddress(), 5n)
  const messenger = await a.ethers.getContractAt([...l2ToL2CrossDomainMessengerAbi], l2ToL2CrossDomainMessengerAddress)
  const call = echo.interface.encodeFunctionData('refund', [901, seller])
  await expect(messenger.sendMessage(902, echo, call)).to.changeEtherBalance(a.ethers, seller, 5n)
})

test('the fee counts only if asked for, and only on the home chain', async () => {
  const before = await a.ethers.provider.getBalance(buyer)
  const sent = await till.pay(902, buyer, { value: 5n })
  const spent = before - (await a.ethers.provider.getBalance(buyer))
  assert.ok(spent > 5n)
  await expect(sent).to.changeEtherBalance(a.ethers, buyer, -spent, { includeFee: true })
  await expect(sent).to.changeEtherBalance(a.ethers, buyer.address.toLowerCase(), -5n)
  await expect(sent).to.changeEtherBalance(b.ethers, buyer, 5n)
  await expect(sent).to.changeEtherBalance(b.ethers, buyer, 5n, { includeFee: true })
})

test('a balance that the test has set before is no change', async () => {
  await b.networkHelpers.setBalance(seller, 1000n)
  const sent = await till.pay(902, seller, { value: 5n })
  await expect(sent).to.changeEtherBalance(b.ethers, seller, 5n)
})

test('an older transaction', async () => {
  const sent = await till.pay(902, seller, { value: 5n })
  await till.pay(902, seller, { value: 6n })
  await control.increaseTime({ seconds: 86_400 })
  await control.mine({ blocks: 20 })
  await expect(sent).to.changeEtherBalance(b.ethers, seller, 5n)
})

test('forks, whose block numbers differ', async (t) => {
  const origin = await startDev({ chains: [7] })
  t.after(origin.stop)
  await origin.chains[7].testClient.mine({ blocks: 9 })
  const forked = await startDev({ fork: [origin.chains[7].url], chains: [8] })
  t.after(forked.stop)
  const [fork, empty] = [await connect(forked.forks[0].url), await connect(forked.chains[8].url)]
  const tillOnFork = await fork.ethers.deployContract('Till')
  await expect(tillOnFork.pay(8, seller, { value: 5n })).to.changeEtherBalance(empty.ethers, seller, 5n)
})

test('failures say what was expected, where, and what happened', async () => {
  const sent = await till.pay(902, seller, { value: 5n })
  const ether = `Expected the ether balance of ${seller} on chain 902`
  await fails(expect(sent).to.changeEtherBalance(b.ethers, seller, 6n), `${ether} to change by 6, but it changed by 5`)
  await fails(expect(sent).to.changeEtherBalances(b.ethers, [buyer, seller], [0n, 6n]), `${ether} to change by 6, but it changed by 5`)
  await fails(expect(sent, 'rent').to.changeEtherBalance(b.ethers, seller, () => false), `rent: ${ether} to satisfy the predicate, but it changed by 5`)
  await fails(
    expect(sent).to.changeTokenBalance(b.ethers, tokenOn902, seller, 1n),
    `Expected the balance in token ${a.ethers.getAddress(dev.testTokenV2)} of ${seller} on chain 902 to change by 1, but it changed by 0`,
  )
})

test('negation', async () => {
  const sent = await transfer(5n)
  await expect(sent).not.to.changeEtherBalance(a.ethers, seller, 6n)
  await expect(sent).not.to.changeEtherBalance(a.ethers, seller, () => false)
  await expect(sent).not.to.changeEtherBalances(a.ethers, [buyer, seller], [-5n, 6n])
  await expect(sent).not.to.changeTokenBalance(a.ethers, tokenOn901, seller, 5n)
  await fails(expect(sent).not.to.changeEtherBalance(a.ethers, seller, 5n), `Expected the ether balance of ${seller} on chain 901 NOT to change by 5, but it did`)
  await fails(expect(sent).not.to.changeEtherBalance(a.ethers, seller, () => true), /NOT to satisfy the predicate/)
  await fails(expect(sent).not.to.changeTokenBalances(a.ethers, tokenOn901, [buyer, seller], [0n, 0n]), /NOT to change by 0, 0, but it did/)
})

test('a chain of matchers sends once, and loses no verdict', async () => {
  const nonce = await buyer.getNonce()
  await expect(() => transfer(5n))
    .to.changeEtherBalance(a.ethers, seller, 5n)
    .and.not.changeEtherBalance(b.ethers, seller, 5n)
  assert.equal(await buyer.getNonce(), nonce + 1)

  const sent = await till.pay(902, seller, { value: 5n })
  await fails(expect(sent).to.changeEtherBalance(a.ethers, buyer, 1n).and.changeEtherBalance(b.ethers, seller, 5n), /on chain 901 to change by 1/)
  await expect(sent).to.emit(till, 'Paid').and.changeEtherBalance(b.ethers, seller, 5n)
  await fails(expect(transfer(5n)).to.emit(till, 'Paid').and.changeEtherBalance(a.ethers, seller, 5n), /Expected event "Paid"/)
  const first = expect(sent).to.changeEtherBalance(b.ethers, seller, 5n)
  assert.throws(() => first.and.emit(till, 'Paid'), /cannot be chained after "changeEtherBalance"/)
  await first
})

test('mistakes fail, also when negated', async () => {
  const sent = await transfer(5n)
  const noToken = await a.ethers.getContractAt(tokenAbi, seller)
  await fails(expect(sent).not.to.changeTokenBalance(b.ethers, tokenOn901, seller, 1n), /token is connected to chain 901, and ethers to 902/)
  await fails(expect(sent).not.to.changeTokenBalance(a.ethers, dev.testTokenV2, seller, 1n), /expected the token as a connected contract/)
  await fails(expect(sent).not.to.changeTokenBalance(a.ethers, noToken, seller, 1n), /is no token/)
  await fails(expect(sent).not.to.changeEtherBalances(a.ethers, [buyer, seller], [1n]), /a change for each of the 2 accounts/)
  await fails(expect(sent).not.to.changeEtherBalance(a.ethers, 'seller', 1n), /seller is no account/)
  await fails(expect(sent.hash).not.to.changeEtherBalance(a.ethers, seller, 1n), /expected a transaction of ethers/)
  await fails(expect(tokenOn901.transfer(seller, 10n ** 30n)).not.to.changeEtherBalance(a.ethers, seller, 1n), /revert/)
})

test("Hardhat 2's arguments, which have no ethers", async () => {
  type Hardhat2 = Record<'changeEtherBalance' | 'changeTokenBalance', (...args: unknown[]) => Promise<void>>
  await (expect(transfer(5n)).to as unknown as Hardhat2).changeEtherBalance(buyer, -5n)
  await (expect(bridge.transferERC20(tokenOn901, seller, 7n, 902)).to as unknown as Hardhat2).changeTokenBalance(tokenOn902, seller, 7n)
})

/** Mines a remote payment from 901 to 902 together with what another user sends. */
async function payBeside(t: TestContext, other: () => Promise<unknown>) {
  await control.setAutomine(false)
  t.after(() => control.setAutomine(true))
  const sent = await till.pay(902, seller, { value: 5n })
  await other()
  await control.mine({ blocks: 1 })
  return sent
}

const strangerOn = async (on: Connection) => (await on.ethers.getSigners())[1]
const mixedOn = (chain: number) => new RegExp(`^Cannot tell what transaction 0x\\w+ has changed: block \\d+ of chain ${chain} also has 0x`)

test("another's transaction in the home block is refused", async (t) => {
  const sent = await payBeside(t, async () => (await strangerOn(a)).sendTransaction({ to: seller, value: 1n }))
  await fails(expect(sent).to.changeEtherBalance(a.ethers, seller, 1n), mixedOn(901))
  await fails(expect(sent).not.to.changeEtherBalance(a.ethers, seller, 0n), mixedOn(901))
})

test("another's transaction on the other chain is refused there only", async (t) => {
  const sent = await payBeside(t, async () => (await strangerOn(b)).sendTransaction({ to: seller, value: 1n }))
  await expect(sent).to.changeEtherBalance(a.ethers, buyer, -5n)
  await fails(expect(sent).to.changeEtherBalance(b.ethers, seller, 6n), mixedOn(902))
})

test("another's carrier is refused", async (t) => {
  const tillOn903 = await c.ethers.deployContract('Till', await strangerOn(c))
  const sent = await payBeside(t, () => tillOn903.pay(902, seller, { value: 1n }))
  await fails(expect(sent).to.changeEtherBalance(b.ethers, seller, 6n), mixedOn(902))
})

test("the relay of another's message is refused", async (t) => {
  const sent = await payBeside(t, async () => (await etherBridge(c)).sendETH(seller, 902, { value: 1n }))
  await fails(expect(sent).to.changeEtherBalance(b.ethers, seller, 6n), mixedOn(902))
})
