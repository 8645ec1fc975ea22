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
  /** 1 to 16 chain IDs. The default is 901 and 902. */
  chains?: readonly id[] | undefined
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

type Ten<T> = readonly [T, T, T, T, T, T, T, T, T, T]

export type DevNetwork<id extends number = 901 | 902> = {
  /** The URL of the `sharedseq` RPC. */
  url: string
  /** The client for bundles and intents. It follows the network's time. */
  sequencer: Client<HttpTransport> & PublicActionsSharedSequencer
  /** The rollups, by chain ID. */
  chains: Record<id, DevChain>
  /** anvil's accounts, which are funded and unlocked on every chain. */
  accounts: Ten<PrivateKeyAccount>
  /** A token that anyone can mint, and that upstream's former SuperchainTokenBridge moves. */
  testToken: Address
  /** A token that anyone can mint, and that TokenBridge moves. */
  testTokenV2: Address
  /** Ends the network, and waits until its port is free. It throws `DevNetworkError` if the program had crashed. */
  stop(): Promise<void>
}

/**
 * Starts rollups that mine on demand, in a process of their own. Several networks can run side by side, and each ends
 * with this process at the latest. Error: `DevNetworkError`.
 *
 * @example
 * const dev = await startDev()
 * await dev.chains[901].testClient.increaseTime({ seconds: 7 * 86_400 })
 * await dev.stop()
 */
export async function startDev<const id extends number = 901 | 902>(options: DevOptions<id> = {}): Promise<DevNetwork<id>> {
  const { program, onOutput, timeout, ...network } = options
  const { endpoints, stop } = await runProgram(flagsOf(network), { program, onOutput, timeout })
  const { url, testToken, testTokenV2 } = endpoints
  const accounts = endpoints.accounts.map(({ privateKey }) => privateKeyToAccount(privateKey)) as unknown as DevNetwork['accounts']
  const chains = Object.fromEntries(endpoints.chains.map((chain) => [chain.id, connect(chain.id, chain.url, accounts[0])]))
  const sequencer = createClient(clientConfig(url)).extend(publicActionsSharedSequencer({ trustClock: true }))
  return { url, sequencer, chains: chains as Record<id, DevChain>, accounts, testToken, testTokenV2, stop }
}

function flagsOf({ chains, port = 0, mining, blockTime, relay, timestamp, loadState, abi = [], ...others }: DevOptions): string[] {
  const [unknown] = Object.keys(others)
  if (unknown) throw new DevNetworkError(`startDev has no option ${unknown}.`)
  for (const [name, list] of Object.entries({ chains, abi }))
    if (list !== undefined && !Array.isArray(list)) throw new DevNetworkError(`${name} is ${list}: expected an array.`)

  const flags = [`--port=${port}`]
  if (chains !== undefined) flags.push(`--chains=${chains.join(',')}`)
  if (mining === false) flags.push('--no-mining')
  if (blockTime !== undefined) flags.push(`--block-time=${blockTime}`)
  if (relay === false) flags.push('--no-relay')
  if (timestamp !== undefined) flags.push(`--timestamp=${timestamp}`)
  if (loadState !== undefined) flags.push(`--load-state=${loadState}`)
  for (const folder of abi) flags.push(`--abi=${folder}`)
  return flags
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
