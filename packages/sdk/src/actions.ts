import { type Client, type Hash, type Hex, type LocalAccount, numberToHex, withRetry } from 'viem'
import { hashesOf, signedAgain, signingOf } from './again.js'
import { warnOfBid } from './auction.js'
import { verifyExecution } from './certificates.js'
import { BundleExpiryError, BundleFormError, BundleNotExecutedError, RateLimitError, WaitForBundleTimeoutError } from './errors.js'
import { noteSent, noteStatus } from './executed.js'
import { expiryOf, trustsClock } from './expiry.js'
import { checkOptions } from './input.js'
import type { Trust } from './proofs.js'
import type { ErrorsAbi } from './revert.js'
import {
  fromRpcAuctionBid,
  fromRpcBundleStatus,
  fromRpcOperators,
  fromRpcSimulation,
  fromRpcStatus,
  fromRpcStoredBundle,
  fromRpcTurn,
  request,
  toRpcBundle,
} from './rpc.js'
import { markShown } from './shown.js'
import { startTimeout } from './timer.js'
import type {
  AuctionBid,
  Bundle,
  BundleStatus,
  Operators,
  SharedSequencerStatus,
  SimulateOptions,
  Simulation,
  StoredBundle,
  Tips,
  Turn,
} from './types.js'

export type SendBundleReturnType = {
  /** Hash the bundle is asked for by. */
  bundleHash: Hash
  /** Last slot it may be executed in. */
  expirySlot: bigint
}

/**
 * All that `sendBundle` returns. Its declared type stays as programs know it, so name this one to read the bid.
 *
 * @example
 * const { auction }: SentBundle = await client.sendBundle(bundle)
 */
export type SentBundle = SendBundleReturnType & {
  /**
   * Set where bundles are auctioned. Sending runs nothing, so it has only what the last sender is sure to pay: direct
   * transfers to the fee recipients, and priority fees on 21,000 gas a transaction. `simulateBundle` has the whole bid.
   */
  auction?: AuctionBid | undefined
}

/**
 * Sends a bundle, to be executed on all its chains in one slot, in order, or on none. Sending
 * the same bundle with the same `expirySlot` again changes nothing. Without one the node works
 * it out when the bundle arrives, and a later slot makes it another bundle, with another hash:
 * so such a bundle is sent once, whatever the transport's `retryCount`, but for refusals of too
 * many requests.
 *
 * Errors: `InvalidBundleError`, `BundleExpiryError`, `BundlePoolFullError`, `SenderLimitError`,
 * `BundleUnderpricedError`, `BundleCancelledError`.
 */
export async function sendBundle(client: Client, bundle: Bundle): Promise<SendBundleReturnType> {
  const signing = signingOf(bundle)
  if (!signing) return sendAsItIs(client, bundle)
  markShown(bundle)
  const { extensible } = signing
  const send = async (changed: Bundle) => {
    const marked = await signedAgainFor(client, changed)
    // Once an operator may have it, a new last slot would bring it back after it has failed or was cancelled.
    Object.assign(signing, { extensible: false, sentUntil: marked.expirySlot })
    const sent = await sendAsItIs(client, marked)
    Object.assign(signing.hashes, hashesOf(marked).slice(0, signing.hashes.length))
    return sent
  }
  const asSigned = bundle.expirySlot === signing.bundle.expirySlot && bundle.maxSlots === undefined
  try {
    return await send(asSigned ? ({ ...bundle, expirySlot: signing.sentUntil ?? bundle.expirySlot } as Bundle) : bundle)
  } catch (error) {
    // A program that has set no deadline gets the default slots from when it sends.
    if (!(error instanceof BundleExpiryError) || !extensible || !asSigned) throw error
    signing.extensible = true
    return send({ ...bundle, expirySlot: undefined })
  }
}

function signedAgainFor(client: Client, bundle: Bundle): Promise<Bundle> {
  return signedAgain(bundle, (slots) => expiryOf(client, slots), { trustClock: trustsClock(client) })
}

async function sendAsItIs(client: Client, bundle: Bundle): Promise<SentBundle> {
  const args = [toRpcBundle(bundle)] satisfies [unknown]
  markShown(bundle)
  const { retryCount = 3, retryDelay = 150 } = client.transport
  const { bundleHash, expirySlot, auction } =
    bundle.expirySlot !== undefined
      ? await request(client, 'sharedseq_sendBundle', args)
      : await withRetry(() => request(client, 'sharedseq_sendBundle', args, { retryCount: 0 }), {
          // What was refused for the number of requests was not taken.
          shouldRetry: ({ error }) => error instanceof RateLimitError,
          delay: ({ count }) => retryDelay * 2 ** count,
          retryCount,
        })
  noteSent(client, bundleHash, bundle)
  const bid = auction && fromRpcAuctionBid(auction)
  warnOfBid(bid)
  return { bundleHash, expirySlot: BigInt(expirySlot), ...(bid && { auction: bid }) }
}

/**
 * Runs a bundle on the newest state that is agreed on, and leaves no trace. That the bundle fails
 * is in the result. Of what waits in the pools only the senders' own earlier transactions are run before it.
 * With `trace`, each item has its calls.
 *
 * Errors: `InvalidBundleError`, `BundleExpiryError`, `SimulationBusyError`, `SequencerUnavailableError`.
 */
export async function simulateBundle(client: Client, bundle: Bundle, options: SimulateOptions = {}): Promise<Simulation> {
  checkOptions('simulateBundle', options, ['trace'])
  const wire = toRpcBundle(await signedAgainFor(client, bundle))
  markShown(bundle)
  const simulation = fromRpcSimulation(await request(client, 'sharedseq_simulateBundle', options.trace ? [wire, { trace: true }] : [wire]), wire)
  warnOfBid(simulation.auction)
  return simulation
}

/** The text whose EIP-191 signature by a sender of the bundle cancels it. */
export function cancelBundleMessage(bundleHash: Hash): string {
  return `Cancel bundle ${bundleHash.toLowerCase()}`
}

export type CancelBundleParameters = { bundleHash: Hash } & (
  | {
      /** Sender of one of the bundle's transactions. */
      account: Pick<LocalAccount, 'signMessage'>
      signature?: undefined
    }
  | {
      account?: undefined
      /** Of {@link cancelBundleMessage}, by a sender of one of the bundle's transactions. */
      signature: Hex
    }
)

/**
 * Cancels a pending bundle. The operator answers when the set has agreed, after 8 s at the latest. Until then a
 * leader may still execute it: the status tells.
 *
 * Errors: `UnknownBundleError`, `NotBundleSenderError`, `BundleNotPendingError`.
 */
export async function cancelBundle(client: Client, parameters: CancelBundleParameters): Promise<BundleStatus> {
  checkOptions('cancelBundle', parameters, ['bundleHash', 'account', 'signature'])
  const { bundleHash, account } = parameters
  const signature = account
    ? await account.signMessage({ message: cancelBundleMessage(bundleHash) })
    : parameters.signature
  return fromRpcBundleStatus(await request(client, 'sharedseq_cancelBundle', [{ bundleHash, signature }]))
}

export type BundleParameters = { bundleHash: Hash }

/** Asks for a bundle that has run. Errors: `UnknownBundleError`, and `SequencerUnavailableError` before it has run. */
export async function getBundle(client: Client, { bundleHash }: BundleParameters): Promise<StoredBundle> {
  return fromRpcStoredBundle(await request(client, 'sharedseq_getBundle', [bundleHash]))
}

/** Asks what became of a bundle. Error: `UnknownBundleError`. */
export async function getBundleStatus(client: Client, { bundleHash }: BundleParameters): Promise<BundleStatus> {
  return noteStatus(fromRpcBundleStatus(await request(client, 'sharedseq_bundleStatus', [bundleHash])))
}

export type WaitForBundleParameters = {
  bundleHash: Hash
  /**
   * `executed`: until it is no longer pending, and the rollups' nodes of this operator answer from its
   * blocks at the tag `latest`. `safe`: until its blocks are safe on all its
   * chains; a bundle whose blocks are replaced meanwhile is waited for again.
   * @default 'executed'
   */
  until?: 'executed' | 'safe' | undefined
  /** Throws `BundleNotExecutedError` if the bundle ends in another state than `executed` or `safe`. */
  throwOnFailure?: boolean | undefined
  /** An ABI by which that error decodes a revert. */
  errors?: ErrorsAbi | undefined
  /**
   * Verifies an executed or safe bundle by its certificate, which takes until its slot is sealed, and up to 30 s more than
   * `timeout`. That it is safe, and every other state, remain the node's word.
   */
  trust?: Trust | undefined
  /** Between two questions, in ms. @default The client's, at most 500. */
  pollingInterval?: number | undefined
  /** In ms. @default 60_000, and 600_000 until safe. 0 waits without end. */
  timeout?: number | undefined
  /** Ends the waiting: it fails with the signal's reason. */
  signal?: AbortSignal | undefined
}

/**
 * Waits until a bundle has ended. That it failed, expired, or was cancelled is in the
 * status, not an error, except with `throwOnFailure`. An executed one whose blocks are not the latest
 * here 5 s after the next slot is begun, or when the time is over, has `latest: false`.
 *
 * Errors: `WaitForBundleTimeoutError`, `BundleNotExecutedError`, `UnknownBundleError`; with `trust` those of `getCertificate`.
 */
export async function waitForBundle(client: Client, parameters: WaitForBundleParameters): Promise<BundleStatus> {
  const { bundleHash, until = 'executed', throwOnFailure = false, signal } = parameters
  checkOptions('waitForBundle', parameters, ['bundleHash', 'until', 'throwOnFailure', 'errors', 'trust', 'pollingInterval', 'timeout', 'signal'])
  if (until !== 'executed' && until !== 'safe') throw new BundleFormError(`until is ${until}: expected executed or safe.`)
  const { pollingInterval = Math.min(client.pollingInterval, 500) } = parameters
  const { timeout = until === 'safe' ? 600_000 : 60_000 } = parameters
  let last: BundleStatus | undefined
  let wholeAt: number | undefined
  let end: () => void = () => {}
  const ended = new Promise<never>((_, reject) => {
    const abort = () => reject(signal?.reason)
    const timer = startTimeout(timeout, () => reject(new WaitForBundleTimeoutError(bundleHash, timeout, last)))
    signal?.addEventListener('abort', abort)
    end = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
    }
    if (signal?.aborted) abort()
  })
  const ends = async ({ state, latest, slot }: BundleStatus) => {
    if (state === 'pending') wholeAt = undefined // its blocks were replaced
    if (state === 'pending' || (until === 'safe' && state === 'executed')) return false
    if (state !== 'executed' || latest !== false) return true
    if (wholeAt === undefined || (await underConstruction(client, slot))) wholeAt = Date.now()
    return Date.now() - wholeAt >= latestPatience
  }
  let final: BundleStatus
  try {
    for (;;) {
      const status = await Promise.race([getBundleStatus(client, { bundleHash }).catch(tooMany), ended])
      last = status ?? last
      if (status && (await Promise.race([ends(status), ended]))) {
        final = status
        break
      }
      await Promise.race([pause(status ? pollingInterval : 4 * pollingInterval), ended])
    }
  } catch (error) {
    // An executed one has ended, though its blocks are not the latest here.
    if (!(error instanceof WaitForBundleTimeoutError) || until === 'safe' || last?.state !== 'executed') throw error
    final = last
  } finally {
    end()
  }
  if (throwOnFailure && final.state !== 'executed' && final.state !== 'safe') throw new BundleNotExecutedError(final, parameters.errors)
  const { trust } = parameters
  if (trust && (final.state === 'executed' || final.state === 'safe')) await verifyExecution(client, bundleHash, final, { trust, pollingInterval, signal })
  return final
}

/** Who asks too often has to wait, and the bundle goes on. */
function tooMany(error: unknown): undefined {
  if (!(error instanceof RateLimitError)) throw error
}

/**
 * How long the whole blocks of an executed bundle are waited for, in ms. This operator's node of a rollup
 * may be down while the others go on: `latest` is false in the status then.
 */
const latestPatience = 5_000

/** Whether a slot still gets subblocks. The operator is asked: its clock may be another. */
async function underConstruction(client: Client, slot: bigint | undefined): Promise<boolean> {
  const status = await getSharedSequencerStatus(client).catch(() => undefined)
  return status !== undefined && slot !== undefined && status.slot <= slot
}

const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms))

/** Asks for the tips with which a bundle gets in. A chain's own node sees neither a minimum tip nor throttling. */
export async function suggestTips(client: Client): Promise<Tips[]> {
  const tips = await request(client, 'sharedseq_suggestTips', [])
  return tips.map((t) => ({ chainId: Number(t.chainId), minimum: BigInt(t.minimum), suggested: BigInt(t.suggested) }))
}

export type GetLeaderScheduleParameters = {
  /** How many turns, 1 to 256. @default 8 */
  turns?: number | undefined
}

/**
 * Asks who proposes the next subblocks, the one that is agreed on now first. Later turns
 * change when operators come, go, or do not deliver.
 */
export async function getLeaderSchedule(
  client: Client,
  { turns = 8, ...rest }: GetLeaderScheduleParameters = {},
): Promise<Turn[]> {
  checkOptions('getLeaderSchedule', rest, ['turns'])
  if (!Number.isInteger(turns) || turns < 1 || turns > 256)
    throw new BundleFormError(`${turns} turns: expected 1 to 256.`)
  return (await request(client, 'sharedseq_leaderSchedule', [numberToHex(turns)])).map(fromRpcTurn)
}

/**
 * Asks for the set of operators, and the changes of it that wait for approval.
 * Error: `SequencerUnavailableError` if there is one operator, which is alone.
 */
export async function getOperators(client: Client): Promise<Operators> {
  return fromRpcOperators(await request(client, 'sharedseq_operators', []))
}

/** Asks how the sequencer and its chains are doing. */
export async function getSharedSequencerStatus(client: Client): Promise<SharedSequencerStatus> {
  return fromRpcStatus(await request(client, 'sharedseq_status', []))
}
