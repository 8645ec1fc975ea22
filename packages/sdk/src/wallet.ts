// Bundles of transactions that a browser wallet signs. It does that only by sending them to the RPC of a chain.
import { bytesToHex, type Client, createClient, type Hash, http } from 'viem'
import { type BundleBuilder, bundle, type ChainOrId, chainIdOf } from './bundle.js'
import { BundleFormError } from './errors.js'
import { checkOptions } from './input.js'
import { request } from './rpc.js'
import { markShown } from './shown.js'

export type CreateWalletSessionParameters = {
  /** Address of an operator's `sharedseq` RPC, as the user's browser reaches it. */
  url: string
  /** The bundle's chains. */
  chains: readonly ChainOrId[]
  /**
   * 32 random bytes, of an earlier session of this user. The wallet has its addresses then. Who knows them can read the
   * bundle.
   */
  secret?: Hash | undefined
}

export type WaitForTransactionsParameters = {
  /** Between two questions, in ms. @default 500 */
  pollingInterval?: number | undefined
  /** Ends the waiting: it fails with the signal's reason. */
  signal?: AbortSignal | undefined
}

/** A bundle under construction. It is forgotten 10 minutes after its last transaction. */
export type WalletSession = {
  secret: Hash
  /** By chain ID: what the wallet needs as the chain's RPC. */
  urls: Readonly<Record<number, string>>
  /** Adds a step that executes on the chain the L2ToL2 messages which the transactions so far send there. */
  relay(chain: ChainOrId): Promise<void>
  /** The bundle so far. It is sent by `sendBundle` only. */
  bundle(): Promise<BundleBuilder>
  /**
   * The bundle, once it has so many transactions. Error: `BundleFormError` if it has more, as wallets send again what is
   * pending from before.
   */
  waitForTransactions(count: number, options?: WaitForTransactionsParameters): Promise<BundleBuilder>
}

/**
 * Begins a bundle of transactions that a browser wallet signs.
 *
 * @example
 * const session = await createWalletSession({ url: 'http://127.0.0.1:7546', chains: [901, 902] })
 * // Give the wallet session.urls as the RPCs of the chains, and have it send a transaction on each. Then:
 * const { bundleHash } = await client.sendBundle(await session.waitForTransactions(2))
 */
export async function createWalletSession(parameters: CreateWalletSessionParameters): Promise<WalletSession> {
  checkOptions('createWalletSession', parameters, ['url', 'chains', 'secret'])
  const { url, chains, secret = bytesToHex(crypto.getRandomValues(new Uint8Array(32))) } = parameters
  const urls = Object.fromEntries(
    chains.map(chainIdOf).map((id) => [id, `${url.replace(/\/+$/, '')}/wallet/${secret}/${id}`]),
  )
  const clientOf = (chain: number): Client => {
    const of = urls[chain]
    if (!of) throw new BundleFormError(`Chain ${chain} is not in this session: expected one of ${Object.keys(urls)}.`)
    return createClient({ transport: http(of) })
  }
  if (chains[0] === undefined) throw new BundleFormError('A session without chains: expected at least one.')
  const first = clientOf(chainIdOf(chains[0]))
  await request(first, 'session_open', [])

  const soFar = async () => {
    let out = bundle()
    for (const { chainId, tx } of await request(first, 'session_items', []))
      out = tx ? out.transaction(chainId, tx) : out.relay(chainId)
    markShown(out)
    return out
  }
  return {
    secret,
    urls,
    async relay(chain) {
      // Not again after a network fault: it may have been added.
      await request(clientOf(chainIdOf(chain)), 'session_relay', [], { retryCount: 0 })
    },
    bundle: soFar,
    async waitForTransactions(count, { pollingInterval = 500, signal, ...rest } = {}) {
      checkOptions('waitForTransactions', rest, ['pollingInterval', 'signal'])
      for (;;) {
        signal?.throwIfAborted()
        const made = await soFar()
        const has = made.items.filter((item) => 'transaction' in item).length
        if (has > count) throw new BundleFormError(`The wallet has sent ${has} transactions: expected ${count}.`)
        if (has === count) return made
        await new Promise((resolve) => setTimeout(resolve, pollingInterval))
      }
    },
  }
}
