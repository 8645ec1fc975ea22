// Bundles that get their place before operators can read them. Nothing here simulates, estimates gas, or falls back to
// the plain way.
import type { Client, Hash, Hex } from 'viem'
import type { SendBundleReturnType } from './actions.js'
import { hashesOf, signedAgain } from './again.js'
import type { MaxTipsOption } from './caps.js'
import { encodeBundle, hashBundle } from './encoding.js'
import { encryptable, gasOf, lastSlot } from './encryptable.js'
import { type EnvelopeSender, seal, addressOf } from './envelope.js'
import { BundleFormError, EncryptionKeyError } from './errors.js'
import { noteSent } from './executed.js'
import { onlyKnown, wholeNumber } from './input.js'
import { checkMarks, type Unmarked } from './marks.js'
import { fromRpcEncryptionKey, request } from './rpc.js'
import { wasShown } from './shown.js'
import { signUnseen } from './sign.js'
import type { Bundle, BundleItem, BundleOptions, EncryptionKey } from './types.js'
import type { UnsignedItem } from './unsigned.js'

export type GetEncryptionKeyParameters = {
  /** Clients of other operators, who all have to give the same key. One that gives you a key of its own can read what you send. */
  compareWith?: readonly Client[] | undefined
  /** Takes the key on this operator's word, as from a node of your own, or from an operator that sequences alone. */
  trustOperator?: boolean | undefined
}

/**
 * Asks for the key that bundles are encrypted to. To encrypt to it, give `compareWith` or `trustOperator`.
 *
 * Errors: `SequencerUnavailableError` says why there is none; `EncryptionKeyError`.
 */
export async function getEncryptionKey(client: Client, parameters: GetEncryptionKeyParameters = {}): Promise<EncryptionKey> {
  onlyKnown('The request for the key', parameters, ['compareWith', 'trustOperator'])
  const { compareWith = [], trustOperator } = parameters
  const ask = async (operator: Client) => fromRpcEncryptionKey(await request(operator, 'sharedseq_encryptionKey', []))
  const [key, ...others] = await Promise.all([ask(client), ...compareWith.map(ask)])
  for (const other of others)
    if (other.set !== key.set || other.epoch !== key.epoch || other.publicKey !== key.publicKey)
      throw new EncryptionKeyError(
        `The operators have different keys, ${key.publicKey} of epoch ${key.epoch} and ${other.publicKey} of epoch ${other.epoch}: ` +
          'try again in a moment. If it stays so, they are of different sets, or one lies.',
      )
  // A version that is too low would rule marks out.
  const agreed = others.reduce((best, { protocol }) => ((protocol ?? 1) > (best.protocol ?? 1) ? { ...best, protocol } : best), key)
  const confirmed = trustOperator === true || compareWith.some((other) => !sameOperator(client, other))
  return confirmed ? agreed : { ...agreed, unconfirmed: true }
}

function sameOperator(a: Client, b: Client): boolean {
  const urlOf = ({ transport }: Client): string | undefined => transport.url?.replace(/\/+$/, '')
  return a.request === b.request || (urlOf(a) !== undefined && urlOf(a) === urlOf(b))
}

/** A transaction that is not signed yet. It needs `gas`: finding that out would show it to an operator. */
export type UnseenItem = UnsignedItem & { gas: bigint }

export type EncryptBundleParameters = {
  /** Without `expirySlot` the bundle's slots count from the key's `slot`, so it should be fresh. */
  key: EncryptionKey
  /** Its unsigned items get nonces and fees as with `signBundle`. */
  bundle: { items: readonly (BundleItem | UnseenItem)[] } & BundleOptions
  /**
   * Signs the envelope. It pays nothing, but has to own 0.001 ether on the bundle's chain with the lowest ID. It earns credit
   * with the gas of its own transactions in the bundle, and envelopes that credit covers go first: keep using one account.
   */
  account: EnvelopeSender
  /** Clients of the rollups, which are asked for nonces and fees that are not given. */
  chains?: readonly Client[] | undefined
  /** The envelope has gas for the transactions and for one message of each relay step (1,000,000), or this if it is more. */
  minGas?: bigint | undefined
  /** Also takes items that were simulated or sent in the clear, as at a node of your own. */
  allowShown?: boolean | undefined
  /** As with `signBundle`. The marks also name `account`: once decrypted, the bundle can run only from its envelope. */
  mark?: boolean | undefined
} & MaxTipsOption

export type EncryptedBundle = SendBundleReturnType & {
  /** All that is sent. */
  envelope: Hex
  /** As it is signed, in the clear: for `voidBundle`. */
  bundle: Bundle
  /** Hash of each item's transaction; undefined for a relay step. */
  hashes: (Hash | undefined)[]
  /** The transactions that a dishonest leader could run alone, and why they have no mark. */
  unmarked?: Unmarked[] | undefined
}

/**
 * Puts a bundle into an envelope. It calls no operator.
 *
 * Errors: `BundleFormError`, `EncryptionKeyError`, `TipsTooHighError`.
 */
export async function encryptBundle(parameters: EncryptBundleParameters): Promise<EncryptedBundle> {
  onlyKnown('The request to encrypt', parameters, ['key', 'bundle', 'account', 'chains', 'minGas', 'allowShown', 'mark', 'maxTips'])
  const { key, bundle: given, account, chains = [], allowShown, mark, maxTips } = parameters
  if (key.unconfirmed)
    throw new EncryptionKeyError(
      "The key is one operator's word, which could be a key of its own: name another operator in compareWith, " +
        'or set trustOperator (changelog of v0.2.0, step 5 for apps).',
    )
  const minGas = wholeNumber(parameters.minGas ?? 0n)
  if (minGas === undefined) throw new BundleFormError(`minGas is ${parameters.minGas}: expected a whole number, 0 or more.`)
  const shown = given.items.findIndex(wasShown)
  if (shown >= 0 && !allowShown)
    throw new BundleFormError(
      `An operator has read item ${shown} already, in a simulation (as of signBundle), a plain bundle or a wallet's session: ` +
        'pass unsigned items with their gas instead, or set allowShown if you trust it.',
    )
  const sender = addressOf(account)
  const options = { conditions: given.conditions, expirySlot: lastSlot(given, key) }
  const { unmarked, ...signed } = await signUnseen({ ...given, chains, mark, maxTips }, key, { options, envelope: sender })
  const bundle = encryptable(await signedAgain({ ...given, ...signed }, () => options.expirySlot, { envelope: sender }), key)
  const { items, expirySlot } = bundle
  const gas = items.map(gasOf).reduce((sum, g) => sum + g)
  await checkMarks(bundle, sender)
  const header = { chains: items.map((item) => item.chainId), gas: gas > minGas ? gas : minGas, expirySlot }
  const encoded = encodeBundle(bundle, expirySlot)
  const envelope = await seal(key, header, encoded, account)
  return { envelope, bundleHash: hashBundle(encoded), expirySlot, bundle, hashes: hashesOf(bundle), unmarked }
}

export type SendEncryptedBundleParameters = EncryptedBundle | (Omit<EncryptBundleParameters, 'key'> & GetEncryptionKeyParameters)

/**
 * Asks for the key, encrypts a bundle and sends it; or sends what {@link encryptBundle} has made. The bundle then has a
 * status as any other. It is tried once, however often its envelope is sent, and cannot be cancelled.
 *
 * Errors: those of `getEncryptionKey` and `encryptBundle`, `InvalidBundleError`, `BundleExpiryError`,
 * `BundlePoolFullError`, `SenderLimitError`.
 */
export async function sendEncryptedBundle(client: Client, parameters: SendEncryptedBundleParameters): Promise<EncryptedBundle> {
  if ('envelope' in parameters) {
    if ('compareWith' in parameters)
      throw new BundleFormError('The bundle is encrypted already: give compareWith to getEncryptionKey.')
    await request(client, 'sharedseq_sendEncryptedBundle', [parameters.envelope])
    if (parameters.bundle) noteSent(client, parameters.bundleHash, parameters.bundle)
    return parameters
  }
  // A misspelt compareWith, or a key that is not used, would leave the caller trusting this operator unawares.
  onlyKnown('The request to send', parameters, ['bundle', 'account', 'compareWith', 'trustOperator', 'chains', 'minGas', 'allowShown', 'mark', 'maxTips'])
  const { compareWith, trustOperator, ...rest } = parameters
  return sendEncryptedBundle(client, await encryptBundle({ ...rest, key: await getEncryptionKey(client, { compareWith, trustOperator }) }))
}

export type SendEncryptedTransactionParameters = UnseenItem & Pick<EncryptBundleParameters, 'chains' | 'mark' | 'maxTips'> & GetEncryptionKeyParameters

/** Signs one transaction, and sends it with {@link sendEncryptedBundle}. Its account signs the envelope too. */
export async function sendEncryptedTransaction(
  client: Client,
  { chains, compareWith, trustOperator, mark, maxTips, ...item }: SendEncryptedTransactionParameters,
): Promise<EncryptedBundle & { hash: Hash }> {
  const sent = await sendEncryptedBundle(client, { bundle: { items: [item] }, account: item.account, chains, compareWith, trustOperator, mark, maxTips })
  return { ...sent, hash: sent.hashes[0]! }
}
