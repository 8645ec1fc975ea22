// Finds gas limits by simulating the whole bundle. The gas that a transaction uses is not the limit that it needs:
// ERC-4337's EntryPoint, for one, reverts unless far more is left. So a limit counts only once the item has run with it.
import { parseTransaction, size } from 'viem'
import { BundleFormError, BundleSimulationError } from './errors.js'
import type { ErrorsAbi } from './revert.js'
import type { Simulation } from './types.js'
import { type Item, isUnsigned, type UnsignedItem } from './unsigned.js'

// What operators accept.
const maxTransactionGas = 16_777_216n
const maxBundleGas = 30_000_000n

type Ran = Pick<Simulation['items'][number], 'status' | 'gasUsed' | 'logs'>

/** Stands for the run of a `sync` item whose calls were not found, for which too little gas is one cause. */
const aborted: Ran = { status: 'reverted', gasUsed: 0n, logs: [] }

/** An item without a given limit. */
type Search = {
  index: number
  mayRevert: boolean
  sync: boolean
  /** At least its intrinsic gas: with less, operators refuse to simulate. */
  least: bigint
  /** Undefined until it has run. */
  limit?: bigint
  /** Its first run that may have lacked gas, or the first that more gas made succeed. */
  short?: { ran: Ran; simulation: Simulation }
  /** Its run with ample gas, and that limit. With its final limit it has to do the same. */
  measured?: { ran: Ran; limit: bigint }
}

const min = (...all: bigint[]) => all.reduce((a, b) => (b < a ? b : a))
const sum = (all: bigint[]) => all.reduce((a, b) => a + b, 0n)

function leastGas({ data = '0x', accessList = [], authorizationList = [] }: UnsignedItem): bigint {
  const accesses = accessList.reduce((n, { storageKeys }) => n + 1 + storageKeys.length, 0)
  return BigInt(53_000 + 40 * size(data) + 2_400 * accesses + 25_000 * authorizationList.length)
}

/** A call keeps a 64th of its gas back, with which the caller may revert for a reason of its own, or even succeed. */
const exhausted = (ran: Ran, limit: bigint) => ran.gasUsed * 20n >= limit * 19n

function runOf({ index, sync }: Search, { items, failure }: Simulation): Ran | undefined {
  const ran = items.find((it) => it.item === index && !it.carrier)
  if (!sync || failure?.item !== index) return ran
  if (ran?.status === 'reverted' || failure.reason.startsWith('cannot be included')) return ran
  return aborted
}

export class GasLimits {
  private readonly given: (bigint | undefined)[]
  private readonly searches: Search[]
  /** Half as much again covers refunds and the 64ths that calls keep back. A bundle without room for that gets a 16th. */
  private marginDivisor = 2n

  /** `start` is the limit that items are first simulated with, as far as the bundle has room. `mark` is the gas of each one's mark. */
  constructor(
    items: readonly Item[],
    private readonly start: bigint,
    mark = 0n,
    private readonly errors: ErrorsAbi = [],
  ) {
    const marked = (gas: bigint | undefined) => gas && (gas > maxTransactionGas ? gas : min(gas + mark, maxTransactionGas))
    this.given = items.map((item) => (isUnsigned(item) ? marked(item.gas) : item.relay ? 0n : (parseTransaction(item.transaction).gas ?? 0n)))
    this.searches = items.flatMap((item, index) =>
      isUnsigned(item) && item.gas === undefined ? [{ index, mayRevert: !!item.mayRevert, sync: !!item.sync, least: leastGas(item) + mark }] : [],
    )
  }

  get allGiven(): boolean {
    return this.searches.length === 0
  }

  /** An item's limit for the next simulation. */
  of(index: number): bigint {
    const s = this.searches.find((s) => s.index === index)
    if (!s) return this.given[index]!
    if (s.limit !== undefined) return s.limit
    const share = min(this.start, s.least + this.spare() / BigInt(this.searches.filter((s) => s.limit === undefined).length))
    return share > s.least ? share : s.least
  }

  /** Takes a simulation with the present limits, and says whether they are final. Error: `BundleSimulationError`. */
  settle(simulation: Simulation): boolean {
    const tried = this.searches.map((s) => this.of(s.index))
    for (const [i, s] of this.searches.entries()) {
      const limit = tried[i]!
      const ran = runOf(s, simulation)
      if (!ran && simulation.success) throw new BundleFormError(`The simulation has no result for item ${s.index}: set its gas.`)
      if (!ran && simulation.failure?.item !== s.index) break
      if (ran && this.suffices(s, ran, limit)) {
        if (!s.measured) this.measure(s, ran, limit)
        continue
      }
      if (ran && (ran.status !== s.short?.ran.status || s.short.ran === aborted)) s.short = { ran, simulation }
      if (!ran || !this.raise(s, limit)) this.giveUp(s, simulation, ran, limit)
      return false // what the later items did may depend on this one
    }
    if (!simulation.success) throw new BundleSimulationError(simulation, [], this.errors)
    return this.searches.every((s, i) => s.limit === tried[i])
  }

  private spare(): bigint {
    return maxBundleGas - sum(this.given.map((gas) => gas ?? 0n)) - sum(this.searches.map((s) => s.limit ?? s.least))
  }

  /** The highest limit that the bundle has room for. If that is less than wanted, margins shrink. */
  private grant(s: Search, wanted: bigint): bigint {
    const most = () => (s.limit ?? s.least) + this.spare()
    if (most() < min(wanted, maxTransactionGas) && this.marginDivisor === 2n) {
      const generous = this.searches.filter((other) => other.measured && other.limit! <= this.withMargin(other.measured.ran))
      this.marginDivisor = 16n
      for (const other of generous) other.limit = min(other.limit!, this.withMargin(other.measured!.ran))
    }
    return min(wanted, maxTransactionGas, most())
  }

  private withMargin({ gasUsed }: Ran): bigint {
    return gasUsed + gasUsed / this.marginDivisor
  }

  private suffices({ measured, mayRevert }: Search, ran: Ran, limit: bigint): boolean {
    if (!measured) return ran.status === 'success' && !exhausted(ran, limit)
    if (limit >= measured.limit) return ran.status === 'success' || mayRevert
    return ran.status === measured.ran.status && ran.logs.length === measured.ran.logs.length
  }

  private measure(s: Search, ran: Ran, limit: bigint): void {
    s.limit = min(this.grant(s, this.withMargin(ran)), this.withMargin(ran)) // the margin may have shrunk
    s.measured = { ran, limit }
  }

  private raise(s: Search, limit: bigint): boolean {
    s.limit = this.grant(s, min(4n * limit, s.measured?.limit ?? maxTransactionGas))
    return s.limit > limit
  }

  /** More gas does not help, or cannot be had. */
  private giveUp(s: Search, simulation: Simulation, ran: Ran | undefined, limit: bigint): void {
    const short = s.measured ? undefined : s.short
    // It may burn whatever it gets, so it gets no more than after its first run.
    if (short && short.ran !== aborted && (s.mayRevert || short.ran.status === 'success')) return this.measure(s, short.ran, 0n)
    if (simulation.success) throw new BundleFormError(`Item ${s.index} needs more gas than the bundle has room for: split the bundle.`)
    const hint = `It was simulated with a gas limit of ${limit}, as none was given: set gas, or simulationGas.`
    // That the account cannot pay for a raised limit must not hide why the item reverted.
    if (short && !ran) throw new BundleSimulationError(short.simulation, [`With more gas: ${simulation.failure?.reason}.`, hint], this.errors)
    const gasIsTheCause = ran ? exhausted(ran, limit) : /gas|funds/.test(simulation.failure!.reason)
    throw new BundleSimulationError(simulation, gasIsTheCause ? [hint] : [], this.errors)
  }
}
