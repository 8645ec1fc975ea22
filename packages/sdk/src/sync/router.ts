// The routers of synchronous calls, as in packages/contracts/src/sync. Each contract has one address on all chains.
import { type Address, encodePacked, getContractAddress, zeroHash } from 'viem'
import { type ChainOrId, chainIdOf } from '../bundle.js'
import { BundleFormError } from '../errors.js'
import { checkOptions } from '../input.js'
import type { Intent } from '../types.js'

export const syncRouterAddress = '0x59EbB474e3eF07A63814Ae1a13d0125995a9Cce2' as const
export const syncRouterV2Address = '0x27EEEc4693914f74FEbf3203582A16FB2392b168' as const
/** Checks the intents of the second router, and has their deposits and nonces. */
export const syncIntentsAddress = '0x440b3D3651351D22510a68d4F722B59889170Bc0' as const
/** What a key's account delegates to by EIP-7702, so that it executes its intents. */
export const syncAccountAddress: Address = /*#__PURE__*/ getContractAddress({ from: syncIntentsAddress, nonce: 1n })

export type RouterOption = Pick<Intent, 'version'>

// A proxy is a clone of the first contract that its router has created: head and tail are the code around that address.
const routers = {
  1: {
    router: syncRouterAddress,
    verifier: syncRouterAddress,
    name: 'SyncRouter',
    head: '0x6100493d81600a3d39f3363d3d373d3d3d363d73',
    tail: '0x5af43d82803e903d91602b57fd5bf3',
  },
  2: {
    router: syncRouterV2Address,
    verifier: syncIntentsAddress,
    name: 'SyncIntents',
    head: '0x604f3d8160093d39f336600557005b363d3d373d3d3d363d73',
    tail: '0x5af43d82803e903d91603157fd5bf3',
  },
} as const

/** The router of a call or of an intent. In a signed intent, as on the wire, no version means the first. Error: `BundleFormError`. */
export function versionOf(given: Pick<Intent, 'version' | 'signature' | 'payerSignature'>): 1 | 2 {
  const { version = isSigned(given) ? 1 : 2 } = given
  if (version !== 1 && version !== 2) throw new BundleFormError(`version is ${version}: expected the number 2, or 1 for the first router.`)
  return version
}

export const isSigned = ({ signature, payerSignature }: Pick<Intent, 'signature' | 'payerSignature'>): boolean => (signature ?? payerSignature) !== undefined

export const routerOf = (given: RouterOption) => routers[versionOf(given)]

/** The address that stands for an account of a chain. It is the same on all chains, and known before it is deployed. */
export function proxyOf(chain: ChainOrId, account: Address, options: RouterOption = {}): Address {
  if (typeof options !== 'object') throw new BundleFormError(`The options of proxyOf are ${options}: expected { version }.`)
  checkOptions('proxyOf', options, ['version'])
  const { router: from, head, tail } = routerOf(options)
  const code = getContractAddress({ from, nonce: 1n })
  const bytecode = encodePacked(['bytes', 'address', 'bytes', 'uint64', 'address'], [head, code, tail, BigInt(chainIdOf(chain)), account])
  return getContractAddress({ opcode: 'CREATE2', from, salt: zeroHash, bytecode })
}
