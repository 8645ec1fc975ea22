// Finds the block in which a transaction has its effects on a chain, and makes sure that it has nobody else's.
import { type Address, type Hash, type Hex, isAddressEqual, numberToHex, parseEventLogs, type RpcLog, toFunctionSelector } from 'viem'
import { crossL2InboxAbi, crossL2InboxAddress, l2ToL2CrossDomainMessengerAbi, l2ToL2CrossDomainMessengerAddress } from '../interop.js'
import { syncRouterV2Address } from '../sync/router.js'

/** A provider of ethers. Its raw answers are never cached, so they are right after a revert. */
export type Provider = { send(method: string, params: unknown[]): Promise<unknown> }

type Transaction = { hash: Hash; type: Hex; to: Address | null; input: Hex }
type Block = { number: Hex; timestamp: Hex; transactions: Transaction[] }
type Receipt = { from: Address; blockNumber: Hex; gasUsed: Hex; effectiveGasPrice: Hex; l1Fee?: Hex | null; logs: RpcLog[] }

/** Where a transaction shows on one chain. */
export type Effects = {
  chainId: number
  blockNumber: bigint
  /** Who paid for gas, and how much. Only the home chain has it. */
  fee?: { payer: Address; amount: bigint }
}

const depositType = '0x7e'
const openSelector = /*#__PURE__*/ toFunctionSelector('open(bytes,address)')

export async function chainIdOf(provider: Provider): Promise<number> {
  return Number(await provider.send('eth_chainId', []))
}

async function blockOf(provider: Provider, number: Hex | 'latest'): Promise<Block> {
  return (await provider.send('eth_getBlockByNumber', [number, true])) as Block
}

async function receiptOf(provider: Provider, hash: Hash): Promise<Receipt> {
  return (await provider.send('eth_getTransactionReceipt', [hash])) as Receipt
}

/** Chains mine together, but the numbers of forks differ. So the time tells which blocks belong together. */
async function blockAtTime(provider: Provider, time: bigint): Promise<Block | undefined> {
  const head = await blockOf(provider, 'latest')
  let high = BigInt(head.number)
  let low = high - (BigInt(head.timestamp) - time) // blocks are at least a second apart
  if (low < 0n) low = 0n
  // The block is nearly always the head or just before it, and old blocks of a fork cost a request to its origin.
  for (let step = 0n; low <= high; step = 2n * step + 1n) {
    const middle = (low + high) / 2n
    const number = high - step > middle ? high - step : middle
    const block = await blockOf(provider, numberToHex(number))
    if (BigInt(block.timestamp) === time) return block
    if (BigInt(block.timestamp) > time) high = number - 1n
    else low = number + 1n
  }
  return undefined
}

function goesTo(transaction: Transaction | undefined, address: Address): boolean {
  return !!transaction?.to && isAddressEqual(transaction.to, address)
}

/** The chains of the messages that a transaction executes, as far as they were sent at the time of its own block. */
async function sourcesOf(provider: Provider, block: Block, transaction: Transaction): Promise<number[]> {
  const receipt = await receiptOf(provider, transaction.hash)
  const logs = receipt.logs.filter((log) => isAddressEqual(log.address, crossL2InboxAddress))
  const identifiers = parseEventLogs({ abi: crossL2InboxAbi, logs }).map((log) => log.args.id)
  return identifiers.filter((id) => id.timestamp === BigInt(block.timestamp)).map((id) => Number(id.chainId))
}

/** The chains to which a transaction has sent messages. */
function destinationsOf(receipt: Receipt): number[] {
  const logs = receipt.logs.filter((log) => isAddressEqual(log.address, l2ToL2CrossDomainMessengerAddress))
  return parseEventLogs({ abi: l2ToL2CrossDomainMessengerAbi, eventName: 'SentMessage', logs }).map((log) => Number(log.args.destination))
}

/** The transaction, with the two carriers around it if it is remote. */
function bracketOf(block: Block, hash: Hash): Transaction[] {
  const index = block.transactions.findIndex((transaction) => transaction.hash === hash)
  const previous = block.transactions[index - 1]
  const isRemote = goesTo(previous, syncRouterV2Address) && previous!.input.startsWith(openSelector)
  return isRemote ? block.transactions.slice(index - 1, index + 2) : block.transactions.slice(index, index + 1)
}

/**
 * Balances can be read only between blocks. So it throws unless all that the blocks have is the deposit, the transaction,
 * its carriers and the relays of its messages.
 */
export async function effectsOf(hash: Hash, home: Provider, provider: Provider): Promise<Effects> {
  const [homeId, chainId, receipt] = await Promise.all([chainIdOf(home), chainIdOf(provider), receiptOf(home, hash)])
  const homeBlock = await blockOf(home, receipt.blockNumber)
  const bracket = bracketOf(homeBlock, hash)
  // The destination of a message may answer at once. A remote transaction's messages are relayed only in the next block.
  const relayedFrom = bracket.length === 1 ? [homeId, ...destinationsOf(receipt)] : []

  async function belongs(on: Provider, block: Block, transaction: Transaction): Promise<boolean> {
    if (transaction.type === depositType) return transaction === block.transactions[0]
    if (bracket.includes(transaction)) return true
    const sources = await sourcesOf(on, block, transaction)
    // A stranger's carrier that executes a message of the home chain has a counterpart there, which does not belong.
    if (goesTo(transaction, syncRouterV2Address)) return sources.includes(homeId)
    return goesTo(transaction, l2ToL2CrossDomainMessengerAddress) && sources.some((source) => relayedFrom.includes(source))
  }

  async function refuseStrangers(on: Provider, id: number, block: Block): Promise<void> {
    for (const transaction of block.transactions) {
      if (await belongs(on, block, transaction)) continue
      throw new Error(
        `Cannot tell what transaction ${hash} has changed: block ${BigInt(block.number)} of chain ${id} also has ${transaction.hash}. ` +
          'Mine it without other transactions, or compare the balances yourself.',
      )
    }
  }

  await refuseStrangers(home, homeId, homeBlock)
  if (chainId === homeId) {
    const amount = BigInt(receipt.gasUsed) * BigInt(receipt.effectiveGasPrice) + BigInt(receipt.l1Fee ?? 0)
    return { chainId, blockNumber: BigInt(homeBlock.number), fee: { payer: receipt.from, amount } }
  }

  const block = await blockAtTime(provider, BigInt(homeBlock.timestamp))
  if (!block) throw new Error(`Chain ${chainId} has no block of the time of transaction ${hash}: expected a chain of the same network for tests.`)
  await refuseStrangers(provider, chainId, block)
  return { chainId, blockNumber: BigInt(block.number) }
}
