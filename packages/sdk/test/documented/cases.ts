// What each kind of example needs, and who has to pay what in it.
import assert from 'node:assert/strict'
import * as sdk from '@op-shared-sequencer/sdk'
import * as viem from 'viem'
import { browserWallet } from '../browser.js'
import { type Artifact, compile } from '../solc.js'
import { A, B, ether, fees, newAddress, type Statement, weth } from './chains.js'
import type { Example } from './manuals.js'
import { run, type Setting, sdkOf } from './run.js'

type Case = (setting: Setting) => Promise<void>

const gets = (onA: bigint, onB: bigint): Statement => ({ sends: [0, 0], gains: [onA, onB] })
const sendETH = (to: viem.Address) => viem.encodeFunctionData({ abi: sdk.superchainETHBridgeAbi, functionName: 'sendETH', args: [to, BigInt(B)] })

/** An ether goes from the user on A to a payee on B. */
const bridged: Case = async (setting) => {
  const { example, chains, user: { account } } = setting
  const payee = newAddress()
  const first = { ...fees, nonce: 0, gas: 200_000n, value: ether }
  const signedSend = await account.signTransaction({ ...first, chainId: A, to: sdk.superchainETHBridgeAddress, data: sendETH(account.address) })
  const signedSwap = await account.signTransaction({ ...first, chainId: B, to: payee })
  const spends = !example.code.includes('"relay": true}]') // one example ends with the relay
  const sender: Statement = spends ? { sends: [1, 1], gains: [-ether, 0n] } : { sends: [1, 0], gains: [-ether, ether] }
  await chains.expect({ [account.address]: sender, [payee]: gets(0n, spends ? ether : 0n) }, () =>
    run(setting, {
      variables: { signedSend, signedSwap, bundle: sdk.bundle().transaction(A, signedSend).relay(B).transaction(B, signedSwap) },
      env: { SIGNED_SEND: signedSend, SIGNED_SWAP: signedSwap },
      files: { 'bundle.json': { items: [{ chainId: A, tx: signedSend }, { chainId: B, relay: true }, { chainId: B, tx: signedSwap }] } },
      placeholders: [['0x02f8…', signedSend], ['0x02f8…', signedSwap], ['0x000000000000000000000000000000000000dEaD', payee]],
    }),
  )
}

/** Returns a swap on B that pays the user an ether. */
async function prepareSwap({ chains, user: { account } }: Setting) {
  await chains.mined(B, chains.on(B).sendTransaction({ account, chain: null, to: weth, value: ether }))
  return { pool: weth, swap: viem.encodeFunctionData({ abi: viem.parseAbi(['function withdraw(uint256)']), args: [ether] }) }
}

const swapped: Case = async (setting) => {
  const { address } = setting.user.account
  const variables = { ...(await prepareSwap(setting)), bridge: sdk.superchainETHBridgeAddress, send: sendETH(address) }
  await setting.chains.expect({ [address]: { sends: [1, 1], gains: [0n, ether] } }, () => run(setting, { variables }))
}

/** The target pays for no gas, and the searcher's tips on the other chain cover the rebate. */
const rebated: Case = async (setting) => {
  const { chains, user: { account: searcher } } = setting
  const [swap, { account: target }] = await Promise.all([prepareSwap(setting), chains.newUser()])
  const signedByUser = await target.signTransaction({ ...fees, chainId: A, nonce: 0, gas: 21_000n, to: newAddress(), value: ether })
  const had = await chains.on(B).getBalance(searcher)
  await chains.expect({ [searcher.address]: { sends: [0, 1], gains: [0n, ether] }, [target.address]: { sends: [1, 0], gains: [-ether, 0n] } }, () =>
    run(setting, { variables: { ...swap, signedByUser } }),
  )
  const receipt = await chains.mined(A, viem.keccak256(signedByUser))
  assert.deepEqual([sdk.gasRefundOf(receipt), receipt.gasUsed], [21_000n, 0n])
  const [paid, rebate] = [had + ether - (await chains.on(B).getBalance(searcher)), viem.parseEther('0.0001')]
  assert.ok(paid >= rebate && paid < 2n * rebate, `the searcher has paid ${paid} wei`)
}

/** A failed bundle pays nobody, and its nonces are used up. */
const voided: Case = async (setting) => {
  const { example, chains, user: { account } } = setting
  const { signBundle, sendBundle } = await sdkOf(example)
  const payee = newAddress()
  const items = [
    { chainId: A, account, to: payee, value: ether, gas: 21_000n },
    { chainId: B, account, to: sdk.superchainETHBridgeAddress, data: '0xdeadbeef', gas: 50_000n },
  ] as const
  await chains.expect({ [account.address]: { sends: [1, 1], gains: [0n, 0n] }, [payee]: gets(0n, 0n) }, async () => {
    const { bundle } = await signBundle(chains.sequencer, { chains: chains.rollups, items })
    await run(setting, { variables: { bundle, ...(await sendBundle(chains.sequencer, bundle)) } })
  })
}

const encrypted: Case = async (setting) => {
  const { chains, user: { account } } = setting
  const to = newAddress()
  const signedSwap = await account.signTransaction({ ...fees, chainId: B, nonce: 0, gas: 21_000n, to, value: 7n })
  const variables = { bridge: sdk.superchainETHBridgeAddress, data: sendETH(account.address), signedSwap, to, value: ether }
  await chains.expect({ [account.address]: { sends: [2, 1], gains: [-ether, -7n] }, [to]: gets(ether, 7n) }, () => run(setting, { variables }))
}

const fromBrowser: Case = async (setting) => {
  const { chains, user: { account } } = setting
  const nativeCurrency = { name: 'Ether', symbol: 'ETH', decimals: 18 }
  const [chainA, chainB] = [A, B].map((id) => viem.defineChain({ id, name: `${id}`, nativeCurrency, rpcUrls: { default: { http: [] } } }))
  const to = newAddress()
  const variables = { window: { ethereum: browserWallet(account) }, account: account.address, chainA, chainB, to, value: ether }
  await chains.expect({ [account.address]: { sends: [1, 1], gains: [-ether, -ether] }, [to]: gets(ether, ether) }, () => run(setting, { variables }))
}

/** One transaction on A deploys the wrapper of a token of B on both. */
const wrapped: Case = async (setting) => {
  const { chains, user: { account } } = setting
  const env = { USDC: weth, GATEWAY_OF_901: chains.gateway(A) }
  await chains.expect({ [account.address]: { sends: [1, 0], gains: [0n, 0n] } }, () => run(setting, { env }))
  await chains.awaitBlocks(2n)
  const factory = { address: sdk.wrapperFactoryAddress, abi: sdk.wrapperFactoryAbi } as const
  const address = await chains.on(A).readContract({ ...factory, functionName: 'wrapperOf', args: [BigInt(B), weth] })
  for (const chainId of [A, B]) assert.equal(await chains.on(chainId).readContract({ address, abi: viem.erc20Abi, functionName: 'symbol' }), 'wWETH')
}

const { Shop, Stock } = compile('Shop', 'Stock')

type Purchase = {
  version: 1 | 2
  /** The example's transactions on A, and the ether that they deposit for fees. */
  sends: number
  deposits?: bigint
  /** The deposit that the example takes for granted. */
  prepaid?: bigint
  /** The stock's items at the end, of three, and the ether that it gets. */
  left?: bigint
  price?: bigint
}

/** The user buys in a shop on A from a stock on B. An intent's fee comes out of the deposit, and nothing is paid on B. */
function bought({ version, sends, deposits = 0n, prepaid = 0n, left = 1n, price = 0n }: Purchase): Case {
  return async (setting) => {
    const { chains, user: { account } } = setting
    const deploy = async (chainId: number, artifact: Artifact, ...args: unknown[]) =>
      (await chains.mined(chainId, chains.on(chainId).deployContract({ ...artifact, args, account, chain: null }))).contractAddress!
    const stock = await deploy(B, Stock)
    const shop = await deploy(A, Shop, version, stock)
    if (prepaid) await chains.mined(A, sdk.depositToRouter(chains.on(A, account) as never, { version, value: prepaid }))
    const data = viem.encodeFunctionData({ abi: Shop.abi, functionName: 'buy', args: [2n] })
    await chains.expect({ [account.address]: { sends: [sends, 0], gains: [-deposits, 0n] }, [stock]: gets(0n, price) }, () =>
      run(setting, {
        variables: { address: shop, abi: Shop.abi, shopAddress: shop, shopAbi: Shop.abi, stockAddress: stock, stockAbi: Stock.abi },
        env: { SHOP: shop, DATA: data },
        files: { 'trade.json': { user: account.address, calls: [{ chainId: A, to: shop, data }] } },
        placeholders: [['0xf39F…', account.address], ['0x3197…', shop], ['0xe20b…', data]],
      }),
    )
    await chains.awaitBlocks(2n) // not every client waits until both chains have their blocks
    assert.equal(await chains.on(B).readContract({ address: stock, abi: Stock.abi, functionName: 'left' }), left)
    const fee = deposits + prepaid - price - (await sdk.getRouterDeposit(chains.on(A), { version, address: account.address }))
    assert.equal(fee > 0n, deposits + prepaid > 0n)
    assert.ok(fee < ether / 200n, `the intents have cost ${fee} wei`)
  }
}

/** A guide prints what its other accounts have. This is the statement of the one that funds them. */
function guide(statement: Statement): Case {
  return (setting) => setting.chains.expect({ [setting.user.account.address]: statement }, () => run(setting))
}

/** The first one counts whose pattern is in an example. */
const cases: [RegExp, Case][] = [
  [/node desk\.mjs/, guide({ sends: [6, 2], gains: [-4n * ether + ether / 10n, 0n] })],
  [/node shop\.mjs/, guide({ sends: [4, 2], gains: [-2n * ether + ether / 10n, 0n] })],
  [/send \$A \$PROXY/, guide({ sends: [10, 8], gains: [-ether / 10n, 0n] })],
  [/node intent\.mjs/, guide({ sends: [9, 8], gains: [-ether / 10n, 0n] })],
  [/forge create Counter/, guide({ sends: [2, 1], gains: [0n, 0n] })],
  [/enableIntents|intent enable/, bought({ version: 2, sends: 2, deposits: ether / 100n })],
  [/AccountSetup/, bought({ version: 2, sends: 1, deposits: ether / 100n })],
  [/stockAddress/, bought({ version: 1, sends: 1, deposits: ether / 10n, left: 0n, price: 5n })],
  [/writeSyncContract|SendIntent|intent send/, bought({ version: 1, sends: 0, prepaid: ether / 10n })],
  [/cast send \$SHOP/, bought({ version: 2, sends: 1 })],
  [/cast send \$FACTORY/, wrapped],
  [/rebate:/, rebated],
  [/voidBundle/, voided],
  [/sendEncryptedTransaction/, encrypted],
  [/createWalletSession/, fromBrowser],
  [/data: swap/, swapped],
  [/[sS]end(Encrypted)?Bundle|bundle send/, bridged],
]

export function caseOf({ name, code }: Example): Case {
  return cases.find(([pattern]) => pattern.test(code))?.[1] ?? assert.fail(`${name} sends something: add a case that says who pays what`)
}
