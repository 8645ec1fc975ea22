import type { Account, Chain, Client, Hash, Transport } from 'viem'
import {
  type BundleParameters,
  type CancelBundleParameters,
  cancelBundle,
  type GetLeaderScheduleParameters,
  getBundle,
  getBundleStatus,
  getLeaderSchedule,
  getOperators,
  getSharedSequencerStatus,
  type SendBundleReturnType,
  sendBundle,
  simulateBundle,
  suggestTips,
  type WaitForBundleParameters,
  waitForBundle,
} from './actions.js'
import { type GetCertificateParameters, type GetCertificateReturnType, getCertificate } from './certificates.js'
import {
  type EncryptBundleParameters,
  type EncryptedBundle,
  encryptBundle,
  type GetEncryptionKeyParameters,
  getEncryptionKey,
  type SendEncryptedBundleParameters,
  type SendEncryptedTransactionParameters,
  sendEncryptedBundle,
  sendEncryptedTransaction,
} from './encrypted.js'
import { type SignBundleParameters, type SignBundleReturnType, signBundle } from './sign.js'
import { type SyncCallActions, syncCallActions } from './sync/decorator.js'
import type { Bundle, BundleStatus, EncryptionKey, Operators, SharedSequencerStatus, SimulateOptions, Simulation, StoredBundle, Tips, Turn } from './types.js'
import {
  type Unwatch,
  type WatchBundlesParameters,
  type WatchReceiptsParameters,
  type WatchSubblocksParameters,
  watchBundles,
  watchReceipts,
  watchSubblocks,
} from './watch.js'

/** The actions of the `sharedseq` namespace, as methods of a client. */
export type PublicActionsSharedSequencer = SyncCallActions & {
  /** {@inheritDoc sendBundle} */
  sendBundle: (bundle: Bundle) => Promise<SendBundleReturnType>
  /** {@inheritDoc simulateBundle} */
  simulateBundle: (bundle: Bundle, options?: SimulateOptions) => Promise<Simulation>
  /** {@inheritDoc signBundle} */
  signBundle: (parameters: SignBundleParameters) => Promise<SignBundleReturnType>
  /** {@inheritDoc getEncryptionKey} */
  getEncryptionKey: (parameters?: GetEncryptionKeyParameters) => Promise<EncryptionKey>
  /** {@inheritDoc encryptBundle} */
  encryptBundle: (parameters: EncryptBundleParameters) => Promise<EncryptedBundle>
  /** {@inheritDoc sendEncryptedBundle} */
  sendEncryptedBundle: (parameters: SendEncryptedBundleParameters) => Promise<EncryptedBundle>
  /** {@inheritDoc sendEncryptedTransaction} */
  sendEncryptedTransaction: (parameters: SendEncryptedTransactionParameters) => Promise<EncryptedBundle & { hash: Hash }>
  /** {@inheritDoc cancelBundle} */
  cancelBundle: (parameters: CancelBundleParameters) => Promise<BundleStatus>
  /** {@inheritDoc getBundle} */
  getBundle: (parameters: BundleParameters) => Promise<StoredBundle>
  /** {@inheritDoc getBundleStatus} */
  getBundleStatus: (parameters: BundleParameters) => Promise<BundleStatus>
  /** {@inheritDoc waitForBundle} */
  waitForBundle: (parameters: WaitForBundleParameters) => Promise<BundleStatus>
  /** {@inheritDoc watchSubblocks} */
  watchSubblocks: (parameters: WatchSubblocksParameters) => Unwatch
  /** {@inheritDoc watchReceipts} */
  watchReceipts: (parameters: WatchReceiptsParameters) => Unwatch
  /** {@inheritDoc watchBundles} */
  watchBundles: (parameters: WatchBundlesParameters) => Unwatch
  /** {@inheritDoc suggestTips} */
  suggestTips: () => Promise<Tips[]>
  /** {@inheritDoc getLeaderSchedule} */
  getLeaderSchedule: (parameters?: GetLeaderScheduleParameters) => Promise<Turn[]>
  /** {@inheritDoc getCertificate} */
  getCertificate: (parameters: GetCertificateParameters) => Promise<GetCertificateReturnType>
  /** {@inheritDoc getOperators} */
  getOperators: () => Promise<Operators>
  /** {@inheritDoc getSharedSequencerStatus} */
  getSharedSequencerStatus: () => Promise<SharedSequencerStatus>
}

export type SharedSequencerOptions = {
  /**
   * Counts a bundle's slots from the operator's time, however far that is from this machine's. Set it only on a network
   * for tests, whose time jumps: a real operator could use it to keep your signatures valid for a year.
   */
  trustClock?: boolean | undefined
}

/**
 * Extends a viem client, whose transport leads to an operator's `sharedseq` RPC, with the
 * actions of the shared sequencer. For tree shaking, they are also exported as functions.
 *
 * @example
 * import { createClient, http } from 'viem'
 * import { publicActionsSharedSequencer } from '@op-shared-sequencer/sdk'
 *
 * const client = createClient({ transport: http('http://127.0.0.1:8570') }).extend(publicActionsSharedSequencer())
 */
export function publicActionsSharedSequencer({ trustClock }: SharedSequencerOptions = {}) {
  // The extended client has it too, for the actions that are called as functions.
  const settings = trustClock ? { trustClock } : {}
  return <
    transport extends Transport,
    chain extends Chain | undefined = Chain | undefined,
    account extends Account | undefined = Account | undefined,
  >(
    client: Client<transport, chain, account>,
  ): PublicActionsSharedSequencer => {
    const c = trustClock ? { ...(client as Client), trustClock } : (client as Client)
    return {
      ...settings,
      ...syncCallActions(c),
      sendBundle: (bundle) => sendBundle(c, bundle),
      simulateBundle: (bundle, options) => simulateBundle(c, bundle, options),
      signBundle: (parameters) => signBundle(c, parameters),
      getEncryptionKey: (parameters) => getEncryptionKey(c, parameters),
      encryptBundle,
      sendEncryptedBundle: (parameters) => sendEncryptedBundle(c, parameters),
      sendEncryptedTransaction: (parameters) => sendEncryptedTransaction(c, parameters),
      cancelBundle: (parameters) => cancelBundle(c, parameters),
      getBundle: (parameters) => getBundle(c, parameters),
      getBundleStatus: (parameters) => getBundleStatus(c, parameters),
      waitForBundle: (parameters) => waitForBundle(c, parameters),
      watchSubblocks: (parameters) => watchSubblocks(c, parameters),
      watchReceipts: (parameters) => watchReceipts(c, parameters),
      watchBundles: (parameters) => watchBundles(c, parameters),
      suggestTips: () => suggestTips(c),
      getLeaderSchedule: (parameters) => getLeaderSchedule(c, parameters),
      getCertificate: (parameters) => getCertificate(c, parameters),
      getOperators: () => getOperators(c),
      getSharedSequencerStatus: () => getSharedSequencerStatus(c),
    }
  }
}
