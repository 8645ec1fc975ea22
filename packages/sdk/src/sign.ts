import { type Client, type Hash, keccak256 } from 'viem'
import { simulateBundle } from './actions.js'
import { defaultSlots } from './bundle.js'
import { BundleFormError, BundleSimulationError } from './errors.js'
import { GasLimits } from './gas.js'
import { wholeNumber } from './input.js'
import { clientsById, prepare, signAll } from './prepare.js'
import { type Payer, paidBy, payerOf, signRebate, withFeesFor } from './rebate.js'
import type { Bundle, BundleItem, BundleOptions, RelayItem, Simulation, TransactionItem } from './types.js'
import { isUnsigned, itemsOf, type UnsignedItem } from './unsigned.js'

export type SignBundleParameters = {
  /** Clients of the rollups, for nonces and fees. Not needed for chains of which everything is given. */
  chains: readonly Client[]
  items: readonly (UnsignedItem | TransactionItem | RelayItem)[]
  /** Gas limit with which transactions without `gas` are first simulated. @default 1_000_000n */
  simulationGas?: bigint | undefined
  /**
   * Pays for the `rebate` with the priority fees of its transactions, and signs the bundle.
   * @default The account of the unsigned items after the first, if it is one.
   */
  payer?: Payer | undefined
} & BundleOptions

export type SignBundleReturnType = {
  /** What `sendBundle` takes. */
  bundle: Bundle
  /** Hash of each item's transaction; undefined for a relay step. */
  hashes: (Hash | undefined)[]
  /** How the bundle ran as it is signed; absent if nothing had to be found out with it. */
  simulation?: Simulation | undefined
}

const defaultSimulationGas = 1_000_000n

/**
 * Signs the transactions of a bundle with local accounts: nonces follow one another over
 * several transactions of an account on a chain, fees are the chain's, and gas limits come
 * from a simulation of the whole bundle, as a transaction's gas may depend on those before it
 * on other chains. What is returned has run with its final limits.
 *
 * With a `rebate`, the payer's priority fees that are not given are as high as it needs, and the
 * payer signs the bundle, under a random `replacementId` if there is none.
 *
 * The account must be able to pay for `simulationGas`: if it is about to be funded by the
 * bundle itself, give the item a `gas` of its own.
 *
 * The operator reads what it simulates: for encrypted bundles, give the unsigned items to `encryptBundle` instead.
 *
 * Errors: `BundleFormError` for a field that it cannot sign, `BundleSimulationError` if the bundle would fail,
 * and those of `simulateBundle`.
 *
 * @example
 * const { bundle } = await client.signBundle({
 *   chains: [rollupA, rollupB],
 *   items: [
 *     { chainId: 901, account, to: bridge, data },
 *     { chainId: 902, relay: true },
 *     { chainId: 902, account, to: pool, data: swap },
 *   ],
 * })
 */
export async function signBundle(client: Client, parameters: SignBundleParameters): Promise<SignBundleReturnType> {
  const { chains, simulationGas = defaultSimulationGas, payer: named, ...options } = parameters
  const items = itemsOf(parameters)
  const rebate = wholeNumber(options.rebate) ?? 0n
  const payer = rebate > 0n ? (named ?? payerOf(items)) : undefined
  const byId = await clientsById(chains)
  const prepareAll = () => prepare(items, byId, Number(options.maxSlots ?? defaultSlots))
  let prepared = await prepareAll()
  const gas = new GasLimits(items, BigInt(simulationGas))
  const sign = async (): Promise<Bundle> => ({ ...options, items: await signAll(prepared, (i) => gas.of(i)) })
  let signed = await sign()
  let simulation: Simulation | undefined
  if (!gas.allGiven || (payer && prepared.some(paidBy(payer)))) {
    for (let deadline: number | undefined; ; signed = await sign()) {
      // What pays for the rebate is known when the gas is. A replacement ID is signed later, and changes no result.
      simulation = await simulateBundle(client, { ...signed, rebate: undefined, replacementId: undefined, replacementSignature: undefined })
      deadline ??= Date.now() + noncePatience
      if (foundWrongNonce(simulation, items) && Date.now() < deadline) {
        // The rollup's node and the sequencer's hear of an account's newest transactions at different times.
        await new Promise((resolve) => setTimeout(resolve, 100))
        prepared = await prepareAll()
      } else if (gas.settle(simulation)) break
    }
  }
  if (payer && simulation) {
    prepared = withFeesFor(rebate, payer, prepared, simulation)
    signed = await signRebate(client, await sign(), payer, chains)
    simulation = await simulateBundle(client, signed)
    if (!simulation.success) throw new BundleSimulationError(simulation)
  } else if (payer) signed = await signRebate(client, signed, payer, chains)
  return { bundle: signed, hashes: hashesOf(signed), simulation }
}

export function hashesOf({ items }: Bundle): (Hash | undefined)[] {
  return items.map((it) => (it.transaction === undefined ? undefined : keccak256(it.transaction)))
}

/** Signs as {@link signBundle} does, without an operator that could be shown anything. */
export async function signUnseen(parameters: SignBundleParameters): Promise<BundleItem[]> {
  const items = itemsOf(parameters)
  if (items.every((item): item is BundleItem => !isUnsigned(item))) return items
  const gas = items.map((item, i) => {
    if (!isUnsigned(item)) return 0n
    if (!item.gas) throw new BundleFormError(`Item ${i} has no gas: give its limit, as estimating it would show it to an operator.`)
    return item.gas
  })
  const { chains, maxSlots = defaultSlots } = parameters
  return signAll(await prepare(items, await clientsById(chains), Number(maxSlots)), (i) => gas[i]!)
}

/** How long signBundle asks for nonces again that do not fit, in ms. */
const noncePatience = 2_000

/** Whether a simulation failed because of a nonce that signBundle has found out. */
function foundWrongNonce({ failure }: Simulation, items: SignBundleParameters['items']): boolean {
  const item = failure?.item === undefined ? undefined : items[failure.item]
  return !!item && isUnsigned(item) && item.nonce === undefined && /nonce too (low|high)/.test(failure!.reason)
}
