// Items as callers write them. Every field is signed or refused: dropping one makes another transaction, which can lose ether.
import {
  type Abi,
  type AccessList,
  type Address,
  encodeDeployData,
  encodeFunctionData,
  type Hex,
  type LocalAccount,
  type SignedAuthorization,
} from 'viem'
import { chainIdOf } from './bundle.js'
import { BundleFormError } from './errors.js'
import { onlyKnown, wholeNumber } from './input.js'
import type { BundleItem, TransactionItem } from './types.js'

/** An EIP-7702 authorization that is signed with the bundle, for the item's chain and with the right nonce. */
export type UnsignedAuthorization = {
  /** Delegates, and signs. */
  account: Pick<LocalAccount, 'address' | 'signAuthorization'>
  /** The contract that it delegates to. */
  address: Address
}

/** A transaction of a bundle that is not signed yet. What is not given is found out. */
export type UnsignedItem = {
  chainId: number
  /** Sends and signs the transaction. */
  account: Pick<LocalAccount, 'address' | 'signMessage' | 'signTransaction'>
  /** Without it the transaction creates a contract. */
  to?: Address | undefined
  /** In wei. */
  value?: bigint | undefined
  data?: Hex | undefined
  accessList?: AccessList | undefined
  /** Makes it an EIP-7702 transaction. Each authorization uses a nonce of its signer. */
  authorizationList?: readonly (SignedAuthorization | UnsignedAuthorization)[] | undefined
  /** With `functionName` or `bytecode`, and `args`, instead of `data`: as in viem's `writeContract` and `deployContract`. */
  abi?: Abi | readonly unknown[] | undefined
  functionName?: string | undefined
  bytecode?: Hex | undefined
  args?: readonly unknown[] | undefined
  /** Another name for `to`. */
  address?: Address | undefined
  /** Another name for `data`. */
  input?: Hex | undefined
  /** Another name for `gas`. */
  gasLimit?: bigint | undefined
  /**
   * @default The next of the account on the chain, earlier items and what waits in the pool included. Bundles
   * that wait are not: wait for them first, or give the nonce.
   */
  nonce?: number | undefined
  /** @default What the simulation used, and half as much again; more if it needs that. */
  gas?: bigint | undefined
  /**
   * Wei per gas.
   * @default What the base fee can rise to while the bundle waits, at least twice the present one, and the priority fee.
   */
  maxFeePerGas?: bigint | undefined
  /** Wei per gas. @default The higher of what the chain's node and the operator suggest, or more with a `rebate` or relays to pay for. */
  maxPriorityFeePerGas?: bigint | undefined
  mayRevert?: boolean | undefined
  sync?: TransactionItem['sync']
  logs?: TransactionItem['logs']
  relay?: undefined
  transaction?: undefined
}

export type Item = UnsignedItem | BundleItem

export const isUnsigned = (item: Item): item is UnsignedItem => !item.relay && item.transaction === undefined

const transactionFields: (keyof UnsignedItem)[] = [
  ...(['to', 'value', 'data', 'accessList', 'authorizationList', 'nonce', 'gas', 'maxFeePerGas', 'maxPriorityFeePerGas'] as const),
  ...(['abi', 'functionName', 'bytecode', 'args', 'address', 'input', 'gasLimit'] as const),
]

/** Returns a bundle's items, with `to`, `data` and `gas` set from their other forms. Error: `BundleFormError`. */
export function itemsOf(bundle: { items: readonly Item[] }): Item[] {
  nothingToSign('The bundle', bundle)
  return bundle.items.map((given, i) => {
    const item = { ...given, chainId: chainIdOf(given.chainId) }
    if (isUnsigned(item)) return resolve(`Item ${i}`, item)
    nothingToSign(`Item ${i}`, item)
    return item
  })
}

function nothingToSign(what: string, given: Record<string, unknown>): void {
  const field = transactionFields.find((name) => given[name] !== undefined)
  if (field) throw new BundleFormError(`${what} has ${field}, which would not be signed: expected it only in unsigned transactions.`)
}

/** Requests that viem has prepared repeat what follows from the other fields. */
type Implied = { from?: Address; chain?: { id: number }; type?: string }

function resolve(what: string, { from, chain, type, relay: _, ...item }: UnsignedItem & Implied): UnsignedItem {
  onlyKnown(what, item, ['chainId', 'account', 'mayRevert', 'sync', 'logs', ...transactionFields])
  if (typeof item.account?.signTransaction !== 'function')
    throw new BundleFormError(`${what} cannot be signed: expected a local account, a signed transaction, or relay.`)
  const one = <T>(forms: Record<string, T | undefined>): T | undefined => {
    const given = Object.entries(forms).filter(([, value]) => value !== undefined && value !== null)
    if (new Set(given.map(([, value]) => String(value).toLowerCase())).size > 1)
      throw new BundleFormError(`${what} has ${given.map(([name]) => name).join(' and ')}, which differ: leave one out.`)
    return given[0]?.[1]
  }
  const authorizationList = item.authorizationList?.length ? item.authorizationList : undefined
  const signedType = authorizationList ? 'eip7702' : 'eip1559'
  one({ from, account: item.account.address })
  one({ chain: chain?.id, chainId: item.chainId })
  one({ type, [`the fields of ${signedType}`]: signedType })
  const to = one({ to: item.to, address: item.address })
  const data = one({ data: item.data, input: item.input, [item.bytecode ? 'bytecode' : 'functionName']: encode(what, item) })
  if (to && item.bytecode) throw new BundleFormError(`${what} has bytecode and a recipient: a deployment has none.`)
  if (!to && (item.functionName || authorizationList || (item.value && (!data || data === '0x'))))
    throw new BundleFormError(`${what} has no recipient, so it would create a contract: set to.`)
  const limit = one({ gas: item.gas, gasLimit: item.gasLimit })
  const gas = wholeNumber(limit)
  if (limit !== undefined && gas === undefined) throw new BundleFormError(`${what} has gas ${limit}: expected a whole number.`)
  return { ...item, to, data, gas, authorizationList }
}

function encode(what: string, { abi, functionName, bytecode, args }: UnsignedItem): Hex | undefined {
  if (!abi && !functionName && !args) return bytecode
  if (abi && functionName && !bytecode) return encodeFunctionData({ abi, functionName, args })
  if (abi && bytecode && !functionName) return encodeDeployData({ abi, bytecode, args })
  throw new BundleFormError(`${what} cannot be encoded: expected abi with either functionName or bytecode.`)
}
