// How much a transaction uses of the limits on remote calls. These take the client of a rollup's gateway, not the operator's.
import {
  type Abi,
  type Account,
  type Address,
  BaseError,
  type Client,
  type ContractFunctionArgs,
  type ContractFunctionName,
  type ContractFunctionParameters,
  encodeFunctionData,
  type Hash,
} from 'viem'
import { checkCallOptions } from '../input.js'
import { fromRpcBudget, quantity, type RpcBudget } from '../rpc.js'
import type { Budget } from '../types.js'
import { NoBudgetError } from './errors.js'

type Mutability = 'pure' | 'view' | 'nonpayable' | 'payable'

export type SimulateBudgetParameters<
  abi extends Abi | readonly unknown[] = Abi,
  name extends ContractFunctionName<abi, Mutability> = ContractFunctionName<abi, Mutability>,
  args extends ContractFunctionArgs<abi, Mutability, name> = ContractFunctionArgs<abi, Mutability, name>,
> = ContractFunctionParameters<abi, Mutability, name, args> & {
  /** The sender. @default The client's account, if it has one. */
  account?: Account | Address | undefined
  value?: bigint | undefined
  /** The transaction's gas limit, from which the limit of the search follows. @default The most that a read gets. */
  gas?: bigint | undefined
}

type Trace = { budget?: RpcBudget; abort?: { reason: string }; error?: string; revertReason?: string }

// Not onlyTopCall: the gateway looks among the inner calls for remote ones.
const tracer = { tracer: 'callTracer' }

/**
 * Returns what a transaction in a block has used. After an abort, only the network for tests knows that. Error: `NoBudgetError`.
 *
 * @example
 * const { calls } = await getBudget(publicClient, { hash })
 * expect(calls.used).toBeLessThanOrEqual(12)
 */
export async function getBudget(client: Client, parameters: { hash: Hash }): Promise<Budget> {
  checkCallOptions('getBudget', parameters, ['hash'])
  const trace: Trace = await client.request({ method: 'debug_traceTransaction', params: [parameters.hash, tracer] } as never)
  if (trace.budget) return fromRpcBudget(trace.budget)
  const what = `Transaction ${parameters.hash}`
  if (trace.abort) throw new NoBudgetError(what, `it has aborted (${trace.abort.reason}), and operators keep no figures of that: use simulateBudget`)
  throw new NoBudgetError(what, notRemote(trace))
}

/**
 * Returns what a call of a contract would use as a transaction. That it reverts or aborts is no error: see `exceeded`. It counts on
 * past the limit on calls, so it shows how many are too many. Error: `NoBudgetError`.
 */
export async function simulateBudget<
  const abi extends Abi | readonly unknown[],
  name extends ContractFunctionName<abi, Mutability>,
  const args extends ContractFunctionArgs<abi, Mutability, name>,
>(client: Client, parameters: SimulateBudgetParameters<abi, name, args>): Promise<Budget> {
  const loose = parameters as unknown as SimulateBudgetParameters
  checkCallOptions('simulateBudget', loose, ['address', 'abi', 'functionName', 'args', 'account', 'value', 'gas'])
  const { address, account = client.account, value, gas } = loose
  const call = {
    from: typeof account === 'string' ? account : account?.address,
    to: address,
    data: encodeFunctionData(loose),
    ...(value !== undefined && { value: quantity(value, 'value') }),
    ...(gas !== undefined && { gas: quantity(gas, 'gas') }),
  }
  const traceAt = (block: string): Promise<Trace> => client.request({ method: 'debug_traceCall', params: [call, block, tracer] } as never)
  const trace = await traceAt('pending').catch((error: unknown) => {
    // op-geth traces no local call there. At latest it says why the call has stayed local.
    if (error instanceof BaseError && error.details?.includes('on top of pending')) return traceAt('latest')
    throw error
  })
  if (trace.budget) return fromRpcBudget(trace.budget)
  throw new NoBudgetError(`The call of ${loose.functionName}`, notRemote(trace))
}

function notRemote({ error, revertReason = error }: Trace): string {
  const why = revertReason ? `it fails before any remote call (${revertReason})` : 'it makes no remote call'
  return `${why}, or the client's URL is not that of a gateway that reports budgets`
}
