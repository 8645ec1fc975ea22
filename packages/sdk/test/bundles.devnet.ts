// The SDK against two real rollups with the shared sequencer.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import {
  type AgreedReceipt,
  BundleCancelledError,
  BundleNotPendingError,
  BundleSimulationError,
  BundleUnderpricedError,
  bundle,
  type CallFrame,
  createWalletSession,
  gasRefundOf,
  InvalidBundleError,
  l2ToL2CrossDomainMessengerAbi,
  l2ToL2CrossDomainMessengerAddress,
  messageFromLog,
  NotBundleSenderError,
  publicActionsSharedSequencer,
  relayMessageCall,
  replacementMessage,
  SequencerUnavailableError,
  type SignBundleParameters,
  type Subblock,
  superchainETHBridgeAbi,
  superchainETHBridgeAddress,
  type TransactionItem,
  UnknownBundleError,
  signReplacement,
  VoidBundleError,
  voidBundle,
} from '@op-shared-sequencer/sdk'
import { BrowserProvider, JsonRpcProvider, Wallet } from 'ethers'
import {
  type Address,
  createClient,
  createPublicClient,
  createWalletClient,
  decodeErrorResult,
  defineChain,
  encodeFunctionData,
  getContractAddress,
  type Hash,
  type Hex,
  http,
  keccak256,
  type LocalAccount,
  parseAbi,
  parseEther,
  parseEventLogs,
  recoverMessageAddress,
  type TransactionReceipt,
  toHex,
  TransactionReceiptNotFoundError,
  webSocket,
  zeroAddress,
  zeroHash,
} from 'viem'
import { entryPoint07Abi, entryPoint07Address, toPackedUserOperation } from 'viem/account-abstraction'
import { generatePrivateKey, mnemonicToAccount, privateKeyToAccount } from 'viem/accounts'
import { optimism } from 'viem/chains'
import { apps } from './apps.js'
import { browserWallet } from './browser.js'
import { type Devnet, startDevnet } from './devnet.js'
import { pace, until } from './server.js'
import { syncCalls } from './syncCalls.js'
import { withdrawals } from './withdrawals.js'

const [A, B] = [901, 902]
/** The development keys that everybody knows. */
const user = (addressIndex: number) =>
  mnemonicToAccount('test test test test test test test test test test test junk', { addressIndex })

const sendETH = (to: Address, chain: number) => ({
  to: superchainETHBridgeAddress,
  data: encodeFunctionData({ abi: superchainETHBridgeAbi, functionName: 'sendETH', args: [to, BigInt(chain)] }),
})

describe('a devnet with two rollups', { timeout: pace * 20 * 60_000 }, () => {
  let devnet: Devnet
  const client = () => createClient({ transport: http(devnet.endpoints.sharedSequencer) }).extend(publicActionsSharedSequencer())
  const rollup = (chain: number) => createPublicClient({ transport: http(devnet.endpoints.chains[chain]!.rpc) })
  const rollups = () => [rollup(A), rollup(B)]
  /** A wallet on a chain, by default A. */
  const walletOf = (account: LocalAccount, id = A, rpc = devnet.endpoints.chains[id]!.rpc) =>
    createWalletClient({
      account,
      chain: defineChain({ id, name: `${id}`, nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 }, rpcUrls: { default: { http: [] } } }),
      transport: http(rpc),
    })
  /** The receipt, once the chain's head has caught up with what the sequencer agreed on. */
  const receiptOf = (chain: number, hash: Hash): Promise<TransactionReceipt> =>
    until(() => receiptNow(chain, hash))
  const receiptNow = (chain: number, hash: Hash) =>
    rollup(chain)
      .getTransactionReceipt({ hash })
      .catch((error) => {
        if (error instanceof TransactionReceiptNotFoundError) return undefined
        throw error
      })

  before(async () => {
    devnet = await startDevnet()
    await until(async () => {
      const { chains } = await client().getSharedSequencerStatus()
      return chains.length === 2 && chains.every((c) => c.ready && c.head.number > 0n)
    })
  })
  after(() => devnet?.stop())

  test('status and turns', async () => {
    const status = await client().getSharedSequencerStatus()
    assert.deepEqual(status.chains.map((c) => c.chainId), [A, B])
    const turns = await client().getLeaderSchedule({ turns: 3 })
    assert.equal(turns.length, 3)
    assert.equal(turns[0]?.leader, zeroAddress) // one operator, alone
    await assert.rejects(client().getOperators(), SequencerUnavailableError)
  })

  test('an atomic bundle: send ETH, relay it, spend it, in one slot, up to safe', async () => {
    const [alice, fresh] = [user(0), privateKeyToAccount(generatePrivateKey())]
    const { bundle: signed, hashes, simulation } = await client().signBundle({
      chains: rollups(),
      items: [
        { chainId: A, account: alice, value: parseEther('1'), ...sendETH(fresh.address, B) },
        { chainId: B, relay: true },
        { chainId: B, account: fresh, to: alice.address, value: parseEther('0.5') },
      ],
    })
    assert.deepEqual(simulation?.items.map((i) => [i.item, i.chainId, i.status]), [[0, A, 'success'], [1, B, 'success'], [2, B, 'success']])
    const serializedTransaction = (signed.items[0] as TransactionItem).transaction
    await assert.rejects(rollup(A).sendRawTransaction({ serializedTransaction }), /marked for a bundle/)
    await assert.rejects(client().sendBundle({ ...signed, items: signed.items.slice(0, 2) }), { kind: 'mark' })
    const { bundleHash } = await client().sendBundle(signed)
    const status = await client().waitForBundle({ bundleHash, throwOnFailure: true })
    assert.deepEqual(status.items.map((i) => [i.item, i.chainId, i.status]), [[0, A, 'success'], [1, B, 'success'], [2, B, 'success']])
    assert.deepEqual(status.marked, [0, 2])
    assert.equal(status.items[0]?.transactionHash, hashes[0])
    assert.equal(status.items[2]?.transactionHash, hashes[2])
    for (const { chainId, transactionHash, blockNumber, gasUsed } of status.items) {
      const receipt = await receiptOf(chainId, transactionHash)
      assert.equal(receipt.status, 'success')
      assert.equal(receipt.blockNumber, blockNumber)
      assert.equal(receipt.gasUsed, gasUsed)
      const block = await rollup(chainId).getBlock({ blockHash: receipt.blockHash })
      assert.equal(block.timestamp, status.slot)
    }
    const left = await rollup(B).getBalance({ address: fresh.address })
    assert.ok(left > 0n && left < parseEther('0.5'), `${left} wei left`)
    // Sending it again changes nothing: its last slot is part of its hash.
    const again = await client().sendBundle({ ...signed, maxSlots: undefined, expirySlot: status.expirySlot })
    assert.equal(again.bundleHash, bundleHash)
    const safe = await client().waitForBundle({ bundleHash, until: 'safe', throwOnFailure: true })
    assert.equal(safe.state, 'safe')
  })

  test('a bundle that fails leaves no trace', async () => {
    const [bob, fresh] = [user(1), privateKeyToAccount(generatePrivateKey())]
    const gas = 500_000n // of which there is no simulation, as that would fail
    const { bundle: signed, hashes } = await client().signBundle({
      chains: rollups(),
      items: [
        { chainId: A, account: bob, gas, value: parseEther('2'), ...sendETH(fresh.address, B) },
        { chainId: B, relay: true },
        { chainId: B, account: bob, gas, value: 1n, ...sendETH(zeroAddress, A) },
      ],
    })
    const standing = () =>
      Promise.all(
        [A, B].flatMap((chain) =>
          [bob.address, fresh.address].flatMap((address): Promise<unknown>[] => [
            rollup(chain).getBalance({ address }),
            rollup(chain).getTransactionCount({ address }),
          ]),
        ),
      )
    const before = await standing()
    const { bundleHash } = await client().sendBundle(signed)
    const status = await client().waitForBundle({ bundleHash })
    assert.equal(status.state, 'failed')
    assert.equal(status.final, true)
    assert.equal(status.failure?.item, 2)
    assert.equal(status.failure?.chainId, B)
    assert.deepEqual(status.failure?.items?.map((i) => i.status), ['success', 'success', 'reverted'])
    // Two more slots, for what may still be on its way.
    for (const chain of [A, B]) {
      const seen = await rollup(chain).getBlockNumber({ cacheTime: 0 })
      await until(async () => (await rollup(chain).getBlockNumber({ cacheTime: 0 })) >= seen + 2n)
    }
    assert.deepEqual(await standing(), before)
    assert.equal(await receiptNow(A, hashes[0]!), undefined)
    assert.equal(await receiptNow(B, hashes[2]!), undefined)
  })

  // A transaction that is agreed on is in no block yet. Both libraries take the first receipt they are given.
  test('the receipt that wallets wait for names a block that is there', async () => {
    const times = Array.from({ length: 12 })
    const anywhereInASlot = () => new Promise((resolve) => setTimeout(resolve, Math.random() * pace * 1000))
    const viem = async () => {
      const transport = http(devnet.endpoints.chains[A]!.rpc)
      const wallet = createWalletClient({ account: user(8), transport })
      for (const _ of times) {
        await anywhereInASlot()
        const hash = await wallet.sendTransaction({ chain: null, to: user(8).address, value: 1n })
        await anywhereInASlot()
        const receipt = await rollup(A).waitForTransactionReceipt({ hash, pollingInterval: 20 })
        const block = await rollup(A).getBlock({ blockHash: receipt.blockHash })
        assert.ok(block.transactions.includes(hash))
        assert.ok((await rollup(A).getTransactionConfirmations({ transactionReceipt: receipt })) >= 1n)
      }
    }
    const ethers = async () => {
      // Its cache would have the block number from before the receipt's block.
      const options = { staticNetwork: true, pollingInterval: 20, cacheTimeout: -1 }
      const provider = new JsonRpcProvider(devnet.endpoints.chains[A]!.rpc, A, options)
      try {
        const wallet = new Wallet(toHex(user(9).getHdKey().privateKey!), provider)
        for (const _ of times) {
          await anywhereInASlot()
          const sent = await wallet.sendTransaction({ to: wallet.address, value: 1n })
          await anywhereInASlot()
          const receipt = await sent.wait()
          const block = await receipt!.getBlock()
          assert.ok(block.transactions.includes(sent.hash))
          assert.ok((await receipt!.confirmations()) >= 1)
        }
      } finally {
        provider.destroy()
      }
    }
    await Promise.all([viem(), ethers()])
  })

  // Who wants to know earlier asks for it.
  test('eth_sendRawTransactionSync and the pending block tell of what is agreed on', async () => {
    const account = user(9)
    const node = rollup(A)
    const sign = async (nonce: number) =>
      account.signTransaction({ chainId: A, nonce, gas: 21_000n, maxFeePerGas: parseEther('0.000000001'), maxPriorityFeePerGas: 1n, to: account.address })
    const first = await node.getTransactionCount({ address: account.address })
    for (let nonce = first; ; nonce++) {
      const receipt = await node.sendRawTransactionSync({ serializedTransaction: await sign(nonce) })
      assert.equal(receipt.status, 'success')
      if (receipt.blockHash !== zeroHash) {
        // The slot's last subblock had it. That is as right, but the other kind of receipt is still to come.
        assert.equal((await receiptOf(A, receipt.transactionHash)).blockHash, receipt.blockHash)
        continue
      }
      assert.equal(await node.getTransactionCount({ address: account.address, blockTag: 'pending' }), nonce + 1)
      // What would take its place comes too late, whatever it pays.
      const other = { chainId: A, nonce, gas: 21_000n, maxFeePerGas: parseEther('0.00000001'), maxPriorityFeePerGas: 1_000n, to: zeroAddress }
      const serializedTransaction = await account.signTransaction(other)
      await assert.rejects(node.sendRawTransaction({ serializedTransaction }), /nonce too low/i)
      const mined = await node.waitForTransactionReceipt({ hash: receipt.transactionHash, pollingInterval: 20 })
      assert.notEqual(mined.blockHash, zeroHash)
      assert.equal(mined.blockNumber, receipt.blockNumber)
      return
    }
  })

  test('a bundle that follows a public transaction gives its sender gas back, on another rollup', async () => {
    const [alice, searcher] = [user(3), user(4)]
    const nonce = await rollup(A).getTransactionCount({ address: alice.address, blockTag: 'pending' })
    const fees = { maxFeePerGas: parseEther('0.000000001'), maxPriorityFeePerGas: 1_000_000n }
    // Only the bundle brings it. From the mempool, a subblock could take it alone first.
    const followed = await alice.signTransaction({ chainId: A, nonce, gas: 21_000n, ...fees, to: zeroAddress })
    const { bundle, hashes } = await client().signBundle({
      chains: rollups(),
      rebate: parseEther('0.0001'),
      items: [{ chainId: A, transaction: followed }, { chainId: B, account: searcher, to: searcher.address, value: 1n }],
    })
    const { bundleHash } = await client().sendBundle(bundle)
    await client().waitForBundle({ bundleHash, throwOnFailure: true })
    const [hash, stored] = [hashes[0]!, await client().getBundle({ bundleHash })]
    assert.equal(stored.rebate, parseEther('0.0001'))
    const signature = stored.replacementSignature!
    assert.equal(await recoverMessageAddress({ message: replacementMessage(stored), signature }), searcher.address)
    const receipt = await receiptOf(A, hash)
    assert.equal(gasRefundOf(receipt), 21_000n)
    assert.equal(receipt.gasUsed, 0n)

    // The block ends with a transaction that only has the refunds.
    for (const chain of [undefined, optimism]) {
      const plain = createPublicClient({ chain, transport: http(devnet.endpoints.chains[A]!.rpc) })
      const block = await plain.getBlock({ blockHash: receipt.blockHash, includeTransactions: true })
      const last = block.transactions.at(-1)!
      assert.equal(last.typeHex, '0x7d')
      assert.equal((await plain.getTransaction({ hash: last.hash })).hash, last.hash)
      assert.equal(gasRefundOf(await plain.getTransactionReceipt({ hash: last.hash })), 0n)
      assert.equal(gasRefundOf(await plain.getTransactionReceipt({ hash })), 21_000n)
    }
  })

  test('a simulation tells what a transaction reverts with', async () => {
    const item = { chainId: A, account: user(1), value: 1n, ...sendETH(zeroAddress, B) }
    const { bundle: signed } = await client().signBundle({ chains: rollups(), items: [{ ...item, gas: 500_000n }] })
    const result = await client().simulateBundle(signed)
    assert.equal(result.success, false)
    assert.equal(result.items[0]?.status, 'reverted')
    const abi = parseAbi(['error ZeroAddress()'])
    assert.equal(decodeErrorResult({ abi, data: result.failure!.returnData! }).errorName, 'ZeroAddress')
    await assert.rejects(client().signBundle({ chains: rollups(), items: [item] }), BundleSimulationError)
  })

  test('a trace has the calls on all chains, and the one that ran out of gas', async () => {
    const traced = async (gas: bigint) => {
      const item = { chainId: A, account: user(1), value: 1n, gas, ...sendETH(user(1).address, B) }
      const signed = await client().signBundle({ chains: rollups(), items: [item, { chainId: B, relay: true }] })
      return client().simulateBundle(signed.bundle, { trace: true })
    }
    const all = (f: CallFrame): CallFrame[] => [f, ...f.calls.flatMap(all)]
    const whole = await traced(500_000n)
    assert.equal(whole.items[0]?.trace?.to, superchainETHBridgeAddress)
    assert.equal(whole.items[0]?.trace?.value, 1n)
    assert.ok(all(whole.items[1]!.trace!).some((f) => f.to === superchainETHBridgeAddress), 'the relay calls the bridge of the other chain')
    const short = await traced(35_000n)
    assert.match(short.failure!.reason, /out of gas/)
    assert.ok(all(short.items[0]!.trace!).some((f) => f.error?.includes('out of gas')))
  })

  test('devnet fund gives any address ether on all chains', async () => {
    const address = `0x${'f0'.repeat(20)}` as const
    await devnet.fund(address, '1.5')
    for (const rollup of rollups()) assert.equal(await rollup.getBalance({ address }), 15n * 10n ** 17n)
  })

  test('errors of a real node', async () => {
    const account = user(1)
    const transaction = await account.signTransaction({ chainId: A, nonce: 0, gas: 21_000n, maxFeePerGas: 1n, to: zeroAddress })
    await assert.rejects(client().sendBundle(bundle().transaction(B, transaction)), (e: Error) => {
      assert.ok(e instanceof InvalidBundleError, String(e))
      assert.deepEqual([e.kind, e.item, e.chainId], ['wrong-chain', 0, B])
      return true
    })
    await assert.rejects(client().getBundleStatus({ bundleHash: `0x${'12'.repeat(32)}` }), UnknownBundleError)
  })

  test('a message is executed later, with the access list made from its log', async () => {
    const account = user(2)
    const send = await client().signBundle({
      chains: rollups(),
      items: [
        {
          chainId: A,
          account,
          to: l2ToL2CrossDomainMessengerAddress,
          data: encodeFunctionData({
            abi: l2ToL2CrossDomainMessengerAbi,
            functionName: 'sendMessage',
            args: [BigInt(B), account.address, '0x1234'],
          }),
        },
      ],
    })
    const { bundleHash } = await client().sendBundle(send.bundle)
    const sent = await client().waitForBundle({ bundleHash, throwOnFailure: true })
    const receipt = await receiptOf(A, send.hashes[0]!)
    const [log] = parseEventLogs({ abi: l2ToL2CrossDomainMessengerAbi, eventName: 'SentMessage', logs: receipt.logs })
    const message = messageFromLog(log!, { chainId: A, timestamp: sent.slot! })

    // The simulation names the same message, at the place of its own slot.
    const { slot, items } = send.simulation!
    const foretold = items[0]!.messages.find((m) => m.destination === B)!
    assert.equal(foretold.payload, message.payload)
    assert.equal(foretold.payloadHash, message.payloadHash)
    const simulated = messageFromLog(items[0]!.logs.find((l) => l.logIndex === foretold.identifier.logIndex)!, { chainId: A, timestamp: slot })
    assert.deepEqual({ ...foretold, destination: undefined }, { ...simulated, destination: undefined })

    const relay = await client().signBundle({ chains: rollups(), items: [{ chainId: B, account, ...relayMessageCall(message) }] })
    await client().waitForBundle({ ...(await client().sendBundle(relay.bundle)), throwOnFailure: true })
    const relayed = await receiptOf(B, relay.hashes[0]!)
    const events = parseEventLogs({ abi: l2ToL2CrossDomainMessengerAbi, eventName: 'RelayedMessage', logs: relayed.logs })
    assert.equal(events[0]?.args.source, BigInt(A))
    assert.equal(events[0]?.args.messageNonce, log!.args.messageNonce)
  })

  test('when a bundle is executed, the latest blocks and the next simulation have it', async () => {
    const account = user(5)
    for (let i = 0; i < 6; i++) {
      await new Promise((resolve) => setTimeout(resolve, i * pace * 170)) // at other times of a slot
      const to = privateKeyToAccount(generatePrivateKey()).address
      const item = { chainId: A, account, to, value: 5n }
      const { bundle } = await client().signBundle({ chains: rollups(), items: [item] })
      const status = await client().waitForBundle({ ...(await client().sendBundle(bundle)), throwOnFailure: true, pollingInterval: 20 })
      assert.equal(status.latest, true)
      for (const blockTag of ['latest', 'pending'] as const)
        assert.equal(await rollup(A).getBalance({ address: to, blockTag }), 5n, blockTag)
      await client().signBundle({ chains: rollups(), items: [item] })
    }
  })

  test('100 bundles signed in a row between plain transactions of the account', async () => {
    const account = user(6)
    const wallet = walletOf(account)
    for (let i = 1; i <= 100; i++) {
      await wallet.sendTransaction({ to: zeroAddress, value: 1n })
      const { bundle } = await client().signBundle({ chains: rollups(), items: [{ chainId: A, account, to: zeroAddress, value: 1n }] })
      // One that is sent has to run before the account's next nonce can be told.
      if (i % 20 === 0) await client().waitForBundle({ ...(await client().sendBundle(bundle)), throwOnFailure: true })
    }
    assert.equal(await rollup(A).getTransactionCount({ address: account.address }), 105)
  })

  test('a failed bundle that was voided cannot be run in part', async () => {
    const [account, thief] = [user(8), privateKeyToAccount(generatePrivateKey()).address]
    const first = await rollup(A).getTransactionCount({ address: account.address, blockTag: 'pending' })
    const sign = (nonce: number, to: Address, value: bigint, data?: Hex) =>
      account.signTransaction({ chainId: A, nonce, gas: 100_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 1n, to, value, data })
    const pays = await sign(first, thief, parseEther('1'))
    // Nothing takes a message that was never sent.
    const items = [{ chainId: A, transaction: pays }, { chainId: A, transaction: await sign(first + 1, superchainETHBridgeAddress, 0n, '0x12345678') }]
    const { bundleHash } = await client().sendBundle({ items })
    assert.equal((await client().waitForBundle({ bundleHash })).state, 'failed')
    const voided = await voidBundle({ bundle: { items }, chains: rollups(), accounts: [account] })
    assert.deepEqual(voided.map((v) => v.voided), items.map((i) => keccak256(i.transaction)))
    for (const { hash } of voided) await rollup(A).waitForTransactionReceipt({ hash, pollingInterval: 50 })
    await assert.rejects(rollup(A).sendRawTransaction({ serializedTransaction: pays }), /nonce too low/)
    assert.equal(await rollup(A).getBalance({ address: thief }), 0n)
    assert.deepEqual(await voidBundle({ bundle: { items }, chains: rollups(), accounts: [account] }), [])
  })

  test('bundles of strangers hold up neither an account nor its transactions', async () => {
    const account = user(7)
    const { slot } = await client().getSharedSequencerStatus()
    const wallet = walletOf(account)
    const name = (transaction: Hex, i: number) =>
      client().sendBundle({ items: [{ chainId: A, transaction }], firstSlot: slot + 500n, expirySlot: slot + 540n + BigInt(i) })
    const sign = (nonce: number) =>
      account.signTransaction({ chainId: A, nonce, gas: 21_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 1n, to: zeroAddress })

    // A transaction that is in a block.
    const mined = await sign(0)
    const hash = await wallet.sendRawTransaction({ serializedTransaction: mined })
    await rollup(A).waitForTransactionReceipt({ hash, pollingInterval: 50 })
    await assert.rejects(name(mined, 0), (e: Error) => {
      assert.ok(e instanceof InvalidBundleError, String(e))
      assert.deepEqual([e.kind, e.item, e.chainId], ['nonce-used', 0, A])
      return true
    })

    // One that waits in the public pool: the nonce before it is missing.
    const waiting = await sign(2)
    const later = await wallet.sendRawTransaction({ serializedTransaction: waiting })
    const named = []
    for (let i = 0; i < 40; i++) named.push(await name(waiting, i))
    const own = await client().signBundle({ chains: rollups(), items: [{ chainId: A, account, nonce: 1, to: zeroAddress }] })
    const status = await client().waitForBundle({ ...(await client().sendBundle(own.bundle)), throwOnFailure: true })
    const receipt = await rollup(A).waitForTransactionReceipt({ hash: later, pollingInterval: 50 })
    assert.ok(receipt.blockNumber >= status.items[0]!.blockNumber)
    // They can never run now, and leave the pool.
    const ends = await Promise.all(named.map(({ bundleHash }) => client().waitForBundle({ bundleHash })))
    for (const { state, failure } of ends) {
      assert.equal(state, 'failed')
      assert.match(failure!.reason, /nonce is used already/)
    }
  })

  test('a bundle that waits is read back, replaced, and cancelled', async () => {
    const account = user(3)
    const { slot } = await client().getSharedSequencerStatus()
    const replacementId = `0x${'07'.repeat(32)}` as const
    const sign = async (maxPriorityFeePerGas: bigint) => {
      const item = { chainId: A, account, to: zeroAddress, gas: 21_000n, maxPriorityFeePerGas }
      const waits = { firstSlot: slot + 300n, expirySlot: slot + 400n, replacementId }
      const conditions = [{ chainId: A, timestampMax: slot + 350n }]
      const { bundle } = await client().signBundle({ chains: rollups(), items: [item], ...waits, conditions, mark: false })
      return signReplacement(bundle, account)
    }
    const first = await client().sendBundle(await sign(1000n))
    await assert.rejects(sign(1099n).then(client().sendBundle), BundleUnderpricedError)
    const signed = await sign(1100n)
    const { bundleHash } = await client().sendBundle(signed)
    const replaced = await client().waitForBundle(first)
    assert.deepEqual([replaced.state, replaced.replacedBy], ['replaced', bundleHash])
    await assert.rejects(client().getBundle({ bundleHash }), SequencerUnavailableError)
    await assert.rejects(client().cancelBundle({ bundleHash, account: user(4) }), NotBundleSenderError)
    assert.equal((await client().cancelBundle({ bundleHash, account })).state, 'cancelled')
    assert.equal((await client().waitForBundle({ bundleHash })).state, 'cancelled')
    await assert.rejects(client().cancelBundle({ ...first, account }), BundleNotPendingError)
    await assert.rejects(client().sendBundle(signed), BundleCancelledError)
  })

  test('what may revert does not fail the bundle', async () => {
    const account = user(5)
    const item = { chainId: A, account, value: 1n, ...sendETH(zeroAddress, B), mayRevert: true }
    const made = await client().signBundle({ chains: rollups(), items: [item, { chainId: B, account, to: zeroAddress }] })
    const status = await client().waitForBundle({ ...(await client().sendBundle(made.bundle)), throwOnFailure: true })
    assert.deepEqual(status.items.map((i) => i.status), ['reverted', 'success'])
    assert.equal((await receiptOf(A, made.hashes[0]!)).status, 'reverted')
  })

  test('subblocks, receipts and statuses are told as they happen', async () => {
    const transport = webSocket(devnet.endpoints.sharedSequencer.replace(/^http/, 'ws'), { keepAlive: false })
    const socket = createClient({ transport })
    const watcher = socket.extend(publicActionsSharedSequencer())
    const close = async () => (await socket.transport.getRpcClient()).close()
    const subblocks: Subblock[] = []
    const errors: Error[] = []
    const onError = (error: Error) => errors.push(error)
    const stop = [watcher.watchSubblocks({ onSubblock: (s) => subblocks.push(s), onError })]
    try {
      await until(() => subblocks.length > 0 || errors.length > 0)
      assert.deepEqual(errors, [])

      const account = user(6)
      const made = await client().signBundle({
        chains: rollups(),
        items: [{ chainId: A, account, to: zeroAddress, gas: 21_000n }, { chainId: B, account, to: zeroAddress, gas: 21_000n }],
      })
      const receipts: AgreedReceipt[] = []
      const states: string[] = []
      stop.push(watcher.watchReceipts({ chainId: B, transactionHashes: [made.hashes[1]!], onReceipt: (r) => receipts.push(r), onError }))
      stop.push(watcher.watchBundles({ onStatus: (s) => states.push(s.state), onError }))
      // The subscriptions are made before the bundle is sent: requests of a connection are answered in order.
      await watcher.getSharedSequencerStatus()
      const { bundleHash } = await watcher.sendBundle(made.bundle)
      await watcher.waitForBundle({ bundleHash, throwOnFailure: true })
      await until(() => receipts.length > 0 && states.includes('executed'))
      assert.equal(receipts[0]?.transactionHash, made.hashes[1])
      assert.equal(receipts[0]?.status, 'success')
      const both = await until(() => subblocks.find((s) => s.chains.some((c) => c.transactions.includes(made.hashes[1]!))))
      assert.ok(both.chains.some((c) => c.chainId === A && c.transactions.includes(made.hashes[0]!)))
      assert.deepEqual(errors, [])
    } finally {
      for (const unwatch of stop) unwatch()
      await close()
    }
  })

  const encryptionKey = () =>
    until(() => client().getEncryptionKey({ trustOperator: true }).catch((error) => void assert.ok(error instanceof SequencerUnavailableError, error)))

  test('an encrypted bundle runs on both rollups', async () => {
    const { epoch, solo, slot } = await encryptionKey()
    assert.ok(solo)
    const [account, fresh] = [user(9), privateKeyToAccount(generatePrivateKey())]
    const { bundleHash, hashes } = await client().sendEncryptedBundle({
      account,
      trustOperator: true,
      chains: rollups(),
      bundle: {
        items: [
          { chainId: B, account, gas: 300_000n, value: parseEther('1'), ...sendETH(fresh.address, A) },
          { chainId: A, relay: true },
          { chainId: A, account: fresh, gas: 21_000n, to: account.address, value: 1n, mayRevert: true },
        ],
        conditions: [
          { chainId: B, timestampMin: slot },
          { chainId: A, knownAccounts: { [account.address]: { [zeroHash]: zeroHash } } },
        ],
      },
    })
    const status = await client().waitForBundle({ bundleHash, throwOnFailure: true })
    assert.equal(status.encrypted?.epoch, epoch)
    assert.ok(status.encrypted.listed && status.encrypted.shared)
    assert.equal(status.encrypted.opened?.slot, status.slot)
    assert.equal((await receiptOf(A, hashes[2]!)).status, 'success')
  })

  test('an encrypted transaction runs, is refused, or fails', async () => {
    const key = await encryptionKey()
    const one = { chains: rollups(), trustOperator: true, chainId: A, account: user(9), to: zeroAddress, gas: 21_000n }
    const sent = await client().sendEncryptedTransaction(one)
    await client().waitForBundle({ bundleHash: sent.bundleHash, throwOnFailure: true })
    assert.equal((await receiptOf(A, sent.hash)).status, 'success')

    const account = privateKeyToAccount(generatePrivateKey())
    await assert.rejects(client().sendEncryptedTransaction({ ...one, account }), { kind: 'unfunded' })
    const { chains, trustOperator: _, ...item } = one
    const stale = await client().encryptBundle({ key: { ...key, epoch: 99n }, account: one.account, chains, bundle: { items: [item], maxSlots: 99 } })
    await assert.rejects(client().sendEncryptedBundle(stale), { kind: 'epoch' })
    await assert.rejects(client().sendEncryptedBundle({ ...stale, envelope: '0xc0' }), { kind: 'envelope' })

    const failed = await client().waitForBundle(await client().sendEncryptedTransaction({ ...one, nonce: 999 }))
    assert.equal(failed.state, 'failed')
    assert.match(failed.failure!.reason, /nonce/)
  })

  test('browser wallets make a bundle: each answer is as if the transactions before had run', async () => {
    const [alice, fresh] = [user(7), privateKeyToAccount(generatePrivateKey())]
    const session = await createWalletSession({ url: devnet.endpoints.sharedSequencer, chains: [A, B] })
    const clientOf = (account: LocalAccount, chain: number) => walletOf(account, chain, session.urls[chain])
    const nonce = await rollup(A).getTransactionCount({ address: alice.address })
    const hashes = [await clientOf(alice, A).sendTransaction({ value: parseEther('1'), ...sendETH(fresh.address, B) })]
    await session.relay(B)
    // The ETH is not on B yet, but the account there can already spend it.
    assert.equal(await createPublicClient({ transport: http(session.urls[B]!) }).getBalance(fresh), parseEther('1'))
    assert.equal(await rollup(B).getBalance(fresh), 0n)
    hashes.push(await clientOf(fresh, B).sendTransaction({ to: alice.address, value: parseEther('0.5') }))
    hashes.push(await clientOf(alice, A).sendTransaction({ to: fresh.address, value: 5n }))

    const made = await session.waitForTransactions(3)
    assert.deepEqual(made.items.map((i) => [i.chainId, 'relay' in i]), [[A, false], [B, true], [B, false], [A, false]])
    assert.equal(await rollup(A).getTransactionCount({ address: alice.address }), nonce, 'nothing was sent yet')
    const { bundleHash } = await client().sendBundle(made)
    const status = await client().waitForBundle({ bundleHash, throwOnFailure: true })
    assert.deepEqual(status.items.filter((i) => i.item !== 1).map((i) => i.transactionHash), hashes)
    const blocks = await Promise.all([A, B].map(async (chain, i) => {
      const { blockHash } = await receiptOf(chain, hashes[i]!)
      return rollup(chain).getBlock({ blockHash })
    }))
    assert.deepEqual(blocks.map((b) => b.timestamp), [status.slot, status.slot])

    // The wallet keeps the addresses for the next bundle.
    await assert.rejects(clientOf(alice, A).sendTransaction({ to: fresh.address }), /it has run: begin another in the app/)
    const next = await createWalletSession({ url: devnet.endpoints.sharedSequencer, chains: [A, B], secret: session.secret })
    assert.deepEqual([next.urls, (await next.bundle()).items], [session.urls, []])
    await clientOf(alice, A).sendTransaction({ to: fresh.address })
    assert.equal((await next.bundle()).items.length, 1)
  })

  const run = async (items: SignBundleParameters['items']) => {
    const signed = await client().signBundle({ chains: rollups(), items })
    const { bundleHash } = await client().sendBundle(signed.bundle)
    await client().waitForBundle({ bundleHash, throwOnFailure: true })
    return signed
  }
  /** A new account with ether on A. */
  const funded = async () => {
    const account = privateKeyToAccount(generatePrivateKey())
    await run([{ chainId: A, account: user(0), to: account.address, value: parseEther('10') }])
    return account
  }

  test('automatic gas: 32 transfers, large contracts, a user operation', async () => {
    const account = await funded()
    await run(Array(32).fill({ chainId: A, account, to: zeroAddress, value: 1n }))
    // Each deploys 24,576 bytes, the most that a contract may have, for five million gas.
    await run(Array(5).fill({ chainId: A, account, data: '0x6160005ff3' }))

    const sender = getContractAddress({ from: account.address, nonce: 37n })
    const free = { preVerificationGas: 0n, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n }
    const op = toPackedUserOperation({ sender, nonce: 0n, callData: '0x01', callGasLimit: 2_000_000n, verificationGasLimit: 200_000n, signature: '0x', ...free })
    const { hashes } = await run([
      { chainId: A, account, data: '0x6360205ff35f526004601cf3' }, // an account that accepts every operation
      { chainId: A, account, address: entryPoint07Address, abi: entryPoint07Abi, functionName: 'handleOps', args: [[op], account.address] },
    ])
    const { logs } = await receiptOf(A, hashes[1]!)
    assert.equal(parseEventLogs({ abi: entryPoint07Abi, eventName: 'UserOperationEvent', logs })[0]?.args.success, true)
  })

  test('a user operation that fails takes the other chain with it', async () => {
    const account = await funded()
    const shop = privateKeyToAccount(generatePrivateKey()).address
    // An account that accepts every operation, and reverts a call of one byte.
    await run([{ chainId: A, account, data: '0x7136600114600c5760206000f35b60006000fd6000526012600ef3' }])
    const sender = getContractAddress({ from: account.address, nonce: 0n })
    const free = { preVerificationGas: 0n, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n }
    const op = toPackedUserOperation({ sender, nonce: 0n, callData: '0x01', callGasLimit: 100_000n, verificationGasLimit: 200_000n, signature: '0x', ...free })
    const pays = { chainId: B, account: user(0), to: shop, value: 1n, gas: 21_000n }
    const buys = { chainId: A, account, gas: 600_000n, address: entryPoint07Address, abi: entryPoint07Abi, functionName: 'handleOps', args: [[op], account.address] }
    await assert.rejects(run([pays, buys]), /did not emit its required log 0/)
    assert.equal(await rollup(B).getBalance({ address: shop }), 0n)
    await run([pays, { ...buys, logs: [] }])
  })

  test('EIP-7702: accounts delegate and go on in one bundle, and authorizations are voided', async () => {
    const account = await funded()
    const sponsored = privateKeyToAccount(generatePrivateKey())
    const address = `0x${'12'.repeat(20)}` as const
    const plain = { chainId: A, account, to: zeroAddress, gas: 100_000n }
    await run([
      { chainId: A, account, to: sponsored.address, value: parseEther('1'), authorizationList: [{ account, address }, { account: sponsored, address }] },
      plain,
      { ...plain, account: sponsored },
    ])
    for (const delegated of [account, sponsored]) assert.equal(await rollup(A).getCode(delegated), `0xef0100${address.slice(2)}`)

    // The account has no ether on B, which must not keep it from voiding the rest.
    const items = [{ ...plain, chainId: B }, { ...plain, authorizationList: [{ account, address }] }, plain, { ...plain, account: sponsored }, { ...plain, nonce: 9 }]
    const { bundle } = await client().signBundle({ chains: rollups(), items })
    const error = await voidBundle({ bundle, chains: rollups(), accounts: [account] }).catch((e) => e)
    assert.ok(error instanceof VoidBundleError)
    assert.match(error.remaining.map((r) => r.reason).join('\n'), /^insufficient funds.*\nits signer is not among the accounts\nnonce \d has to be used first$/)
    for (const { hash } of error.voided) await receiptOf(A, hash)
    assert.equal(await rollup(A).getTransactionCount(account), 6)
    const { remaining } = await voidBundle({ bundle, chains: rollups(), accounts: [] })
    assert.deepEqual(remaining.map((r) => [r.chainId, r.nonce]), [[B, 0], [A, 2], [A, 9]])
  })

  test('browser wallets see the code and storage that the bundle makes, and then its logs', async () => {
    const account = await funded()
    const session = await createWalletSession({ url: devnet.endpoints.sharedSequencer, chains: [A] })
    const seen = createPublicClient({ transport: http(session.urls[A]!) })
    // The constructor stores 42 in slot 1 and logs; the code returns that slot.
    const code = '6001545f5260205ff3'
    const hash = await walletOf(account, A, session.urls[A]).sendTransaction({ data: `0x602a6001555f5fa068${code}5f5260096017f3` })
    const address = getContractAddress({ from: account.address, nonce: 0n })
    const word = (n: number) => toHex(n, { size: 32 })
    assert.equal(await rollup(A).getCode({ address }), undefined)
    assert.equal(await seen.getCode({ address }), `0x${code}`)
    assert.equal(await seen.getCode(account), undefined)
    assert.equal(await seen.getStorageAt({ address, slot: '0x1' }), word(42))
    assert.equal((await seen.call({ to: address, stateOverride: [{ address, stateDiff: [{ slot: word(1), value: word(7) }] }] })).data, word(7))

    const { bundleHash } = await client().sendBundle(await session.bundle())
    await client().waitForBundle({ bundleHash, throwOnFailure: true })
    const { blockNumber } = await receiptOf(A, hash)
    assert.deepEqual((await seen.getLogs({ address, fromBlock: blockNumber })).map((log) => log.transactionHash), [hash])
  })

  test('apps', (t) => apps(t, devnet))

  test('synchronous calls', () => syncCalls(devnet))

  test('withdrawals reach L1 from both rollups', () => withdrawals(devnet))

  test('the example page', async () => {
    const { ended, transferTogether } = await import(new URL('../examples/wallet.js', import.meta.url).href)
    const [wallet, operator, to] = [browserWallet(user(8)), devnet.endpoints.sharedSequencer, privateKeyToAccount(generatePrivateKey()).address]
    const transfers = [A, B].map((chainId) => ({ chainId, name: `Rollup ${chainId}`, to, value: '0x5' }))
    const secret = generatePrivateKey()
    assert.equal(await ended(operator, await transferTogether(wallet, operator, secret, transfers)), 'executed')
    for (const chain of [A, B]) assert.equal(await until(() => rollup(chain).getBalance({ address: to })), 5n)

    // ethers waits until the RPC knows what the wallet has sent.
    const session = await createWalletSession({ url: operator, chains: [A, B], secret })
    const signer = await new BrowserProvider(wallet).getSigner()
    const { hash } = await signer.sendTransaction({ to, value: 1n })
    assert.equal((await session.bundle()).items.length, 1)
    assert.equal((await receiptNow(B, hash as Hash)), undefined)
  })
})
