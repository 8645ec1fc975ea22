// What a user does by a plain transaction. These take the client of a rollup, not the operator's.
import { type Account, type Address, type Chain, type Client, concat, type Hash, type Hex, hashTypedData, isAddressEqual, type Transport, zeroAddress } from 'viem'
import { getChainId, getCode, readContract, sendTransaction, signAuthorization, writeContract } from 'viem/actions'
import { syncIntentsAbi, syncRouterAbi } from '../abis.js'
import { type ChainOrId, chainIdOf } from '../bundle.js'
import { type MaxTipsOption, senderOf } from '../caps.js'
import { BundleFormError } from '../errors.js'
import { checkCallOptions, onlyKnown } from '../input.js'
import type { Intent } from '../types.js'
import { intentTypedData } from './intent.js'
import { type RouterOption, routerOf, syncAccountAddress, syncIntentsAddress, versionOf } from './router.js'

/** A wallet client of a rollup that has an account. */
export type RollupWallet = Client<Transport, Chain | undefined, Account>

/** The second router and SyncIntents have these functions as the first router does. */
function at(contract: 'router' | 'verifier', parameters: RouterOption, ...known: string[]) {
  checkCallOptions('The request', parameters, ['version', ...known])
  return { address: routerOf(parameters)[contract], abi: syncRouterAbi }
}

/** {@link at} for a transaction. */
async function writeAt(contract: 'router' | 'verifier', wallet: RollupWallet, parameters: RouterOption & MaxTipsOption, ...known: string[]) {
  const target = at(contract, parameters, 'maxTips', ...known)
  await requireCode(wallet, target.address, versionOf(parameters))
  return { ...target, ...senderOf(wallet, parameters) }
}

/** A transaction to an address without code succeeds, does nothing, and loses its ether. */
async function requireCode(client: Client, address: Address, version: 1 | 2): Promise<void> {
  if (await getCode(client, { address })) return
  throw new BundleFormError(`The wallet's chain has no contract at ${address}: expected a rollup with the router of version ${version}.`)
}

/** An account's deposit on the client's chain, in wei. */
export async function getRouterDeposit(client: Client, parameters: { address: Address } & RouterOption): Promise<bigint> {
  const { address, abi } = at('verifier', parameters, 'address')
  return readContract(client, { address, abi, functionName: 'deposits', args: [parameters.address] })
}

type DepositParameters = { value: bigint; to?: Address | undefined } & RouterOption & MaxTipsOption

/** Adds to the deposit from which intents pay fees, and at the first router send value. It is the wallet's own, or that of `to`. */
export async function depositToRouter(wallet: RollupWallet, parameters: DepositParameters): Promise<Hash> {
  const { value, to } = parameters
  const contract = await writeAt('verifier', wallet, parameters, 'value', 'to')
  return writeContract(wallet, { ...contract, functionName: 'deposit', args: [to ?? wallet.account.address], value })
}

/** Takes from the wallet's deposit, for itself or for `to`. */
export async function withdrawFromRouter(wallet: RollupWallet, parameters: DepositParameters): Promise<Hash> {
  const { value, to } = parameters
  const contract = await writeAt('verifier', wallet, parameters, 'value', 'to')
  return writeContract(wallet, { ...contract, functionName: 'withdraw', args: [to ?? wallet.account.address, value] })
}

/** Deploys on the wallet's chain the proxy of another chain's account, at `proxyOf(chainId, address)`. */
export async function makeProxy(wallet: RollupWallet, parameters: { chainId: ChainOrId; address: Address } & RouterOption & MaxTipsOption): Promise<Hash> {
  const args = [BigInt(chainIdOf(parameters.chainId)), parameters.address] as const
  const router = await writeAt('router', wallet, parameters, 'chainId', 'address', 'errors')
  return writeContract(wallet, { ...router, functionName: 'makeProxy', args })
}

/** Uses up a nonce on the home chain, so that not even a dishonest operator can execute an intent with it. It also takes the intent. */
export async function cancelIntentNonce(wallet: RollupWallet, parameters: { nonce: bigint } & RouterOption & MaxTipsOption): Promise<Hash> {
  const known = 'calls' in parameters ? Object.keys(parameters) : ['nonce']
  const contract = await writeAt('verifier', wallet, parameters, ...known)
  return writeContract(wallet, { ...contract, functionName: 'cancel', args: [parameters.nonce] })
}

export type ActAsProxyParameters = RouterOption & MaxTipsOption & {
  /** The home chain of the user whose proxy acts. */
  homeChainId: ChainOrId
  to: Address
  /** Of the proxy's own ether. */
  value?: bigint | undefined
  data?: Hex | undefined
}

/** Has the user's proxy on the wallet's chain make a call, without an intent: say, to hand over what it holds. */
export async function actAsProxy(wallet: RollupWallet, parameters: ActAsProxyParameters): Promise<Hash> {
  const { homeChainId, to, value = 0n, data = '0x' } = parameters
  const router = await writeAt('router', wallet, parameters, 'homeChainId', 'to', 'value', 'data')
  return writeContract(wallet, { ...router, functionName: 'act', args: [BigInt(chainIdOf(homeChainId)), to, value, data] })
}

const intents = { address: syncIntentsAddress, abi: syncIntentsAbi } as const

/** Takes back the sponsor's signature of an intent of version 2. */
export async function revokeSponsorship(wallet: RollupWallet, parameters: { intent: Intent } & MaxTipsOption): Promise<Hash> {
  checkCallOptions('The request', parameters, ['intent', 'maxTips'])
  const { intent } = parameters
  // Any other revocation would succeed, and stop nothing.
  if (versionOf(intent) !== 2 || !isAddressEqual(wallet.account.address, intent.payer) || (await getChainId(wallet)) !== intent.chains[0])
    throw new BundleFormError(`This revokes nothing: expected an intent of version 2, and the wallet of its payer ${intent.payer} on chain ${intent.chains[0]}.`)
  return writeContract(wallet, { ...intents, ...senderOf(wallet, parameters), functionName: 'revoke', args: [hashTypedData(intentTypedData(intent))] })
}

/** Whether an account of the client's chain executes intents of version 2. */
export async function intentsEnabled(client: Client, parameters: { address: Address }): Promise<boolean> {
  checkCallOptions('The request', parameters, ['address'])
  return readContract(client, { ...intents, functionName: 'canActFor', args: [parameters.address] })
}

export type EnableIntentsParameters = {
  /** A local account, which then needs no ether. @default The wallet's. */
  account?: Account | undefined
  /** Also if the account delegates to another contract, which it then no longer does. */
  replace?: boolean | undefined
} & MaxTipsOption

/**
 * Delegates a key's account to `syncAccountAddress` by EIP-7702, on the wallet's chain. The wallet pays the gas, so it can be a
 * sponsor's. A Safe or an ERC-7579 account installs `syncIntentsAddress` as a module instead.
 */
export async function enableIntents(wallet: RollupWallet, parameters: EnableIntentsParameters = {}): Promise<Hash> {
  onlyKnown('The request', parameters, ['account', 'replace', 'maxTips'])
  const { account = wallet.account, replace } = parameters
  if (!account.signAuthorization)
    throw new BundleFormError('The account cannot sign an EIP-7702 authorization: expected a local account. A smart account installs syncIntentsAddress as a module.')
  await requireCode(wallet, syncAccountAddress, 2)
  const code = await getCode(wallet, { address: account.address })
  if (code && code !== concat(['0xef0100', syncAccountAddress]).toLowerCase() && !replace)
    throw new BundleFormError(`${account.address} delegates to 0x${code.slice(8)}: set replace to give that up.`)
  const self = isAddressEqual(account.address, wallet.account.address)
  const authorization = await signAuthorization(wallet, { account, address: syncAccountAddress, ...(self && { executor: 'self' }) })
  // It does not call the account: if the authorization is stale, other code there would spend a sponsor's gas.
  return sendTransaction(wallet, { ...senderOf(wallet, parameters), to: zeroAddress, authorizationList: [authorization] })
}
