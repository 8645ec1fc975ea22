// The most that an operator's word can cost. A chain's RPC is usually an operator's gateway, so its suggestions count as that too.
import { type Account, BaseError, type Chain } from 'viem'
import { BundleFormError } from './errors.js'
import { wholeNumber } from './input.js'

/** In wei, 0.005 ether: the default of `maxFee` and `maxTips`. */
export const defaultMaxFee = 5_000_000_000_000_000n

export type MaxTipsOption = {
  /**
   * The most wei that the priority fees which you leave to the SDK may total, at the full gas limits. More throws
   * `TipsTooHighError` before it is signed. The chain sets the base fee, so that does not count.
   * @default 0.005 ether, and twice a bundle's `rebate`.
   */
  maxTips?: bigint | undefined
}

/** The priority fees that an operator suggests could total more than `maxTips`, and were not signed. */
export class TipsTooHighError extends BaseError {
  override name = 'TipsTooHighError'
  constructor(
    readonly tips: bigint,
    readonly maxTips: bigint,
  ) {
    super(`The priority fees could total ${tips} wei: expected at most maxTips, ${maxTips} wei. Ask another operator, or raise maxTips (changelog of v0.2.0, step 3 for apps).`)
  }
}

/** A limit that is no number would pass every comparison. Error: `BundleFormError`. */
export function weiOf(name: string, given: unknown): bigint {
  const wei = wholeNumber(given)
  if (wei === undefined) throw new BundleFormError(`${name} is ${given}: expected wei, as a bigint.`)
  return wei
}

export const maxTipsOf = ({ maxTips }: MaxTipsOption, rebate = 0n): bigint => weiOf('maxTips', maxTips ?? defaultMaxFee + 2n * rebate)

export function checkTips(tips: bigint, maxTips: bigint): void {
  if (tips > maxTips) throw new TipsTooHighError(tips, maxTips)
}

/** A wallet's chain and account, for a transaction. A local account then refuses tips above `maxTips`. Other wallets ask their users. */
export function senderOf({ chain = null, account }: { chain: Chain | null | undefined; account: Account }, option: MaxTipsOption) {
  const maxTips = maxTipsOf(option)
  if (account.type !== 'local') return { chain, account }
  const signTransaction: typeof account.signTransaction = async (transaction, options) => {
    checkTips((transaction.gas ?? 0n) * (transaction.maxPriorityFeePerGas ?? transaction.gasPrice ?? 0n), maxTips)
    return account.signTransaction(transaction, options)
  }
  return { chain, account: { ...account, signTransaction } as Account }
}
