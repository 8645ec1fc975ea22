// What the router knows of a user, read through the operator, and the choice of a nonce.
import { type Client, encodeFunctionData, type Hex } from 'viem'
import { syncRouterAbi as abi } from '../abis.js'
import type { Intent } from '../types.js'
import { SyncCallError } from './errors.js'
import { routerOf } from './router.js'
import { simulateIntent } from './send.js'

/** A user's nonces on one chain, as far as this program knows them. */
type Known = {
  /** Words of the bitmap below this one are too full. */
  word: bigint
  /** Nonces of intents that may still be executed, with their deadlines. */
  taken: Map<bigint, bigint>
}
const known = new Map<string, Known>()

/** A word with fewer free bits is left, so that two programs of one user seldom draw the same nonce. */
const leastFree = 64

/** Seconds by which a bitmap that another send is still reading may be out of date. */
const lag = 60n

/** The words that one request reads, counted from the first that may have room. */
const offsets = [0n, 1n, 2n, 4n, 16n, 128n, 1024n]

type Draft = Omit<Intent, 'nonce'>

async function readRouter(client: Client, { version, user, chains }: Draft, calls: Hex[]): Promise<bigint[]> {
  const [chainId, to] = [chains[0]!, routerOf({ version }).verifier]
  const simulation = await simulateIntent(client, { version, user, calls: calls.map((data) => ({ chainId, to, value: 0n, data })) })
  if (!simulation.success) throw new SyncCallError(simulation.failure)
  return simulation.results.map(BigInt)
}

/** The payer's. */
export async function readDeposit(client: Client, intent: Draft): Promise<bigint> {
  const [deposit] = await readRouter(client, intent, [encodeFunctionData({ abi, functionName: 'deposits', args: [intent.payer] })])
  return deposit!
}

/**
 * Draws an unused nonce, and does not draw it again until the deadline. It is in the lowest word of the bitmap that has
 * room, as a word's first nonce costs 17,100 more gas than the others.
 */
export async function takeNonce(client: Client, intent: Draft, slot: bigint): Promise<bigint> {
  const { chains, user, deadline } = intent
  const key = `${routerOf(intent).name} ${chains[0]} ${user.toLowerCase()}`
  const state = known.get(key) ?? { word: 0n, taken: new Map<bigint, bigint>() }
  known.set(key, state)
  // Those that were executed are in the bitmap by now.
  for (const [nonce, until] of state.taken) if (until + lag < slot) state.taken.delete(nonce)
  for (let first = state.word; ; ) {
    const words = offsets.map((offset) => first + offset)
    const bitmaps = await readRouter(client, intent, words.map((word) => encodeFunctionData({ abi, functionName: 'nonces', args: [user, word] })))
    const free = words.map((word, i) => freeIn(word, bitmaps[i]!, state.taken))
    const roomy = free.findIndex((nonces) => nonces.length >= leastFree)
    if (roomy === 0) {
      const nonce = free[0]![Math.floor(Math.random() * free[0]!.length)]!
      state.taken.set(nonce, deadline)
      state.word = first
      return nonce
    }
    first = words.at(roomy < 0 ? -1 : roomy - 1)! + 1n
  }
}

function freeIn(word: bigint, bitmap: bigint, taken: ReadonlyMap<bigint, bigint>): bigint[] {
  const nonces = Array.from({ length: 256 }, (_, bit) => word * 256n + BigInt(bit))
  return nonces.filter((nonce) => ((bitmap >> (nonce % 256n)) & 1n) === 0n && !taken.has(nonce))
}
