// Intents, their signatures and their hashes, as in op-shared-sequencer/intent.
import {
  type Address,
  type Hash,
  type Hex,
  hashTypedData,
  isAddressEqual,
  isErc6492Signature,
  parseSignature,
  recoverAddress,
  serializeSignature,
  size,
  toRlp,
  zeroHash,
} from 'viem'
import { weiOf } from '../caps.js'
import { hashBundle, integer } from '../encoding.js'
import { BundleFormError } from '../errors.js'
import type { Intent } from '../types.js'
import { FeeTooHighError } from './errors.js'
import { isSigned, routerOf, versionOf } from './router.js'

const types = {
  Intent: [
    { name: 'user', type: 'address' },
    { name: 'chains', type: 'uint256[]' },
    { name: 'calls', type: 'Call[]' },
    { name: 'gas', type: 'uint256' },
    { name: 'fee', type: 'uint256' },
    { name: 'payer', type: 'address' },
    { name: 'nonce', type: 'uint256' },
    { name: 'deadline', type: 'uint256' },
  ],
  Call: [
    { name: 'chainId', type: 'uint256' },
    { name: 'to', type: 'address' },
    { name: 'value', type: 'uint256' },
    { name: 'data', type: 'bytes' },
  ],
} as const

/** What the user and a sponsor sign by EIP-712, for viem's `signTypedData` and `hashTypedData`. An unsigned intent needs its `version`. */
export function intentTypedData(intent: Intent) {
  const { user, chains, calls, gas, fee, payer, nonce, deadline } = intent
  // Adding the signature would turn it from the second router's into the first's.
  if (intent.version === undefined && !isSigned(intent))
    throw new BundleFormError('The intent has no version: set it to 2, or to 1 for the first router (changelog of v0.2.0, step 1 for apps).')
  const { name, verifier } = routerOf(intent)
  const [home] = chains
  if (home === undefined) throw new BundleFormError('The intent has no chains: expected at least the home chain.')
  return {
    domain: { name, version: '1', chainId: home, verifyingContract: verifier },
    types,
    primaryType: 'Intent',
    message: {
      user,
      chains: chains.map(BigInt),
      calls: calls.map(({ chainId, to, value, data }) => ({ chainId: BigInt(chainId), to, value, data })),
      gas,
      fee,
      payer,
      nonce,
      deadline,
    },
  } as const
}

/** Signs intents: a local account, a smart account (ERC-1271), or a wallet client that has an account. */
export type IntentSigner = ({ address: Address } | { account: { address: Address } }) & {
  signTypedData(parameters: ReturnType<typeof intentTypedData>): Promise<Hex>
}

/** A signer of ethers 6. */
export type EthersSigner = { address: string; provider: unknown; signTypedData(domain: never, types: never, value: never): Promise<string> }

export type AnySigner = IntentSigner | EthersSigner

const isEthers = (signer: AnySigner): signer is EthersSigner => 'provider' in signer && signer.signTypedData.length === 3

/** A signer, or only its address. */
export type IntentAccount = Address | { address: Address } | { account: { address: Address } } | EthersSigner

export function addressOf(account: IntentAccount): Address {
  if (typeof account === 'string') return account
  const address = 'address' in account ? account.address : account.account?.address
  if (!address) throw new BundleFormError('The account has no address: expected an account, or a wallet client that has one.')
  return address as Address
}

/** The chain of a wallet client, of a smart account, or of an ethers signer with a provider. */
export async function chainOf(account: IntentAccount): Promise<number | undefined> {
  type Connected = { chain?: { id: number }; getChainId?(): Promise<number>; provider?: { getNetwork?(): Promise<{ chainId: bigint }> } }
  const { chain, getChainId, provider } = (account as { client?: Connected }).client ?? (account as Connected)
  return chain?.id ?? getChainId?.() ?? provider?.getNetwork?.().then(({ chainId }) => Number(chainId))
}

/** Adds the user's signature, which lets the calls spend all that the user owns. A payer signs with `sponsorIntent`. */
export async function signIntent(intent: Intent, user: AnySigner): Promise<Intent> {
  const address = addressOf(user)
  if (!isAddressEqual(address, intent.user))
    throw new BundleFormError(
      `The signer is ${address}: expected the intent's user ${intent.user}. ` +
        'Its payer signs with sponsorIntent(intent, sponsor, { maxFee }) (changelog of v0.2.0, step 2 for apps).',
    )
  const named = { ...intent, version: versionOf(intent) }
  return { ...named, signature: await signatureOf(named, user) }
}

export type SponsorIntentOptions = {
  /** The most wei that this signature may cost the sponsor. */
  maxFee: bigint
}

/**
 * Adds the payer's signature, which risks at most `maxFee`.
 *
 * Errors: `FeeTooHighError`; `BundleFormError` if the sponsor is also the user, as that signature would run the calls from its account.
 */
export async function sponsorIntent(intent: Intent, sponsor: AnySigner, options: SponsorIntentOptions): Promise<Intent> {
  const maxFee = sponsorsLimit(options?.maxFee)
  const address = addressOf(sponsor)
  if (isAddressEqual(address, intent.user))
    throw new BundleFormError(`The intent names its sponsor ${intent.user} as the user too, so its calls could spend all that the sponsor owns: refuse it.`)
  if (!isAddressEqual(address, intent.payer)) throw new BundleFormError(`The sponsor is ${address}: expected the intent's payer ${intent.payer}.`)
  // The intent is a stranger's, whatever its type says.
  const named = { ...intent, version: versionOf(intent), fee: weiOf("The intent's fee", intent.fee) }
  if (named.fee > maxFee) throw new FeeTooHighError(named.fee, maxFee)
  return { ...named, payerSignature: await signatureOf(named, sponsor) }
}

/** A sponsor has no default. Error: `BundleFormError`. */
export function sponsorsLimit(maxFee: bigint | undefined): bigint {
  if (maxFee === undefined)
    throw new BundleFormError('A sponsor names the most wei that it pays: give { maxFee } (changelog of v0.2.0, step 2 for apps).')
  return weiOf('maxFee', maxFee)
}

async function signatureOf(intent: Intent, signer: AnySigner): Promise<Hex> {
  if (typeof signer.signTypedData !== 'function')
    throw new BundleFormError('The account cannot sign: expected a local account, a smart account, or a wallet client with an account.')
  const address = addressOf(signer)
  const typedData = intentTypedData(intent)
  const apart = [typedData.domain, types, typedData.message] as [never, never, never]
  const signed = (await (isEthers(signer) ? signer.signTypedData(...apart) : signer.signTypedData(typedData))) as Hex
  if (isErc6492Signature(signed))
    throw new BundleFormError(`The smart account ${address} is not deployed: deploy it on chain ${intent.chains[0]} first.`)
  return canonical(signed, hashTypedData(typedData), address)
}

/** Some wallets end a key's signature with 0 or 1, which the router refuses. A contract's signature stays as it is. */
async function canonical(signature: Hex, hash: Hash, signer: Address): Promise<Hex> {
  if (size(signature) !== 65) return signature
  const key = await recoverAddress({ hash, signature }).catch(() => undefined)
  return key && isAddressEqual(key, signer) ? serializeSignature(parseSignature(signature)) : signature
}

/** The hash of a signed intent's bundle, which `sendIntent` will return. */
export function intentBundleHash(intent: Intent): Hash {
  const fields = [
    intent.user,
    intent.chains.map(integer),
    intent.calls.map((call) => [integer(call.chainId), call.to, integer(call.value), call.data]),
    integer(intent.gas),
    integer(intent.fee),
    intent.payer,
    integer(intent.nonce),
    integer(intent.deadline),
    intent.signature ?? '0x',
    intent.payerSignature ?? '0x',
    ...(intent.version === 2 ? [integer(2)] : []),
  ] as const
  const items = intent.chains.map((chainId) => [integer(chainId), '0x'] as const)
  return hashBundle(toRlp([items, integer(intent.deadline), ['0x', zeroHash, '0x', [], '0x', zeroHash, [], fields]]))
}
