import { BaseError } from 'viem'
import { type DecodedError, decodeFailure, type ErrorsAbi } from '../revert.js'
import type { Budget, BundleFailure, CallFrame } from '../types.js'

export type SyncCallErrorOptions = {
  abi?: ErrorsAbi | undefined
  /** Further lines of the message. */
  hints?: readonly string[] | undefined
  functionName?: string | undefined
  trace?: CallFrame[] | undefined
  budget?: Budget | undefined
}

/**
 * A synchronous call reverts or aborts. If there is revert data, `cause` is viem's `ContractFunctionRevertedError`.
 * To decode why a sent intent has failed, construct one from the `failure` of its status.
 */
export class SyncCallError extends BaseError {
  override name = 'SyncCallError'
  readonly failure: BundleFailure
  /** The decoded error, a contract's or the router's. */
  readonly data: DecodedError
  /** The callee's error, if `data` is the router's `RemoteRevert` around it. */
  readonly remote: DecodedError
  /** The calls up to the failure, with the option `trace`. */
  readonly trace: CallFrame[] | undefined
  /** What a simulated intent had used of the limits on remote calls. */
  readonly budget: Budget | undefined

  constructor(failure: BundleFailure, { abi, functionName = 'intent', trace, budget, hints = [] }: SyncCallErrorOptions = {}) {
    const { reason, cause, remote, metaMessages = [] } = decodeFailure(failure, abi, functionName)
    const where = failure.chainId === undefined ? '' : ` on chain ${failure.chainId}`
    super(`The synchronous call fails${where}: ${reason}`, { cause, metaMessages: [...metaMessages, ...hints] })
    this.failure = failure
    this.data = cause?.data
    this.remote = remote
    this.trace = trace
    this.budget = budget
  }
}

/** The gateway reports no budget of a transaction or a call, mostly because it stays on its chain. */
export class NoBudgetError extends BaseError {
  override name = 'NoBudgetError'
  constructor(what: string, why: string) {
    super(`${what} has no budget: ${why}.`)
  }
}

/** An intent would cost more than `maxFee`, and was not signed. */
export class FeeTooHighError extends BaseError {
  override name = 'FeeTooHighError'
  constructor(
    readonly fee: bigint,
    readonly maxFee: bigint,
  ) {
    super(`The intent's fee is ${fee} wei: expected at most maxFee, ${maxFee} wei. Raise maxFee to pay that (changelog of v0.2.0, step 3 for apps).`)
  }
}
