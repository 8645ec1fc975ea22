import type { BaseError, Client, Hash } from 'viem'
import { simulateBundle, suggestTips } from './actions.js'
import { hasDeadline, hashesOf, remember } from './again.js'
import { defaultSlots } from './bundle.js'
import { checkTips, type MaxTipsOption, maxTipsOf } from './caps.js'
import { BundleFormError, BundleSimulationError } from './errors.js'
import { expiryOf } from './expiry.js'
import { GasLimits } from './gas.js'
import { wholeNumber } from './input.js'
import { type Marking, markGas, marksVersion, type Unmarked, unmarkedOf } from './marks.js'
import { clientsById, max, type Prepared, prepare, signAll } from './prepare.js'
import { ownedTerms, type Payer, paidBy, payerOf } from './rebate.js'
import { signReplacement } from './replacement.js'
import type { ErrorsAbi } from './revert.js'
import { request } from './rpc.js'
import { costsOf, guessGas, hasOpenFees, openTips, withFeesFor, withTipsUpTo } from './tips.js'
import type { Bundle, BundleItem, BundleOptions, EncryptionKey, RelayItem, Simulation, TransactionItem } from './types.js'
import { type Item, isUnsigned, itemsOf, type UnsignedItem } from './unsigned.js'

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
  /** Signs the `replacementId` of a bundle without a `rebate`. Marks commit to who that is, so such a bundle needs it, or `mark: false`. */
  owner?: Payer | undefined
  /**
   * Marks the transactions, so that no leader can run one without the bundle. If you add terms or items afterwards, `sendBundle`
   * signs them again. It extends the expiry only if you gave neither `maxSlots` nor `expirySlot`.
   * If the operator says that its set is too old for marks, nothing is signed unless this is `false`.
   * `true` also fails if a signer drops its mark, which `unmarked` otherwise reports.
   */
  mark?: boolean | undefined
  /** Clients of other operators. The transactions are marked if any of them is at protocol version 3. */
  compareWith?: readonly Client[] | undefined
  /** An ABI with the errors of contracts that the items reach, besides those in their own `abi`. */
  errors?: ErrorsAbi | undefined
} & MaxTipsOption &
  BundleOptions

export type SignBundleReturnType = {
  /** What `sendBundle` takes. */
  bundle: Bundle
  /** Hash of each item's transaction; undefined for a relay step. If `sendBundle` signs again, it updates them. */
  hashes: (Hash | undefined)[]
  /** How the bundle ran as it is signed; absent if nothing had to be found out with it. */
  simulation?: Simulation | undefined
  /** The transactions that a dishonest leader could run alone, and why they have no mark. */
  unmarked: Unmarked[]
}

const defaultSimulationGas = 1_000_000n

/**
 * Signs the transactions of a bundle with local accounts: nonces follow one another over
 * several transactions of an account on a chain, fees are enough to get in, and gas limits come
 * from a simulation of the whole bundle, as a transaction's gas may depend on those before it
 * on other chains. What is returned has run with its final limits.
 *
 * Each transaction gets a mark, which makes it valid only in this bundle, and 4,300 gas for that on top of a given `gas`.
 *
 * Tips rise to pay for relays into full blocks. If every `gas` is given, nothing is simulated: a relay step then counts
 * 250,000 gas for each earlier item on another chain, and a transaction a third of its limit.
 *
 * With a `rebate`, the payer's priority fees that are not given are as high as it needs, and the
 * payer signs the bundle, under a random `replacementId` if there is none.
 *
 * The account must be able to pay for `simulationGas`: if it is about to be funded by the
 * bundle itself, give the item a `gas` of its own.
 *
 * The operator reads what it simulates: for encrypted bundles, give the unsigned items to `encryptBundle` instead.
 *
 * Errors: `BundleFormError` for a field that it cannot sign or a set without marks, `TipsTooHighError`, `BundleSimulationError` if
 * the bundle would fail, and those of `simulateBundle`.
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
  const { chains, simulationGas = defaultSimulationGas, payer: named, owner: signing, mark, compareWith = [], maxTips: _maxTips, errors = [], items: _items, ...given } = parameters
  const items = itemsOf(parameters)
  const abi = [...items.flatMap((item) => (isUnsigned(item) && item.abi) || []), ...errors]
  const rebate = wholeNumber(given.rebate) ?? 0n
  const maxTips = maxTipsOf(parameters, rebate)
  const payer = rebate > 0n ? (named ?? payerOf(items)) : undefined
  const owner = payer ?? (given.replacementId && signing)
  const byId = await clientsById(chains)
  // An operator may be too old to suggest any, or out of reach.
  const tips = items.some((item) => isUnsigned(item) && item.maxPriorityFeePerGas === undefined) ? await suggestTips(client).catch(() => []) : []
  // Only once: whoever has seen two versions with different nonces can run both.
  let prepared = await prepare(items, byId, Number(given.maxSlots ?? defaultSlots), tips)
  const { whyNot, ...options } = await planMarks([client, ...compareWith], given, items, mark, !!owner)
  const gas = new GasLimits(items, BigInt(simulationGas), whyNot ? 0n : markGas, abi)
  const limitOf = (i: number) => gas.of(i)
  // What the operator simulates it could also run, so that has marks too. Its gas limits are ample, so its tips may have to be lower.
  const sign = async (terms: BundleOptions): Promise<Bundle> => {
    const { expirySlot } = terms
    const marking = whyNot || expirySlot === undefined ? undefined : { options: { ...terms, expirySlot }, owner: owner?.address }
    const signed = await signAll(withTipsUpTo(maxTips, prepared, limitOf), limitOf, marking)
    unmarked(signed, items, whyNot, mark) // before the operator sees it
    return { ...terms, items: signed }
  }
  // What pays for the rebate is known when the gas is. A replacement ID changes no result.
  const { rebate: _, replacementId: __, replacementSignature: ___, ...simulated } = options
  let signed: Bundle | undefined
  let simulation: Simulation | undefined
  if (!gas.allGiven || (payer && prepared.some(paidBy(payer)))) {
    do {
      signed = await sign(simulated)
      simulation = await simulatePatiently(client, signed, items)
    } while (!gas.settle(simulation))
  }
  const used = simulation?.items ?? guessGas(prepared, limitOf)
  const { room, relays } = costsOf(prepared, used, tips)
  // The rebate comes out of one chain's vault, and only tips on that chain pay for its room.
  const home = items[0]?.chainId
  const atHome = costsOf(prepared, used, tips.filter((t) => t.chainId === home)).room
  const pays = payer ? paidBy(payer) : hasOpenFees
  const paysAtHome = (p: Prepared | BundleItem, i: number): p is Prepared => pays(p, i) && p.item.chainId === home
  const paying =
    payer && atHome > 0n && prepared.some(paysAtHome)
      ? withFeesFor(rebate + max(atHome, relays), paysAtHome, prepared, used)
      : withFeesFor(payer ? rebate + max(room, relays) : relays, pays, prepared, used)
  const raised = paying.some((p, i) => p !== prepared[i])
  prepared = paying
  checkTips(openTips(prepared, limitOf), maxTips)
  if (owner) signed = await signReplacement(await sign(await ownedTerms(client, options, chains)), owner)
  else signed = signed && !raised ? { ...options, items: signed.items } : await sign(options)
  if ((owner || raised) && simulation) {
    simulation = await simulateBundle(client, signed)
    if (!simulation.success) throw new BundleSimulationError(simulation, [], abi)
  }
  const hashes = hashesOf(signed)
  if (!whyNot) remember({ bundle: signed, prepared, gasOf: limitOf, extensible: !hasDeadline(given), hashes })
  return { bundle: signed, hashes, simulation, unmarked: unmarked(signed.items, items, whyNot) }
}

/** Returns a bundle's options with the last slot, which marks commit to, or why it gets none. */
async function planMarks(
  [client, ...others]: [Client, ...Client[]],
  given: BundleOptions,
  items: readonly Item[],
  mark: boolean | undefined,
  hasOwner: boolean,
): Promise<BundleOptions & { whyNot?: string }> {
  if (mark === false) return { ...given, whyNot: 'marks are turned off' }
  if (!items.some(isUnsigned)) return { ...given, whyNot: signedBefore }
  if (given.replacementId && !hasOwner) throw cannotMark('Marks commit to who signs the replacementId', 'set owner')
  // Those to compare with must answer, unless one knows of marks.
  const answers = await Promise.allSettled(others.map(takesMarks))
  const othersMark = answers.some((a) => a.status === 'fulfilled' && a.value)
  const silent = answers.find((a) => a.status === 'rejected')
  let marks: boolean
  try {
    marks = othersMark || (await takesMarks(client))
  } catch (error) {
    // With all gas and the last slot given, a bundle can be signed where no operator is reachable.
    if (given.expirySlot !== undefined) return given
    const needsOperator = items.some((item) => isUnsigned(item) && item.gas === undefined)
    throw needsOperator ? error : cannotMark('The operator does not answer, and marks commit to the last slot', 'give expirySlot', error as Error)
  }
  if (!marks) throw silent?.reason ?? tooOld()
  if (given.expirySlot !== undefined) return given
  const { maxSlots, ...rest } = given
  return { ...rest, expirySlot: await expiryOf(client, maxSlots) }
}

async function takesMarks(operator: Client): Promise<boolean> {
  try {
    return Number((await request(operator, 'sharedseq_protocol', [])).version) >= marksVersion
  } catch (error) {
    if ((error as BaseError).walk?.((e) => (e as { code?: unknown }).code === methodNotFound)) return false
    throw error
  }
}

function cannotMark(why: string, remedy: string, cause?: Error): BundleFormError {
  const optOut = 'With mark: false, a leader could run each transaction alone (changelog of v0.2.0, step 4 for apps).'
  return new BundleFormError(`${why}: ${remedy}. ${optOut}`, { cause })
}

const tooOld = () => cannotMark(`The operator says that its set has not activated protocol version ${marksVersion}, which has marks`, 'ask another operator')

const methodNotFound = -32601
const signedBefore = 'it was signed before, without a mark'

/** Says why signed items have no mark. Error: `BundleFormError` if one that was to be signed lacks a required one. */
function unmarked(signed: readonly BundleItem[], items: readonly Item[], whyNot: string | undefined, required?: boolean): Unmarked[] {
  const all = unmarkedOf(signed, (i) => (isUnsigned(items[i]!) ? (whyNot ?? 'its signer has dropped the access list') : signedBefore))
  const lacking = all.find(({ item }) => isUnsigned(items[item]!))
  if (required && lacking) throw new BundleFormError(`Item ${lacking.item} cannot be marked: ${lacking.reason}.`)
  return all
}

/** Signs as {@link signBundle} does, without an operator that could be shown anything. */
export async function signUnseen(
  parameters: SignBundleParameters,
  { protocol = 1, minTips = {} }: EncryptionKey,
  marking: Marking,
): Promise<{ items: BundleItem[]; unmarked: Unmarked[] }> {
  const items = itemsOf(parameters)
  const { chains, maxSlots = defaultSlots, mark } = parameters
  const whyNot = mark === false ? 'marks are turned off' : undefined
  for (const [i, item] of items.entries())
    if (isUnsigned(item) && !item.gas)
      throw new BundleFormError(`Item ${i} has no gas: give its limit, as estimating it would show it to an operator.`)
  let signed = items as BundleItem[]
  if (items.some(isUnsigned)) {
    const gas = (i: number) => (items[i] as UnsignedItem).gas! + (whyNot ? 0n : markGas)
    if (!whyNot && protocol < marksVersion) throw tooOld()
    const tips = Object.entries(minTips).map(([chain, minimum]) => ({ chainId: Number(chain), minimum, suggested: minimum }))
    const prepared = await prepare(items, await clientsById(chains), Number(maxSlots), tips)
    checkTips(openTips(prepared, gas), maxTipsOf(parameters))
    signed = await signAll(prepared, gas, whyNot ? undefined : marking)
    const extensible = !hasDeadline(parameters)
    if (!whyNot) remember({ bundle: { ...marking.options, items: signed }, prepared, gasOf: gas, extensible, envelope: marking.envelope, hashes: [] })
  }
  return { items: signed, unmarked: unmarked(signed, items, whyNot, mark) }
}

/** How long signBundle waits for the operator to hear of an account's earlier transactions, in ms. */
const noncePatience = 2_000

/** The rollup's node and the sequencer's hear of an account's newest transactions at different times. */
async function simulatePatiently(client: Client, bundle: Bundle, items: readonly Item[]): Promise<Simulation> {
  let simulation = await simulateBundle(client, bundle)
  const deadline = Date.now() + noncePatience
  while (isBehind(simulation, items) && Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    simulation = await simulateBundle(client, bundle)
  }
  return simulation
}

/** Whether a simulation has not yet reached a nonce that signBundle has found out. */
function isBehind({ failure }: Simulation, items: readonly Item[]): boolean {
  const item = failure?.item === undefined ? undefined : items[failure.item]
  return !!item && isUnsigned(item) && item.nonce === undefined && failure!.reason.includes('nonce too high')
}
