// A list of synchronous calls: simulated, completed to an intent, signed and sent.
import {
  type Abi,
  type AbiStateMutability,
  type Address,
  type Calls,
  type Client,
  concat,
  decodeFunctionResult,
  encodeErrorResult,
  encodeFunctionData,
  type Hex,
  isAddressEqual,
  type MulticallResults,
  type Narrow,
} from 'viem'
import { syncRouterAbi } from '../abis.js'
import type { SendBundleReturnType } from '../actions.js'
import { defaultMaxFee, weiOf } from '../caps.js'
import { BundleFormError } from '../errors.js'
import { checkClock, trustsClock } from '../expiry.js'
import { checkCallOptions } from '../input.js'
import type { BundleFailure, Intent, IntentCall, SimulateOptions } from '../types.js'
import { readDeposit, takeNonce } from './account.js'
import { FeeTooHighError, SyncCallError } from './errors.js'
import { boundGuards, operationGuards, type ResultBound } from './guards.js'
import { type AnySigner, addressOf, chainOf, type IntentAccount, type IntentSigner, signIntent, sponsorIntent, sponsorsLimit } from './intent.js'
import { type RouterOption, versionOf } from './router.js'
import { type IntentSimulation, sendIntent, simulateIntent } from './send.js'

/** Options of an intent. What is left out comes from a simulation. */
export type IntentOptions<account = IntentSigner> = RouterOption & {
  /** The user. Its own account makes the calls on the home chain, and its proxy all others. With `version: 1` the proxy makes all. */
  account: account
  /** Pays the fee from its own deposit, and signs too, for which it needs `maxFee`. */
  sponsor?: account | undefined
  /**
   * The user's chain, which has the deposits and is part of the user's identity.
   * @default The one that the account is connected to. Without one, or with `version: 1`, that of the first call.
   */
  homeChainId?: number | undefined
  /** Chains to include even if the simulation does not reach them. */
  chains?: readonly number[] | undefined
  /** What the calls may use on each chain. */
  gas?: bigint | undefined
  /** In wei. All of it is paid if the intent is executed, and nothing if not. */
  fee?: bigint | undefined
  /** A higher fee throws `FeeTooHighError` before anything is signed. @default `fee`, or else 0.005 ether. A sponsor that signs has none. */
  maxFee?: bigint | undefined
  /** @default A random unused one. One program never draws a pending one again; two seldom do, and one intent then fails. */
  nonce?: bigint | undefined
  /** Seconds until the deadline, at most 600. @default 30, and 120 if a wallet client signs, whose user needs time. */
  validFor?: number | undefined
  /** An ABI with the errors of further contracts that the calls reach. */
  errors?: Abi | readonly unknown[] | undefined
}

export const intentOptions = ['version', 'account', 'sponsor', 'homeChainId', 'chains', 'gas', 'fee', 'maxFee', 'nonce', 'validFor', 'errors', 'trace']

export type SyncCallsParameters<calls extends readonly unknown[] = readonly unknown[], account = IntentSigner> = IntentOptions<account> & {
  /** As in viem's `sendCalls`, each with a `chainId`. Their `value` comes from the user's balance, or at the first router its deposit. */
  calls: Calls<Narrow<calls>, { chainId: number; bounds?: readonly ResultBound[] | undefined }>
}

/** What a simulation that succeeds has found. */
export type SyncEstimate = Omit<Extract<IntentSimulation, { success: true }>, 'success' | 'failure' | 'results'>

export type SimulateSyncCallsReturnType<calls extends readonly unknown[] = readonly unknown[]> = SyncEstimate & {
  /** Decoded for the calls that have an ABI. */
  results: MulticallResults<Narrow<calls>, false, { mutability: AbiStateMutability }>
}

export type WriteSyncReturnType = SendBundleReturnType & {
  /** As it was signed. */
  intent: Intent
  /** Those of its simulation. */
  warnings?: string[] | undefined
}

/** A call without its inferred types. */
export type LooseCall = { chainId: number; to: Address; value?: bigint; data?: Hex; dataSuffix?: Hex; bounds?: readonly ResultBound[] } & (
  | { abi: Abi; functionName: string; args?: readonly unknown[] }
  | { abi?: undefined; functionName?: undefined }
)
type Loose = IntentOptions<IntentAccount> & SimulateOptions & { calls: readonly LooseCall[] }

export function encode(call: LooseCall, i = 0): IntentCall {
  checkCallOptions(`Call ${i}`, call, ['chainId', 'to', 'value', 'data', 'dataSuffix', 'bounds', 'abi', 'functionName', 'args'])
  if (!call.abi && (call.functionName || (call as { args?: unknown }).args) && !call.data)
    throw new BundleFormError(`Call ${i} cannot be encoded: expected abi with functionName.`)
  const data = call.abi ? encodeFunctionData(call) : (call.data ?? '0x')
  if (call.data && call.data.toLowerCase() !== data.toLowerCase()) throw new BundleFormError(`Call ${i} has data and functionName, which differ: leave one out.`)
  return { chainId: call.chainId, to: call.to, value: call.value ?? 0n, data: concat([data, call.dataSuffix ?? '0x']) }
}

async function simulate(client: Client, parameters: Loose) {
  const { account, calls, chains = [], gas, errors = [], trace } = parameters
  checkCallOptions('The intent', parameters, [...intentOptions, 'calls'])
  const version = versionOf(parameters)
  if (!account) throw new BundleFormError('The intent has no account: expected its user.')
  if (!calls[0]) throw new BundleFormError('The intent has no calls: expected at least one.')
  const home = parameters.homeChainId ?? (version === 2 ? await chainOf(account) : undefined) ?? calls[0].chainId
  const own = calls.map(encode)
  const { guards, warnings } = operationGuards(own, version)
  guards.push(...calls.flatMap(({ bounds = [] }, i) => boundGuards(bounds, i, home, version)))
  const draft = { version, user: addressOf(account), calls: [...own, ...guards], chains: [...new Set([home, ...chains])] }
  const simulation = await simulateIntent(client, { ...draft, gas }, { trace })
  if (warnings.length > 0) simulation.warnings = [...warnings, ...(simulation.warnings ?? [])]
  if (simulation.success) return { draft, simulation }
  const lacksAccount = simulation.failure.reason.startsWith('NoAccount')
  throw new SyncCallError(simulation.failure, {
    abi: [...calls.flatMap((call) => call.abi ?? []), ...errors],
    functionName: calls.map((call) => call.functionName ?? 'call').join(', '),
    trace: simulation.trace,
    budget: simulation.budget,
    hints: [...(lacksAccount ? [`Call enableIntents on chain ${home}, ${otherHome}.`] : (simulation.warnings ?? [])), ...routerHints(parameters, simulation.failure)],
  })
}

/** For the failures by which an app of the first router notices that it has left out its version. */
export function routerHints({ version }: RouterOption, { reason }: BundleFailure): string[] {
  if (version !== undefined || !/NoAccount|NotInExecution|no router|protocol version/.test(reason)) return []
  return ['An app of the first router gives version: 1 (changelog of v0.2.0, step 1 for apps).']
}

const otherHome = 'or set homeChainId if the user is of another chain'

/** Runs calls on the newest agreed state, as one intent. It needs no signature and no deposit for the fee. Error: `SyncCallError`. */
export async function simulateSyncCalls<const calls extends readonly unknown[]>(
  client: Client,
  parameters: SyncCallsParameters<calls, IntentAccount> & SimulateOptions,
): Promise<SimulateSyncCallsReturnType<calls>> {
  const loose = parameters as Loose
  const { success: _, results, ...estimate } = (await simulate(client, loose)).simulation
  const decoded = loose.calls.map((call, i) => (call.abi ? decodeFunctionResult({ ...call, data: results[i]! }) : results[i]))
  return { ...estimate, results: decoded as never }
}

/**
 * Completes calls to an intent, for `signIntent`, `sponsorIntent` and `sendIntent`: use it if the user and a sponsor sign in different places.
 *
 * Errors: `SyncCallError`, also for a deposit that is too low; `FeeTooHighError`; `BundleFormError` if the operator's clock is ahead.
 */
export async function prepareIntent<const calls extends readonly unknown[]>(
  client: Client,
  parameters: SyncCallsParameters<calls, IntentAccount>,
): Promise<Intent> {
  return (await prepare(client, parameters as Loose)).intent
}

export const maxFeeOf = ({ maxFee, fee }: Pick<IntentOptions, 'maxFee' | 'fee'>): bigint => weiOf('maxFee', maxFee ?? fee ?? defaultMaxFee)

async function prepare(client: Client, parameters: Loose): Promise<Pick<WriteSyncReturnType, 'intent' | 'warnings'>> {
  const { account, sponsor } = parameters
  const maxFee = maxFeeOf(parameters)
  const asksUser = [account, sponsor].some((signer) => signer instanceof Object && (!('address' in signer) || 'sendUncheckedTransaction' in signer))
  const { validFor = asksUser ? 120 : 30 } = parameters
  if (!Number.isInteger(validFor) || validFor < 1 || validFor > 600)
    throw new BundleFormError(`validFor is ${validFor}: expected 1 to 600 seconds.`)
  const { draft, simulation } = await simulate(client, parameters)
  const { gas = simulation.gas, fee = simulation.fee } = parameters
  if (fee > maxFee) throw new FeeTooHighError(fee, maxFee)
  checkClock(simulation.slot, trustsClock(client), 'or ask another operator')
  const deadline = simulation.slot + BigInt(validFor)
  // The home chain is part of the user's identity, so the operator must not choose it.
  const chains = [...new Set([...draft.chains, ...simulation.chains])]
  const intent = { ...draft, chains, gas, fee, payer: addressOf(sponsor ?? account), deadline }
  await checkDeposit(client, intent)
  const nonce = parameters.nonce ?? (await takeNonce(client, intent, simulation.slot))
  return { intent: { ...intent, nonce }, ...(simulation.warnings && { warnings: simulation.warnings }) }
}

/** A simulation leaves the fee out. This fails as the router would, before the user is asked to sign. */
async function checkDeposit(client: Client, intent: Omit<Intent, 'nonce'>): Promise<void> {
  const { version, user, payer, chains, calls, fee } = intent
  const chainId = chains[0]!
  const needed = version === 1 && isAddressEqual(user, payer) ? calls.reduce((sum, call) => sum + call.value, fee) : fee
  const deposit = await readDeposit(client, intent)
  if (deposit >= needed) return
  throw new SyncCallError({
    chainId,
    reason: `${payer} has ${deposit} wei deposited at the router, and needs ${needed}: add to it with depositToRouter${version === 1 ? ' and version: 1' : ''}, ${otherHome}`,
    returnData: encodeErrorResult({ abi: syncRouterAbi, errorName: 'InsufficientDeposit', args: [payer, deposit, needed] }),
  })
}

/**
 * Simulates, signs and sends calls, which happen in order, all or none. Pass the result to `waitForBundle`.
 *
 * Errors: those of `prepareIntent` and `sendBundle`.
 */
export async function writeSyncCalls<const calls extends readonly unknown[]>(
  client: Client,
  parameters: SyncCallsParameters<calls, AnySigner>,
): Promise<WriteSyncReturnType> {
  const { account, sponsor } = parameters
  const isSponsored = account && sponsor && !isAddressEqual(addressOf(sponsor), addressOf(account))
  const sponsoring = isSponsored && { sponsor, maxFee: sponsorsLimit(parameters.maxFee) }
  const prepared = await prepare(client, parameters as Loose)
  let intent = await signIntent(prepared.intent, account)
  if (sponsoring) intent = await sponsorIntent(intent, sponsoring.sponsor, sponsoring)
  return { ...(await sendIntent(client, intent)), ...prepared, intent }
}
