import {
  type AccessList,
  type Address,
  type Client,
  type Hash,
  type Hex,
  isAddressEqual,
  keccak256,
  type LocalAccount,
  parseTransaction,
  recoverTransactionAddress,
  size,
  slice,
  type TransactionSerialized,
} from 'viem'
import { estimateMaxPriorityFeePerGas, getBlock, getTransactionCount } from 'viem/actions'
import { simulateBundle } from './actions.js'
import { chainIdOf, defaultSlots } from './bundle.js'
import { BundleFormError, BundleSimulationError } from './errors.js'
import { onlyKnown, wholeNumber } from './input.js'
import { type Payer, payerOf, signRebate } from './rebate.js'
import type { Bundle, BundleItem, BundleOptions, RelayItem, Simulation, TransactionItem } from './types.js'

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
  /**
   * @default The next of the account on the chain, earlier items and what waits in the pool included. Bundles
   * that wait are not: wait for them first, or give the nonce.
   */
  nonce?: number | undefined
  /** @default What the simulation used, and half as much again. */
  gas?: bigint | undefined
  /**
   * Wei per gas.
   * @default What the base fee can rise to while the bundle waits, at least twice the present one, and the priority fee.
   */
  maxFeePerGas?: bigint | undefined
  /** Wei per gas. @default What the chain's node suggests, or more if the bundle has a `rebate` to pay for. */
  maxPriorityFeePerGas?: bigint | undefined
  mayRevert?: boolean | undefined
  relay?: undefined
  transaction?: undefined
}

export type SignBundleParameters = {
  /** Clients of the rollups, for nonces and fees. Not needed for chains of which everything is given. */
  chains: readonly Client[]
  items: readonly (UnsignedItem | TransactionItem | RelayItem)[]
  /** Gas limit with which transactions are simulated whose gas is to be found out. @default 1_000_000n */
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

/** Fees of a transaction, in wei per gas. */
type Fees = { maxFeePerGas: bigint; maxPriorityFeePerGas: bigint }
type Prepared = Fees & { item: UnsignedItem; nonce: number }

/**
 * Signs the transactions of a bundle with local accounts: nonces follow one another over
 * several transactions of an account on a chain, fees are the chain's, and gas limits come
 * from a simulation of the whole bundle, as a transaction's gas may depend on those before it
 * on other chains. The signed bundle is simulated once more, with its final limits.
 *
 * With a `rebate`, the payer's priority fees that are not given are as high as it needs, and the
 * payer signs the bundle, under a random `replacementId` if there is none.
 *
 * The account must be able to pay for `simulationGas`: if it is about to be funded by the
 * bundle itself, give the item a `gas` of its own.
 *
 * The operator reads what it simulates: for encrypted bundles, give the unsigned items to `encryptBundle` instead.
 *
 * Errors: `BundleSimulationError` if the bundle would fail, and those of `simulateBundle`.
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
  const { chains, simulationGas = defaultSimulationGas, payer: _, ...options } = parameters
  const rebate = wholeNumber(options.rebate) ?? 0n
  const payer = rebate > 0n ? payerOf(parameters) : undefined
  const items = parameters.items.map((item) => ({ ...item, chainId: chainIdOf(item.chainId) }))
  const byId = await clientsById(chains)
  const prepareAll = () => prepare(items, byId, Number(options.maxSlots ?? defaultSlots))
  let prepared = await prepareAll()
  const sign = async (gasOf: (i: number) => bigint): Promise<Bundle> => ({
    ...options,
    items: await signAll(prepared, gasOf),
  })
  const known = prepared.map((p) => ('item' in p ? p.item.gas : 0n))
  let signed = await sign((i) => known[i] ?? simulationGas)
  let simulation: Simulation | undefined
  if (known.includes(undefined) || (payer && prepared.some(paidBy(payer)))) {
    // What pays for the rebate is known when the gas is. A replacement ID is signed later, and changes no result.
    const unnamed = () => ({ ...signed, replacementId: undefined, replacementSignature: undefined })
    const simulate = () => simulateBundle(client, { ...unnamed(), rebate: undefined })
    let probe = await simulate()
    // The rollup's node and the sequencer's hear of an account's newest transactions at different times.
    for (const start = Date.now(); foundWrongNonce(probe, items) && Date.now() - start < noncePatience; ) {
      await new Promise((resolve) => setTimeout(resolve, 100))
      prepared = await prepareAll()
      signed = await sign((i) => known[i] ?? simulationGas)
      probe = await simulate()
    }
    if (!probe.success)
      throw new BundleSimulationError(
        probe,
        ranOutOfGas(probe, known, simulationGas)
          ? [`It ran with a gas limit of ${simulationGas}, as none was given: set gas, or simulationGas.`]
          : undefined,
      )
    if (payer) prepared = withFeesFor(rebate, payer, prepared, probe)
    signed = await sign((i) => known[i] ?? limit(probe, i))
    if (payer) signed = await signRebate(client, signed, payer, chains)
    // Gas limits can change what a transaction does: what is returned has run as it is.
    simulation = await simulateBundle(client, payer ? signed : unnamed())
    if (!simulation.success) throw new BundleSimulationError(simulation)
  } else if (payer) signed = await signRebate(client, signed, payer, chains)
  return { bundle: signed, hashes: hashesOf(signed), simulation }
}

export function hashesOf({ items }: Bundle): (Hash | undefined)[] {
  return items.map((it) => (it.transaction === undefined ? undefined : keccak256(it.transaction)))
}

const unsignedOptions: (keyof UnsignedItem)[] = [
  'chainId',
  'account',
  'to',
  'value',
  'data',
  'accessList',
  'nonce',
  'gas',
  'maxFeePerGas',
  'maxPriorityFeePerGas',
  'mayRevert',
]

/** Signs as {@link signBundle} does, without an operator that could be shown anything. */
export async function signUnseen({ items: given, chains, maxSlots }: SignBundleParameters): Promise<BundleItem[]> {
  const items = given.map((item) => ({ ...item, chainId: chainIdOf(item.chainId) }))
  if (items.every((item): item is BundleItem => !('account' in item))) return items
  const gas = items.map((item, i) => {
    if (item.relay || item.transaction !== undefined) return 0n
    onlyKnown(`Item ${i}`, item, unsignedOptions)
    const limit = wholeNumber(item.gas)
    if (!limit) throw new BundleFormError(`Item ${i} has no gas: give its limit, as estimating it would show it to an operator.`)
    return limit
  })
  return signAll(await prepare(items, await clientsById(chains), Number(maxSlots ?? defaultSlots)), (i) => gas[i]!)
}

function signAll(prepared: (Prepared | BundleItem)[], gasOf: (i: number) => bigint): Promise<BundleItem[]> {
  return Promise.all(
    prepared.map(async (p, i): Promise<BundleItem> => {
      if (!('item' in p)) return p
      const { account, chainId, to, value, data, accessList, mayRevert } = p.item
      const transaction = await account.signTransaction({
        type: 'eip1559',
        chainId,
        nonce: p.nonce,
        gas: gasOf(i),
        maxFeePerGas: p.maxFeePerGas,
        maxPriorityFeePerGas: p.maxPriorityFeePerGas,
        to,
        value,
        data,
        accessList,
      })
      return { chainId, transaction, mayRevert }
    }),
  )
}

/** Tells items whose priority fee can be raised, so that the payer pays for the rebate with it. */
function paidBy(payer: Payer): (p: Prepared | BundleItem, i: number) => p is Prepared {
  return (p, i): p is Prepared =>
    i > 0 &&
    'item' in p &&
    isAddressEqual(p.item.account.address, payer.address) &&
    p.item.maxFeePerGas === undefined &&
    p.item.maxPriorityFeePerGas === undefined
}

/** Raises the payer's priority fees until they pay for a rebate, and a tenth more: the bundle may use less gas when it runs. */
function withFeesFor(
  rebate: bigint,
  payer: Payer,
  prepared: (Prepared | BundleItem)[],
  probe: Simulation,
): (Prepared | BundleItem)[] {
  const paysRebate = paidBy(payer)
  const gas = probe.items.reduce((sum, { item, gasUsed }) => (paysRebate(prepared[item]!, item) ? sum + gasUsed : sum), 0n)
  if (gas === 0n) return prepared // all fees are given
  const needed = (rebate * 11n) / (gas * 10n) + 1n
  return prepared.map((p, i) => {
    if (!paysRebate(p, i) || p.maxPriorityFeePerGas >= needed) return p
    return { ...p, maxFeePerGas: p.maxFeePerGas + needed - p.maxPriorityFeePerGas, maxPriorityFeePerGas: needed }
  })
}

/** How long signBundle asks for nonces again that do not fit, in ms. */
const noncePatience = 2_000

/** Whether a simulation failed because of a nonce that signBundle has found out. */
function foundWrongNonce({ failure }: Simulation, items: SignBundleParameters['items']): boolean {
  const item = failure?.item === undefined ? undefined : items[failure.item]
  return !!item && !item.relay && !item.transaction && item.nonce === undefined && /nonce too (low|high)/.test(failure!.reason)
}

/** Whether a simulation failed because of the gas limit that items have for it. */
function ranOutOfGas({ failure, items }: Simulation, known: (bigint | undefined)[], simulationGas: bigint): boolean {
  if (failure?.item === undefined || known[failure.item] !== undefined) return false
  const ran = items.find((it) => it.item === failure.item)
  // A call keeps a 64th of its gas back, with which it may give a reason of its own.
  return ran ? ran.gasUsed * 20n >= simulationGas * 19n : /gas|funds/.test(failure.reason)
}

/**
 * The gas limit for what an item used. Refunds are paid afterwards, up to a fifth of what was
 * used before them, and each call keeps a 64th back: half as much again covers both.
 */
function limit(probe: Simulation, i: number): bigint {
  const ran = probe.items.find((it) => it.item === i)
  if (!ran) throw new BundleFormError(`The simulation has no result for item ${i}: set its gas.`)
  return (ran.gasUsed * 3n) / 2n
}

export async function clientsById(chains: readonly Client[]): Promise<Map<number, Client>> {
  return new Map(
    await Promise.all(
      chains.map(async (c): Promise<[number, Client]> => {
        if (c.chain) return [c.chain.id, c]
        return [Number(await c.request({ method: 'eth_chainId' } as never)), c]
      }),
    ),
  )
}

/** Gives the unsigned items their nonces and fees. */
async function prepare(
  items: SignBundleParameters['items'],
  clients: Map<number, Client>,
  slots: number,
): Promise<(Prepared | BundleItem)[]> {
  const client = (chainId: number) => {
    const c = clients.get(chainId)
    if (!c) throw new BundleFormError(`No client for chain ${chainId}: expected one of it in chains.`)
    return c
  }
  const next = new Map<string, number>()
  const feesOf = new Map<number, Fees>()
  const out: (Prepared | BundleItem)[] = []
  for (const item of items) {
    if (item.relay) {
      out.push(item)
      continue
    }
    if (item.transaction !== undefined) {
      // Its account may have unsigned transactions after it.
      const serializedTransaction = item.transaction as TransactionSerialized
      const sender = await recoverTransactionAddress({ serializedTransaction })
      next.set(`${item.chainId} ${sender.toLowerCase()}`, (parseTransaction(serializedTransaction).nonce ?? 0) + 1)
      out.push(item)
      continue
    }
    const { chainId, account } = item
    const place = `${chainId} ${account.address.toLowerCase()}`
    const nonce =
      item.nonce ??
      next.get(place) ??
      (await getTransactionCount(client(chainId), { address: account.address, blockTag: 'pending' }))
    next.set(place, nonce + 1)
    let { maxFeePerGas, maxPriorityFeePerGas } = item
    if (maxFeePerGas === undefined || maxPriorityFeePerGas === undefined) {
      let fees = feesOf.get(chainId)
      if (!fees) feesOf.set(chainId, (fees = await currentFees(client(chainId), slots)))
      // A cap that is given also bounds the priority fee that is not.
      const suggested = fees.maxPriorityFeePerGas
      maxPriorityFeePerGas ??= maxFeePerGas !== undefined && maxFeePerGas < suggested ? maxFeePerGas : suggested
      maxFeePerGas ??= fees.maxFeePerGas - suggested + maxPriorityFeePerGas
    }
    out.push({ item, nonce, maxFeePerGas, maxPriorityFeePerGas })
  }
  return out
}

/** What the base fee cannot rise above while the bundle waits, 25 slots at most, and the priority fee. */
async function currentFees(client: Client, slots: number): Promise<Fees> {
  const [block, maxPriorityFeePerGas] = await Promise.all([getBlock(client), estimateMaxPriorityFeePerGas(client)])
  const rise = Math.max(2, highestRise(block.extraData) ** Math.min(slots, defaultSlots))
  const baseFee = ((block.baseFeePerGas ?? 0n) * BigInt(Math.ceil(rise * 100))) / 100n
  return { maxFeePerGas: baseFee + maxPriorityFeePerGas, maxPriorityFeePerGas }
}

/**
 * By how much the base fee rises after a full block. Since Holocene a chain's blocks have its
 * EIP-1559 parameters in their extra data: a version, the denominator, the elasticity.
 */
function highestRise(extraData: Hex | undefined): number {
  if (!extraData || size(extraData) < 9) return 1.02 // the OP Stack's usual ones
  const denominator = Number(slice(extraData, 1, 5))
  const elasticity = Number(slice(extraData, 5, 9))
  return denominator > 0 && elasticity > 0 ? 1 + (elasticity - 1) / denominator : 1.02
}
