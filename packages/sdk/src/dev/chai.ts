// The entry @op-shared-sequencer/sdk/chai. It imports neither chai, ethers nor Hardhat: the test hands them in.
import { type Address, encodeFunctionData, erc20Abi, getAddress, type Hash, type Hex, isAddress, isAddressEqual, numberToHex } from 'viem'
import { chainIdOf, effectsOf, type Provider } from './effects.js'

/** What the matchers need of chai. */
export type Chai = {
  Assertion: { addMethod(name: string, method: (...args: unknown[]) => unknown): void }
  AssertionError: new (message: string) => Error
}
export type ChaiUtils = { flag(assertion: object, key: string, value?: unknown): unknown }

type Assertion = Partial<Pick<Promise<void>, 'then' | 'catch'>>
type Account = string | { getAddress(): Promise<string> }
type Token = { getAddress(): Promise<string>; runner: { provider: Provider } }
type Sent = { hash: Hash; provider: Provider; wait(): Promise<unknown> }
type Amount = bigint | number | string

/** The arguments of any of the four matchers. */
type Expectation = {
  /** The chain to look at. By default it is the token's, or else the transaction's. */
  provider: Provider | undefined
  token: Token | undefined
  accounts: Account[]
  expected: Amount[] | ((changes: bigint[]) => boolean)
  includeFee: boolean
}

type Measured = { chainId: number; asset: string; addresses: Address[]; changes: bigint[] }

const matchers = {
  changeEtherBalance: { ofToken: false, many: false },
  changeEtherBalances: { ofToken: false, many: true },
  changeTokenBalance: { ofToken: true, many: false },
  changeTokenBalances: { ofToken: true, many: true },
}
type Name = keyof typeof matchers

/**
 * A plugin for chai that replaces Hardhat's `changeEtherBalance`, `changeEtherBalances`, `changeTokenBalance` and
 * `changeTokenBalances`. They take the same arguments, allow for the deposit and the carriers in a block, and look at
 * the chain whose `ethers` they get. Hardhat 2 passes no `ethers`: they then look at the token's chain, and for ether at the
 * transaction's.
 *
 * They compare the balances before and after the transaction's block, or on another chain those of the block that was mined
 * with it. That covers remote calls, and the messages of a plain transaction. It does not cover the messages of a remote
 * transaction, which arrive a block later. The sender's fee is left out, unless you pass `{ includeFee: true }`.
 *
 * They refuse a block that also has somebody else's transaction, carrier or message, which you can get when you mine by hand.
 * An assertion with `.not` then fails too. In a chain of assertions, put `emit` before them.
 *
 * @example
 * use(balanceMatchers)
 * await expect(shopOn901.buy({ value: 5n })).to.changeEtherBalance(on902.ethers, seller, 5n)
 */
export function balanceMatchers(chai: Chai, utils: ChaiUtils): void {
  const addMethod = chai.Assertion.addMethod.bind(chai.Assertion)
  for (const name of Object.keys(matchers) as Name[]) {
    addMethod(name, function (this: Assertion, ...args: unknown[]): Assertion {
      // A later `.not` of the same chain of assertions changes the flag.
      const negated = utils.flag(this, 'negate') === true
      const label = utils.flag(this, 'message')
      const subject = utils.flag(this, 'object')
      const sent: Promise<unknown> = Promise.resolve(typeof subject === 'function' ? subject() : subject)
      // A further matcher must not send it again.
      utils.flag(this, 'object', sent)
      // Hardhat's own matchers would drop this one's verdict. With this flag they refuse to follow it.
      utils.flag(this, 'previousMatcherName', name)

      // Hardhat's earlier matchers leave their verdict in `then`, which plain chai does not hand on.
      const earlier = [this.then?.(), utils.flag(this, 'balanceVerdict')]
      const verdict = Promise.all([sent, ...earlier]).then(async ([transaction]) => {
        const expectation = parse(name, args)
        const measured = await measure(name, transaction, expectation)
        const complaint = judge(measured, expectation.expected, negated)
        if (complaint) throw new chai.AssertionError(label ? `${label}: ${complaint}` : complaint)
      })
      utils.flag(this, 'balanceVerdict', verdict)
      this.then = verdict.then.bind(verdict)
      this.catch = verdict.catch.bind(verdict)
      return this
    })
  }
  // Hardhat adds its matchers at the first connection, which may come later. They must not replace these.
  chai.Assertion.addMethod = (name, method) => {
    if (!Object.hasOwn(matchers, name)) addMethod(name, method)
  }
}

function has(value: unknown, method: string): boolean {
  return typeof (value as Record<string, unknown> | null | undefined)?.[method] === 'function'
}

/** A contract has a method for each function of its ABI, and so a multisig may have `getSigners` too. */
function isEthers(value: unknown): boolean {
  const isContract = has(value, 'getDeployedCode')
  return has(value, 'getSigners') && !isContract
}

function parse(name: Name, args: unknown[]): Expectation {
  const { ofToken, many } = matchers[name]
  const rest = [...args]
  // Hardhat 2 has one network, and so its matchers take no `ethers`.
  const ethers = isEthers(rest[0]) ? (rest.shift() as { provider: Provider }) : undefined
  const token = ofToken ? (rest.shift() as Token) : undefined
  if (ofToken && !has(token?.runner?.provider, 'send')) throw new TypeError(`${name}: expected the token as a connected contract of ethers.`)

  const [who, change, options] = rest as [unknown, unknown, { includeFee?: boolean } | undefined]
  const common = { provider: ethers?.provider, token, includeFee: options?.includeFee === true }
  if (!many) {
    const expected = typeof change === 'function' ? (changes: bigint[]) => change(changes[0]) : [change as Amount]
    return { ...common, accounts: [who as Account], expected }
  }
  if (!Array.isArray(who)) throw new TypeError(`${name}: expected a list of accounts.`)
  const fits = typeof change === 'function' || (Array.isArray(change) && change.length === who.length)
  if (!fits) throw new TypeError(`${name}: expected a change for each of the ${who.length} accounts, or a function.`)
  return { ...common, accounts: who, expected: change as Expectation['expected'] }
}

async function addressOf(name: Name, account: Account): Promise<Address> {
  const address = has(account, 'getAddress') ? await (account as Exclude<Account, string>).getAddress() : account
  if (typeof address !== 'string' || !isAddress(address, { strict: false }))
    throw new TypeError(`${name}: ${address} is no account: expected an address, a signer or a contract.`)
  return getAddress(address)
}

async function measure(name: Name, subject: unknown, expectation: Expectation): Promise<Measured> {
  if (!has(subject, 'wait')) throw new TypeError(`${name}: expected a transaction of ethers, its promise, or a function that sends it.`)
  const sent = subject as Sent
  await sent.wait()

  const { token, accounts, includeFee } = expectation
  const provider = expectation.provider ?? token?.runner.provider ?? sent.provider
  const { chainId, blockNumber, fee } = await effectsOf(sent.hash, sent.provider, provider)
  const tokenAddress = token && (await addressOf(name, token))
  // A token that crosses has one address on all chains, so a mix-up would not show by itself.
  const tokenChainId = token ? await chainIdOf(token.runner.provider) : chainId
  if (tokenChainId !== chainId) throw new TypeError(`${name}: the token is connected to chain ${tokenChainId}, and ethers to ${chainId}: expected the same chain.`)

  async function balanceAt(address: Address, block: bigint): Promise<bigint> {
    if (!tokenAddress) return BigInt((await provider.send('eth_getBalance', [address, numberToHex(block)])) as Hex)
    const data = encodeFunctionData({ abi: erc20Abi, functionName: 'balanceOf', args: [address] })
    const answer = (await provider.send('eth_call', [{ to: tokenAddress, data }, numberToHex(block)])) as Hex
    if (answer === '0x') throw new TypeError(`${name}: ${tokenAddress} is no token in block ${block} of chain ${chainId}: its balanceOf returns nothing.`)
    return BigInt(answer)
  }

  async function changeOf(address: Address): Promise<bigint> {
    const [before, after] = await Promise.all([balanceAt(address, blockNumber - 1n), balanceAt(address, blockNumber)])
    const hasPaid = !token && fee && isAddressEqual(fee.payer, address)
    return after - before + (hasPaid && !includeFee ? fee.amount : 0n)
  }

  const addresses = await Promise.all(accounts.map((account) => addressOf(name, account)))
  const changes = await Promise.all(addresses.map(changeOf))
  return { chainId, asset: tokenAddress ? `balance in token ${tokenAddress}` : 'ether balance', addresses, changes }
}

/** Returns what is wrong, if anything. A negated list fails only if all its changes are as given. */
function judge({ chainId, asset, addresses, changes }: Measured, expected: Expectation['expected'], negated: boolean): string | undefined {
  const not = negated ? 'NOT ' : ''
  const about = (accounts: string) => `Expected the ${asset} of ${accounts} on chain ${chainId} ${not}to`
  if (typeof expected === 'function') {
    if (Boolean(expected(changes)) !== negated) return undefined
    return `${about(addresses.join(', '))} satisfy the predicate, but it changed by ${changes.join(', ')}`
  }

  const rows = addresses.map((address, index) => ({ address, wanted: BigInt(expected[index]!), change: changes[index] }))
  const wrong = rows.filter((row) => row.change !== row.wanted)
  if (!negated) return wrong.map((row) => `${about(row.address)} change by ${row.wanted}, but it changed by ${row.change}`).join('\n') || undefined
  if (wrong.length > 0) return undefined
  return `${about(addresses.join(', '))} change by ${changes.join(', ')}, but it did`
}
