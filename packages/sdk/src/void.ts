import { type Address, BaseError, type Client, type Hash, type Hex, isAddressEqual, keccak256, type LocalAccount, parseTransaction } from 'viem'
import { estimateFeesPerGas, getTransactionCount, sendRawTransaction, waitForTransactionReceipt } from 'viem/actions'
import { chainIdOf } from './bundle.js'
import { checkTips, type MaxTipsOption, maxTipsOf } from './caps.js'
import { checkOptions } from './input.js'
import { accountKey, type Use, usesOf } from './nonces.js'
import { clientsById } from './prepare.js'
import type { Bundle } from './types.js'

export type VoidBundleParameters = {
  /** The bundle as it was signed. */
  bundle: Pick<Bundle, 'items'>
  /** Clients of the rollups. */
  chains: readonly Client[]
  /** Who signs: transactions of other accounts stay as they are. */
  accounts: readonly Pick<LocalAccount, 'address' | 'signTransaction'>[]
} & MaxTipsOption

export type VoidBundleReturnType = {
  chainId: number
  /** The transaction that can never run, or has an authorization that never can, once the other one is in a block. */
  voided: Hash
  /** The empty transaction with its nonce. */
  hash: Hash
}[]

/** A signed transaction, or an EIP-7702 authorization in it, that was not voided. */
export type Unvoided = {
  chainId: number
  transactionHash: Hash
  /** Who has signed it, and for which nonce. */
  address: Address
  nonce: number
  reason: string
}

/** Something that one of the given accounts has signed can still run. All the rest was voided. */
export class VoidBundleError extends BaseError {
  override name = 'VoidBundleError'
  constructor(
    readonly voided: VoidBundleReturnType,
    readonly remaining: Unvoided[],
    cause: Error,
  ) {
    const metaMessages = remaining.map((r) => `Nonce ${r.nonce} of ${r.address} on chain ${r.chainId}: ${r.reason}`)
    super('A part of the bundle can still run: remove the cause, and void it again.', { cause, metaMessages })
  }
}

/** A delegated account runs code when it is called. What is not used is not paid. */
const gas = 100_000n

/** A transaction in a pool is only replaced by one that pays a tenth more. */
const more = (wei: bigint | undefined) => ((wei ?? 0n) * 5n) / 4n + 1n

/**
 * Makes sure that nobody runs the transactions of a bundle that was not executed: operators have seen them, and whoever
 * knows a signed transaction can send it. Each account sends an empty transaction to itself, with the same nonce.
 *
 * Wait for the receipts: until then the transactions can still run. What is in a block already is left out. The result's
 * `remaining` lists what other accounts have signed, and authorizations that are valid on other chains too.
 *
 * Error: `VoidBundleError`, after it has voided all that it can.
 *
 * @example
 * const status = await client.waitForBundle({ bundleHash })
 * if (status.state === 'failed') await voidBundle({ bundle, chains: [rollupA, rollupB], accounts: [account] })
 */
export async function voidBundle({ bundle, chains, accounts, ...rest }: VoidBundleParameters): Promise<VoidBundleReturnType & { remaining: Unvoided[] }> {
  checkOptions('voidBundle', rest, ['bundle', 'chains', 'accounts', 'maxTips'])
  const tips = { total: 0n, most: maxTipsOf(rest) }
  const clientOf = await clientsById(chains)
  const voided: VoidBundleReturnType = []
  const remaining: Unvoided[] = []
  const newest = new Map<string, Sent>()
  let cause: Error | undefined
  for (const { chainId: chain, transaction } of bundle.items) {
    if (transaction === undefined) continue
    const transactionHash = keccak256(transaction)
    for (const use of await usesOf({ chainId: chainIdOf(chain), transaction })) {
      const { chainId, address, nonce } = use
      const remains = (reason: string) => remaining.push({ chainId, transactionHash, address, nonce, reason })
      const account = accounts.find((a) => isAddressEqual(a.address, address))
      if (use.authorization?.chainId === 0) remains('the authorization is valid on all other chains too')
      try {
        const client = clientOf(chainId)
        if (nonce < (await getTransactionCount(client, { address, blockTag: 'latest' }))) continue
        if (!account) throw new Error('its signer is not among the accounts')
        const hash = await useUp(client, account, use, transaction, tips, newest.get(accountKey(chainId, address)))
        newest.set(accountKey(chainId, address), { nonce, hash })
        voided.push({ chainId, voided: transactionHash, hash })
      } catch (error) {
        remains((error as BaseError).details ?? (error as BaseError).shortMessage ?? (error as Error).message)
        if (account) cause ??= error as Error
      }
    }
  }
  if (cause) throw new VoidBundleError(voided, remaining, cause)
  // Not enumerable, so that the result still compares equal to a plain list.
  return Object.defineProperty(Object.assign(voided, { remaining }), 'remaining', { enumerable: false })
}

type Sent = { nonce: number; hash: Hash }

/** Sends an empty transaction with a nonce. `tips` adds up those that chains have suggested. `before` is the account's previous one. */
async function useUp(
  client: Client,
  account: VoidBundleParameters['accounts'][number],
  { chainId, address, nonce, authorization }: Use,
  transaction: Hex,
  tips: { total: bigint; most: bigint },
  before: Sent | undefined,
): Promise<Hash> {
  if (before?.nonce !== nonce - 1) {
    const next = await getTransactionCount(client, { address, blockTag: 'pending' })
    if (next < nonce) throw new Error(`nonce ${next} has to be used first`)
  }
  // The fees around an authorization may be a stranger's choice, and there is nothing to outbid.
  const signed = authorization ? undefined : parseTransaction(transaction)
  const fees = await estimateFeesPerGas(client)
  const total = tips.total + gas * fees.maxPriorityFeePerGas
  checkTips(total, tips.most)
  tips.total = total
  const max = (a: bigint, b: bigint) => (a > b ? a : b)
  const serializedTransaction = await account.signTransaction({
    type: 'eip1559',
    chainId,
    nonce,
    gas,
    to: address,
    maxFeePerGas: max(fees.maxFeePerGas, more(signed?.maxFeePerGas ?? signed?.gasPrice)),
    maxPriorityFeePerGas: max(fees.maxPriorityFeePerGas, more(signed?.maxPriorityFeePerGas ?? signed?.gasPrice)),
  })
  for (let retries = 5; ; retries--)
    try {
      return await sendRawTransaction(client, { serializedTransaction })
    } catch (error) {
      if (/already known/.test(String(error))) return keccak256(serializedTransaction)
      // A pool holds one transaction of a delegated account at a time, and hears of a block a moment after its receipts are out.
      if (!before || retries === 0 || !/delegated account/.test(String(error))) throw error
      await waitForTransactionReceipt(client, { hash: before.hash, pollingInterval: 250 })
      await new Promise((resolve) => setTimeout(resolve, 250))
    }
}
