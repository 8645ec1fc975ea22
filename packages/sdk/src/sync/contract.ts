// viem's readContract, simulateContract and writeContract, for contracts that call other rollups.
import {
  type Abi,
  type AbiStateMutability,
  type Client,
  type ContractFunctionArgs,
  type ContractFunctionName,
  type ContractFunctionParameters,
  type ContractFunctionReturnType,
  decodeFunctionResult,
  type Hex,
  zeroAddress,
} from 'viem'
import { BundleFormError } from '../errors.js'
import { checkCallOptions } from '../input.js'
import type { SimulateOptions } from '../types.js'
import {
  encode,
  type IntentOptions,
  intentOptions,
  type LooseCall,
  maxFeeOf,
  routerHints,
  type SyncEstimate,
  simulateSyncCalls,
  type WriteSyncReturnType,
  writeSyncCalls,
} from './calls.js'
import { SyncCallError } from './errors.js'
import type { ResultBound } from './guards.js'
import { type AnySigner, addressOf, chainOf, type IntentAccount, type IntentSigner } from './intent.js'
import { versionOf } from './router.js'
import { call } from './send.js'

export type Reads = 'pure' | 'view'
export type Writes = 'nonpayable' | 'payable'

export type ReadSyncContractParameters<
  abi extends Abi | readonly unknown[] = Abi,
  name extends ContractFunctionName<abi, Reads> = ContractFunctionName<abi, Reads>,
  args extends ContractFunctionArgs<abi, Reads, name> = ContractFunctionArgs<abi, Reads, name>,
> = ContractFunctionParameters<abi, Reads, name, args> & {
  /** The contract's chain. */
  chainId: number
  /** The caller, as in `writeSyncContract`. */
  account?: IntentAccount | undefined
} & Pick<IntentOptions, 'version' | 'errors' | 'homeChainId'>

export type WriteSyncContractParameters<
  abi extends Abi | readonly unknown[] = Abi,
  name extends ContractFunctionName<abi, Writes> = ContractFunctionName<abi, Writes>,
  args extends ContractFunctionArgs<abi, Writes, name> = ContractFunctionArgs<abi, Writes, name>,
  account = IntentSigner,
> = ContractFunctionParameters<abi, Writes, name, args> & {
  /** The contract's chain. */
  chainId: number
  /** Wei for a payable function, from the user's balance, or at the first router its deposit. */
  value?: bigint | undefined
  dataSuffix?: Hex | undefined
  /** The intent fails unless the result is within these. The first router has none. */
  bounds?: readonly ResultBound[] | undefined
} & IntentOptions<account>

export type SimulateSyncContractReturnType<
  abi extends Abi | readonly unknown[] = Abi,
  name extends ContractFunctionName<abi, Writes> = ContractFunctionName<abi, Writes>,
  args extends ContractFunctionArgs<abi, Writes, name> = ContractFunctionArgs<abi, Writes, name>,
  account = IntentSigner,
> = SyncEstimate & {
  result: ContractFunctionReturnType<abi, Writes, name, args>
  /** For `writeSyncContract`, which then signs these chains, this gas, and this fee if it is within `maxFee`. */
  request: WriteSyncContractParameters<abi, name, args, account>
}

type Loose = ContractFunctionParameters<Abi, AbiStateMutability> &
  Pick<LooseCall, 'chainId' | 'value' | 'dataSuffix' | 'bounds'> & { chain?: { id: number } | null } & IntentOptions &
  SimulateOptions

/** Calls a view that reads other rollups, all at the newest agreed slot. Error: `SyncCallError`. */
export async function readSyncContract<
  const abi extends Abi | readonly unknown[],
  name extends ContractFunctionName<abi, Reads>,
  const args extends ContractFunctionArgs<abi, Reads, name>,
>(client: Client, parameters: ReadSyncContractParameters<abi, name, args>): Promise<ContractFunctionReturnType<abi, Reads, name, args>> {
  const loose = parameters as unknown as Loose
  const { chainId, abi, functionName, args, account, errors = [] } = loose
  const version = versionOf(loose)
  const list = asList(loose)
  const home = account && (loose.homeChainId ?? (version === 2 ? await chainOf(account) : undefined))
  // Only a simulation has these.
  if ((home ?? chainId) !== chainId || loose.value || loose.gas || loose.bounds || loose.trace)
    return (await simulateSyncCalls(client, { ...list, account: account ?? zeroAddress })).results[0] as never
  const outcome = await call(client, { ...encode(list.calls[0] as LooseCall), version, from: account && addressOf(account) })
  if (typeof outcome !== 'string') throw new SyncCallError(outcome, { abi: [...abi, ...errors], functionName, hints: routerHints(loose, outcome) })
  return decodeFunctionResult({ abi, functionName, args, data: outcome }) as never
}

/** Runs a function as an intent would, and returns its result, its chains, its gas and its fee. Error: `SyncCallError`. */
export async function simulateSyncContract<
  const abi extends Abi | readonly unknown[],
  name extends ContractFunctionName<abi, Writes>,
  const args extends ContractFunctionArgs<abi, Writes, name>,
  account extends IntentAccount,
>(
  client: Client,
  parameters: WriteSyncContractParameters<abi, name, args, account> & SimulateOptions,
): Promise<SimulateSyncContractReturnType<abi, name, args, account>> {
  const loose = parameters as unknown as Loose
  const { results, ...estimate } = await simulateSyncCalls(client, asList(loose))
  const { trace: _, ...given } = loose
  // In the request it would pass for the caller's own choice.
  const affordable = estimate.fee <= maxFeeOf(given) ? estimate.fee : undefined
  const request = { ...given, chains: estimate.chains, gas: given.gas ?? estimate.gas, fee: given.fee ?? affordable }
  return { ...estimate, result: results[0], request } as never
}

/**
 * Calls a function that reaches other rollups: simulates it, then signs and sends an intent. Pass the result to `waitForBundle`.
 *
 * Errors: `SyncCallError`, `FeeTooHighError`, and those of `sendBundle`.
 */
export async function writeSyncContract<
  const abi extends Abi | readonly unknown[],
  name extends ContractFunctionName<abi, Writes>,
  const args extends ContractFunctionArgs<abi, Writes, name>,
>(client: Client, parameters: WriteSyncContractParameters<abi, name, args, AnySigner>): Promise<WriteSyncReturnType> {
  return writeSyncCalls(client, asList(parameters as unknown as Loose))
}

function asList(parameters: Loose) {
  const { chainId, chain, address, abi, functionName, args, value, dataSuffix, bounds, ...options } = parameters
  checkCallOptions('The call', options, [...intentOptions, 'chainId', 'address', 'abi', 'functionName', 'args', 'value', 'dataSuffix', 'bounds'])
  if (chain?.id && chain.id !== Number(chainId)) throw new BundleFormError('The call has chain and chainId, which differ: expected chainId, and perhaps homeChainId.')
  const only: LooseCall = { chainId, to: address, abi, functionName, args, value, dataSuffix, bounds }
  return { ...options, calls: [only] as readonly unknown[] }
}
