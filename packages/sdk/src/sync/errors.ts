import { type Abi, BaseError, ContractFunctionRevertedError } from 'viem'
import type { BundleFailure, CallFrame } from '../types.js'
import { syncRouterAbi } from './router.js'

export type SyncCallErrorOptions = {
  /** Has the errors of the contracts that were called, on any chain. The router's are always known. */
  abi?: Abi | readonly unknown[] | undefined
  functionName?: string | undefined
  trace?: CallFrame[] | undefined
}

/**
 * A synchronous call reverts or aborts. If there is revert data, `cause` is viem's `ContractFunctionRevertedError`.
 * To decode why a sent intent has failed, construct one from the `failure` of its status.
 */
export class SyncCallError extends BaseError {
  override name = 'SyncCallError'
  readonly failure: BundleFailure
  /** The decoded error, a contract's or the router's. */
  readonly data: ContractFunctionRevertedError['data']
  /** The calls up to the failure, with the option `trace`. */
  readonly trace: CallFrame[] | undefined

  constructor(failure: BundleFailure, { abi = [], functionName = 'intent', trace }: SyncCallErrorOptions = {}) {
    const cause = reverted(failure, [...(abi as Abi), ...syncRouterAbi], functionName)
    const where = failure.chainId === undefined ? '' : ` on chain ${failure.chainId}`
    // Operators do not know the names of custom errors.
    const name = cause?.data?.errorName
    const reason = name && cause.metaMessages ? failure.reason.replace(/reverted: .*$/, `reverted: ${name}`) : failure.reason
    super(`The synchronous call fails${where}: ${reason}`, { cause, metaMessages: cause?.metaMessages })
    this.failure = failure
    this.data = cause?.data
    this.trace = trace
  }
}

function reverted({ returnData: data }: BundleFailure, abi: Abi, functionName: string): ContractFunctionRevertedError | undefined {
  return data && data !== '0x' ? new ContractFunctionRevertedError({ abi, data, functionName }) : undefined
}

/** An intent would cost more than `maxFee`, and was not signed. */
export class FeeTooHighError extends BaseError {
  override name = 'FeeTooHighError'
  constructor(
    readonly fee: bigint,
    readonly maxFee: bigint,
  ) {
    super(`The intent's fee is ${fee} wei: expected at most maxFee, ${maxFee} wei.`)
  }
}
