// The entry @op-shared-sequencer/sdk/dev. It needs Node, so the main entry does not import it.
import {
  type Address,
  type Chain,
  type Client,
  createClient,
  createPublicClient,
  createTestClient,
  createWalletClient,
  type HttpTransport,
  http,
  type PrivateKeyAccount,
  type PublicClient,
  type TestClient,
  type WalletClient,
} from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { chainConfig } from 'viem/op-stack'
import { type PublicActionsSharedSequencer, publicActionsSharedSequencer } from '../decorator.js'
import { DevNetworkError, type ProgramOptions, runProgram } from './program.js'

export { DevNetworkError }

export type DevOptions<id extends number = number> = ProgramOptions & {
  /** 1 to 16 chain IDs. The default is 901 and 902, or none beside `fork`. */
  chains?: readonly id[] | undefined
  /** Live chains to go on from, each as `<url>` or `<url>@<block>`. A fork has its origin's chain ID. */
  fork?: readonly string[] | undefined
  /** @deprecated The chains always lack upstream's former SuperchainTokenBridge, as real chains do. */
  legacyBridge?: false | undefined
  /** By default it takes a free one. */
  port?: number | undefined
  /** With false, transactions wait until the test mines. */
  mining?: boolean | undefined
  /** Mines at this interval, in seconds. */
  blockTime?: number | undefined
  /** With false, messages between chains are not delivered automatically. */
  relay?: boolean | undefined
  /** The time of the genesis, in Unix seconds. */
  timestamp?: number | bigint | undefined
  /** A file with a dumped state to start from. */
  loadState?: string | undefined
  /** Output folders of forge or Hardhat, with which reverts are decoded. The default is `out` or `artifacts`. */
  abi?: readonly string[] | undefined
}

/** One rollup of a network for tests. */
export type DevChain = {
  url: string
  chain: Chain
  publicClient: PublicClient<HttpTransport, Chain>
  /** Sends from the first account, unless an action names another. */
  walletClient: WalletClient<HttpTransport, Chain, PrivateKeyAccount>
  /** Its mining, snapshots and time span all chains. Its setters and impersonation affect only this one. */
  testClient: TestClient<'anvil', HttpTransport, Chain>
}

/** A rollup that goes on from a live chain, its origin. */
export type DevFork = DevChain & {
  /** The last block that it has from its origin. */
  forkBlock: bigint
}

type Ten<T> = readonly [T, T, T, T, T, T, T, T, T, T]

export type DevNetwork<id extends number = 901 | 902> = {
  /** The URL of the `sharedseq` RPC. */
  url: string
  /** The client for bundles and intents. It follows the network's time. */
  sequencer: Client<HttpTransport> & PublicActionsSharedSequencer
  /** The rollups, by chain ID. */
  chains: Record<id, DevChain>
  /** The rollups that are forks, in the order of the option `fork`. */
  forks: readonly DevFork[]
  /** anvil's accounts, which are funded and unlocked on every chain. */
  accounts: Ten<PrivateKeyAccount>
  /** A token that anyone can mint, and that no bridge moves. */
  testToken: Address
  /** A token that anyone can mint, and that TokenBridge moves. */
  testTokenV2: Address
  /** Ends the network, and waits until its port is free. It throws `DevNetworkError` if the program had crashed. */
  stop(): Promise<void>
}

/** A network with forks. Only their origins know their chain IDs, so `forks` has one for each origin. */
export type ForkedDevNetwork<origins extends readonly string[] = readonly string[]> = Omit<DevNetwork<number>, 'forks'> & {
  forks: { readonly [index in keyof origins]: DevFork }
}

/**
 * Starts forks of live chains that mine on demand, in a process of their own. Error: `DevNetworkError`.
 *
 * @example
 * const dev = await startDev({ fork: [`${opMainnetUrl}@140000000`, baseUrl] })
 * const [opMainnet, base] = dev.forks
 */
export function startDev<const origins extends readonly string[]>(options: DevOptions & { fork: origins }): Promise<ForkedDevNetwork<origins>>
/**
 * Starts rollups that mine on demand, in a process of their own. Several networks can run side by side, and each ends
 * with this process at the latest. Error: `DevNetworkError`.
 *
 * @example
 * const dev = await startDev()
 * await dev.chains[901].testClient.increaseTime({ seconds: 7 * 86_400 })
 * await dev.stop()
 */
export function startDev<const id extends number = 901 | 902>(options?: DevOptions<id>): Promise<DevNetwork<id>>
export async function startDev(options: DevOptions = {}): Promise<DevNetwork<number>> {
  const { program, onOutput, timeout, ...network } = options
  const { endpoints, stop } = await runProgram(flagsOf(network), { program, onOutput, timeout })
  const { url, testToken, testTokenV2 } = endpoints
  const accounts = endpoints.accounts.map(({ privateKey }) => privateKeyToAccount(privateKey)) as unknown as DevNetwork['accounts']
  const chains = Object.fromEntries(endpoints.chains.map((chain) => [chain.id, connect(chain.id, chain.url, accounts[0])]))
  const forks: DevFork[] = []
  for (const { id, forkBlock } of endpoints.chains) {
    if (forkBlock !== undefined) forks.push(Object.assign(chains[id]!, { forkBlock: BigInt(forkBlock) }))
  }
  const sequencer = createClient(clientConfig(url)).extend(publicActionsSharedSequencer({ trustClock: true }))
  return { url, sequencer, chains, forks, accounts, testToken, testTokenV2, stop }
}

function flagsOf(options: DevOptions): string[] {
  const { chains, fork = [], legacyBridge, port = 0, mining, blockTime, relay, timestamp, loadState, abi = [], ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown) throw new DevNetworkError(`startDev has no option ${unknown}.`)
  for (const [name, list] of Object.entries({ chains, abi }))
    if (list !== undefined && !Array.isArray(list)) throw new DevNetworkError(`${name} is ${list}: expected an array.`)
  if (legacyBridge) throw new DevNetworkError('legacyBridge is true, but that bridge is gone: remove the option, and move tokens with TokenBridge, such as testTokenV2.')
  checkOrigins(fork)

  const flags = [`--port=${port}`]
  if (chains !== undefined) flags.push(`--chains=${chains.join(',')}`)
  for (const origin of fork) flags.push(`--fork=${origin}`)
  if (mining === false) flags.push('--no-mining')
  if (blockTime !== undefined) flags.push(`--block-time=${blockTime}`)
  if (relay === false) flags.push('--no-relay')
  if (timestamp !== undefined) flags.push(`--timestamp=${timestamp}`)
  if (loadState !== undefined) flags.push(`--load-state=${loadState}`)
  for (const folder of abi) flags.push(`--abi=${folder}`)
  return flags
}

/** Its errors quote no value, because a URL can hold a key. Node's error for an argument with a zero byte would. */
function checkOrigins(fork: readonly string[]): void {
  if (!Array.isArray(fork)) throw new DevNetworkError('fork is not an array: expected one URL for each chain, as in fork: [url].')
  for (const [index, origin] of fork.entries()) {
    const isUrl = typeof origin === 'string' && /^(http|ws)s?:\/\/[^\s\0]+$/i.test(origin)
    if (!isUrl) throw new DevNetworkError(`fork[${index}] is not a URL: expected <url> or <url>@<block>, with http, https, ws or wss.`)
  }
}

/** A cached block number would be wrong after a write or a revert, and a retry could mine twice. The test runner limits the time. */
function clientConfig(url: string) {
  return { transport: http(url, { retryCount: 0, timeout: 0 }), cacheTime: 0, pollingInterval: 50 }
}

function connect(id: number, url: string, account: PrivateKeyAccount): DevChain {
  const chain: Chain = {
    ...chainConfig,
    id,
    name: `Dev ${id}`,
    nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 },
    rpcUrls: { default: { http: [url], webSocket: [url.replace(/^http/, 'ws')] } },
    contracts: { ...chainConfig.contracts, multicall3: { address: '0xcA11bde05977b3631167028862bE2a173976CA11' } },
    testnet: true,
  }
  const config = { ...clientConfig(url), chain }
  return {
    url,
    chain,
    publicClient: createPublicClient(config),
    walletClient: createWalletClient({ ...config, account }),
    testClient: createTestClient({ ...config, mode: 'anvil' }),
  }
}
