// Ways in which a program could lose money without an error.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { type AuctionBid, type SentBundle, syncRouterV2Address } from '@op-shared-sequencer/sdk'
import * as viem from 'viem'
import { generatePrivateKey } from 'viem/accounts'
import { pace } from '../server.js'
import { A, B, type Chains, connect, ether, fees, newAddress, weth } from './chains.js'

const multicall = '0xcA11bde05977b3631167028862bE2a173976CA11'
const vault = '0x4200000000000000000000000000000000000011'
const deployer = '0x4e59b44847b379578588920cA78FbF26c0B4956C'
const abi = viem.parseAbi([
  'function tryCall(uint256, address, uint32, bytes) payable returns (bool, bytes)',
  'function aggregate3Value((address, bool, uint256, bytes)[]) payable returns ((bool success, bytes data)[])',
  'function approve(address, uint256)',
])

/** A multicall that allows failures pays on B with its last call. If it ran alone, Multicall3 would keep the ether. */
export async function multicallAtTheLimit(chains: Chains): Promise<void> {
  const { account } = await chains.newUser()
  const [gateway, payee] = [connect(chains.gateway(A)), newAddress()]
  const onB = (to: viem.Address, wei: bigint, data: viem.Hex) =>
    [syncRouterV2Address, true, wei, viem.encodeFunctionData({ abi, functionName: 'tryCall', args: [BigInt(B), to, 0, data] })] as const
  const approval = onB(weth, 0n, viem.encodeFunctionData({ abi, functionName: 'approve', args: [payee, 1n] }))
  const simulate = (count: number) => {
    const calls = [...Array<typeof approval>(count - 1).fill(approval), onB(payee, ether, '0x')]
    return gateway.simulateContract({ account, address: multicall, abi, functionName: 'aggregate3Value', args: [calls], value: ether })
  }
  await assert.rejects(simulate(17), /more than 16 calls between chains/)
  await chains.awaitBlocks(5n) // simulations have an allowance for each second
  await chains.expect({ [account.address]: { sends: [1, 0], gains: [-ether, 0n] }, [payee]: { sends: [0, 0], gains: [0n, ether] } }, async () => {
    const { request } = await simulate(2)
    await gateway.writeContract({ ...request, chain: null })
  })
}

/** A program gives a quote three slots, and is held up. */
export async function staleBundle(chains: Chains): Promise<void> {
  const { account } = await chains.newUser()
  const items = [A, B].map((chainId) => ({ chainId, account, to: newAddress(), value: ether, gas: 21_000n }))
  await chains.expect({ [account.address]: { sends: [0, 0], gains: [0n, 0n] } }, async () => {
    const { bundle } = await chains.sequencer.signBundle({ chains: chains.rollups, items, maxSlots: 3 })
    while ((await chains.on(A).getBlock()).timestamp <= bundle.expirySlot!) await chains.awaitBlocks(1n)
    await assert.rejects(chains.sequencer.sendBundle(bundle), { name: 'BundleExpiryError' })
    await chains.awaitBlocks(3n)
  })
}

/** Two searchers want one trade on B. One tips dust. The other also has a transaction on A, and bids 0.1 ether on some chains. */
async function contest(chains: Chains, paysOn: number[]) {
  const { sequencer } = chains
  const [{ account: rich }, { account: poor }] = await Promise.all([chains.newUser(), chains.newUser()])
  const trade = { chainId: B, to: deployer, data: viem.concat([generatePrivateKey(), '0x00']), gas: 100_000n } as const
  const bids = paysOn.map((chainId) => ({ chainId, account: rich, to: vault, value: ether / 10n, gas: 60_000n }) as const)
  const firstSlot = (await sequencer.getSharedSequencerStatus()).slot + BigInt(10 * pace)
  const terms = { chains: chains.rollups, firstSlot, expirySlot: firstSlot + 60n }
  const high = await sequencer.signBundle({ ...terms, items: [{ chainId: A, account: rich, to: rich.address, gas: 21_000n }, { ...trade, account: rich }, ...bids] })
  const low = await sequencer.signBundle({ ...terms, items: [{ ...trade, ...fees, account: poor }] })
  const simulation = await sequencer.simulateBundle(high.bundle)
  const sent: SentBundle = await sequencer.sendBundle(high.bundle)
  await sequencer.sendBundle(low.bundle)
  const { state } = await sequencer.waitForBundle(sent)
  return { simulation, bids: [simulation.auction, sent.auction], wins: state !== 'failed' }
}

/** Rounds tips away. */
const inTenths = ({ counts, sum, payments }: AuctionBid) => [counts, sum, ...payments.map(({ paid }) => paid)].map((wei) => (wei * 10n) / ether)

export async function unevenBid(t: TestContext, chains: Chains): Promise<void> {
  const warn = t.mock.method(console, 'warn', () => {})
  const even = await contest(chains, [A, B])
  for (const bid of even.bids) assert.deepEqual([inTenths(bid!), bid!.warning], [[1n, 2n, 1n, 1n], undefined])
  assert.deepEqual([even.wins, warn.mock.callCount()], [true, 0])

  const uneven = await contest(chains, [B])
  const warning = /bid of 0\.1\d* ETH counts for only 0\.0000\d* ETH in an auction, which is what chain 901 gets/
  for (const bid of uneven.bids) {
    assert.deepEqual(inTenths(bid!), [0n, 1n, 0n, 1n])
    assert.match(bid!.warning!, warning)
  }
  assert.match(uneven.simulation.warnings!.join(), warning, 'an earlier SDK shows only these')
  assert.deepEqual([uneven.wins, warn.mock.callCount()], [false, 1])
  assert.match(warn.mock.calls[0]!.arguments.join(), warning)
}

export async function bidWithoutAuction(chains: Chains): Promise<void> {
  assert.deepEqual((await contest(chains, [B])).bids, [undefined, undefined])
}
