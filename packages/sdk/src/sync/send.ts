// The methods for intents, one action each.
import { type Address, type Client, formatLog, type Hex, type Log } from 'viem'
import type { SendBundleReturnType } from '../actions.js'
import { checkCallOptions } from '../input.js'
import { fromRpcBudget, fromRpcFailure, fromRpcFrame, quantity, request, toRpcIntent } from '../rpc.js'
import type { Budget, BundleFailure, CallFrame, Intent, SimulateOptions } from '../types.js'
import { versionOf } from './router.js'

/** What an intent would do, and what it needs. */
export type IntentSimulation = {
  /** Slot it was simulated in. */
  slot: bigint
  /** Those that were named, then the others that the calls have reached. */
  chains: number[]
  /** With the option `trace`: each call that has begun, with what it calls on all chains. */
  trace?: CallFrame[] | undefined
  /** What may not do what it seems to, such as a call to a proxy that is not deployed. Absent if there is nothing. */
  warnings?: string[] | undefined
  /** What it uses of the limits on remote calls. Without `gas`, the limits are the highest. Operators of earlier releases leave it out. */
  budget?: Budget | undefined
} & (
  | {
      success: true
      /** What each call returns. */
      results: Hex[]
      /** For the intent, with a margin, as is `fee`. */
      gas: bigint
      fee: bigint
      /** The operator's transaction on each chain. */
      carriers: { chainId: number; gasUsed: bigint; logs: Log[] }[]
      failure?: undefined
    }
  | { success: false; failure: BundleFailure }
)

/** Runs an intent on the newest agreed state. It needs no signature, nonce or fee. That it fails is in the result. */
export async function simulateIntent(
  client: Client,
  intent: Pick<Intent, 'user' | 'calls'> & Partial<Intent>,
  options: SimulateOptions = {},
): Promise<IntentSimulation> {
  checkCallOptions('simulateIntent', options, ['trace'])
  const wire = toRpcIntent({ ...intent, version: versionOf(intent) })
  const s = await request(client, 'sharedseq_simulateIntent', options.trace ? [wire, { trace: true }] : [wire])
  const always = {
    slot: BigInt(s.slot),
    chains: s.chains.map(Number),
    ...(s.trace && { trace: s.trace.map(fromRpcFrame) }),
    ...(s.warnings && { warnings: s.warnings }),
    ...(s.budget && { budget: fromRpcBudget(s.budget) }),
  }
  const failure = fromRpcFailure(s.failure)
  if (failure) return { ...always, success: false, failure }
  return {
    ...always,
    success: true,
    results: s.results ?? [],
    gas: BigInt(s.gas ?? 0),
    fee: BigInt(s.fee ?? 0),
    carriers: (s.carriers ?? []).map((c) => ({
      chainId: Number(c.chainId),
      gasUsed: BigInt(c.gasUsed),
      logs: (c.logs ?? []).map((log) => formatLog(log)),
    })),
  }
}

/** Sends a signed intent. From then on it is a bundle. Sending it again changes nothing. Errors: those of `sendBundle`. */
export async function sendIntent(client: Client, intent: Intent): Promise<SendBundleReturnType> {
  const { bundleHash, expirySlot } = await request(client, 'sharedseq_sendIntent', [toRpcIntent(intent)])
  return { bundleHash, expirySlot: BigInt(expirySlot) }
}

/** `sharedseq_call`: what the call returns, or why it fails. */
export async function call(
  client: Client,
  { chainId, from, to, data, version }: { chainId: number; from: Address | undefined; to: Address; data: Hex; version: 1 | 2 },
): Promise<Hex | BundleFailure> {
  const args = { chainId: quantity(chainId, 'chainId'), to, data, ...(from && { from }), version: quantity(version, 'version') }
  try {
    return await request(client, 'sharedseq_call', [args])
  } catch (error) {
    for (let e = error; e instanceof Object; e = (e as { cause?: unknown }).cause) {
      const { code, details, message, data: returnData } = e as { code?: unknown; details?: string; message: string; data?: Hex }
      if (code === revertCode) return { reason: (details ?? message).replace(/^execution reverted: /, ''), returnData }
    }
    throw error
  }
}

/** As of eth_call. */
const revertCode = 3
