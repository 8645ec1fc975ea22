// The two rollups of a devnet, and who has paid what on them.
import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { publicActionsSharedSequencer } from '@op-shared-sequencer/sdk'
import * as viem from 'viem'
import { english, generateMnemonic, generatePrivateKey, mnemonicToAccount, privateKeyToAccount, privateKeyToAddress } from 'viem/accounts'
import type { Endpoints } from '../devnet.js'
import { pace, until } from '../server.js'

export const [A, B] = [901, 902]
export const ether = viem.parseEther('1')
export const weth = '0x4200000000000000000000000000000000000006'
export const devMnemonic = 'test test test test test test test test test test test junk'
/** They are far above the base fee and the minimum tip. */
export const fees = { maxFeePerGas: viem.parseGwei('3'), maxPriorityFeePerGas: viem.parseGwei('0.01') }

export const newAddress = () => privateKeyToAddress(generatePrivateKey())

export type User = { account: viem.PrivateKeyAccount; key: viem.Hex; mnemonic: string }

/** A value for chain A, and one for chain B. */
type Both<T> = [T, T]

/** What an account does: how many transactions it sends, and how much ether it gains, apart from their fees. */
export type Statement = { sends: Both<number>; gains: Both<bigint> }

type Receipt = Record<'from' | 'status' | 'gasUsed' | 'effectiveGasPrice' | 'l1Fee', viem.Hex>

/** No example's gas costs that much on a devnet. */
const mostFees = ether / 50n

export function connect(url: string, account?: viem.Account) {
  return viem.createWalletClient({ account, transport: viem.http(url), pollingInterval: 500 }).extend(viem.publicActions)
}

export class Chains {
  readonly sequencer
  readonly rollups
  readonly #funder = mnemonicToAccount(devMnemonic)
  #funded = 0
  readonly #receipts = new Map<string, Promise<Receipt[]>>()

  constructor(readonly endpoints: Endpoints) {
    this.sequencer = viem.createClient({ transport: viem.http(endpoints.sharedSequencer) }).extend(publicActionsSharedSequencer())
    this.rollups = [this.on(A), this.on(B)] as const
  }

  rpc = (chainId: number) => this.endpoints.chains[chainId]!.rpc
  gateway = (chainId: number) => `${this.endpoints.sharedSequencer}/eth/${chainId}`
  on = (chainId: number, account?: viem.Account) => connect(this.rpc(chainId), account)

  async setMinimumTip(wei: bigint): Promise<void> {
    // For op-geth 1 wei is none.
    for (const rollup of this.rollups) await rollup.request({ method: 'miner_setGasPrice', params: [viem.toHex(wei || 1n)] } as never)
    await until(async () => (await this.sequencer.suggestTips()).filter((tips) => tips.minimum === wei).length === 2)
  }

  async mined(chainId: number, sent: viem.Hash | Promise<viem.Hash>): Promise<viem.TransactionReceipt> {
    const receipt = await this.on(chainId).waitForTransactionReceipt({ hash: await sent, checkReplacement: false })
    assert.equal(receipt.status, 'success')
    return receipt
  }

  async awaitBlocks(count: bigint): Promise<void> {
    const last = (await this.#head(A)) + count
    while ((await this.#head(A)) < last) await pause(500 * pace)
  }

  /** Makes an account with 10 ether on both chains. */
  async newUser(): Promise<User> {
    await Promise.all([this.#indexed(A), this.#indexed(B)])
    const mnemonic = generateMnemonic(english)
    const key = viem.toHex(mnemonicToAccount(mnemonic).getHdKey().privateKey!)
    const account = privateKeyToAccount(key)
    const transfer = { ...fees, nonce: this.#funded++, to: account.address, value: 10n * ether, gas: 21_000n }
    const fund = async (chainId: number) => {
      const serializedTransaction = await this.#funder.signTransaction({ ...transfer, chainId })
      await this.mined(chainId, this.on(chainId).sendRawTransaction({ serializedTransaction }))
    }
    await Promise.all([fund(A), fund(B)])
    return { account, key, mnemonic }
  }

  /** A new client refuses to look for receipts until it has indexed a block. */
  async #indexed(chainId: number): Promise<void> {
    const ask = () => this.on(chainId).request({ method: 'eth_getTransactionReceipt', params: [viem.zeroHash] } as never)
    await until(() => ask().then(() => true, () => false))
  }

  /** Runs a program, and requires these statements of it, to the wei. The program need not wait for its transactions. */
  async expect(want: Record<viem.Address, Statement>, program: () => Promise<unknown>): Promise<void> {
    const accounts = Object.keys(want) as viem.Address[]
    const watched = await Promise.all(accounts.map((address) => Promise.all([this.#watch(A, address), this.#watch(B, address)])))
    await program()
    const lastBlock = (await this.#head(A)) + 30n // a bundle expires before that
    for (const [i, [onA, onB]] of watched.entries()) {
      const read = async (): Promise<Statement> => {
        const [a, b] = [await onA(), await onB()]
        return { sends: [a.sends, b.sends], gains: [a.gains, b.gains] }
      }
      const wanted = want[accounts[i]!]
      while (!isDeepStrictEqual(await read(), wanted) && (await this.#head(A)) < lastBlock) await pause(500 * pace)
      assert.deepEqual(await read(), wanted)
    }
  }

  #head = (chainId: number) => this.on(chainId).getBlockNumber()

  /** Returns a function that says what an account has done on a chain since. */
  async #watch(chainId: number, address: viem.Address) {
    const balanceAt = (blockNumber: bigint) => this.on(chainId).getBalance({ address, blockNumber })
    const first = await this.#head(chainId)
    const had = await balanceAt(first)
    return async () => {
      const last = await this.#head(chainId)
      const has = await balanceAt(last)
      let [sends, paid] = [0, 0n]
      for (let block = first + 1n; block <= last; block++) {
        for (const receipt of await this.#receiptsOf(chainId, block)) {
          if (!viem.isAddressEqual(receipt.from, address)) continue
          assert.equal(receipt.status, '0x1')
          sends++
          paid += BigInt(receipt.gasUsed) * BigInt(receipt.effectiveGasPrice) + BigInt(receipt.l1Fee)
        }
      }
      assert.ok(paid < mostFees, `${address} has paid ${paid} wei of fees on chain ${chainId}`)
      return { sends, gains: has - had + paid }
    }
  }

  #receiptsOf(chainId: number, block: bigint): Promise<Receipt[]> {
    const key = `${chainId} ${block}`
    if (!this.#receipts.has(key)) this.#receipts.set(key, this.on(chainId).request({ method: 'eth_getBlockReceipts', params: [viem.toHex(block)] } as never))
    return this.#receipts.get(key)!
  }
}
