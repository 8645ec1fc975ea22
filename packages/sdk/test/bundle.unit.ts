import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import {
  type Bundle,
  BundleFormError,
  bundle,
  publicActionsSharedSequencer,
  replacementMessage,
  signReplacement,
} from '@op-shared-sequencer/sdk'
import { createClient, type Hex, http } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { testdata } from './testdata.js'
import { type Server, serve } from './server.js'

const hash: Hex = `0x${'ab'.repeat(32)}`
const account = '0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed'
const status = { bundleHash: hash, state: 'pending', expirySlot: '0x64', attempts: '0x0', undone: '0x0' }

describe('bundles on the wire', () => {
  let server: Server
  const answers: Record<string, unknown> = {}
  const client = () => createClient({ transport: http(server.http) }).extend(publicActionsSharedSequencer())
  const lastParams = () => server.calls.at(-1)?.params

  before(async () => {
    server = await serve(
      Object.fromEntries(
        ['sendBundle', 'simulateBundle', 'cancelBundle', 'getBundle', 'bundleStatus', 'leaderSchedule', 'operators', 'status'].map(
          (name) => [`sharedseq_${name}`, () => answers[name]],
        ),
      ),
    )
    answers.sendBundle = { bundleHash: hash, expirySlot: '0x64' }
  })
  after(() => server.close())

  test('fields that are not set are not sent: an older node would refuse them', async () => {
    const sent = await client().sendBundle(bundle().transaction(901, '0x02aa').relay({ id: 902 }).transaction(902, '0x02bb'))
    assert.deepEqual(sent, { bundleHash: hash, expirySlot: 100n })
    assert.deepEqual(lastParams(), [
      { items: [{ chainId: '0x385', tx: '0x02aa' }, { chainId: '0x386', relay: true }, { chainId: '0x386', tx: '0x02bb' }] },
    ])
  })

  test('every option', async () => {
    const signed = await signReplacement(
      bundle()
        .transaction(901, '0x02aa', { mayRevert: true })
        .from(90n)
        .within(7)
        .until(100n) // instead of within
        .replaceable(hash)
        .condition(901, { blockNumberMin: 1n, blockNumberMax: 2n, timestampMin: 3n, timestampMax: 4n })
        .condition(902, { knownAccounts: { '0x4200000000000000000000000000000000000022': hash } })
        .transaction(902, '0x02bb')
        .givingBack(2n ** 64n - 1n),
      privateKeyToAccount(testdata('cancel.json').privateKey),
    )
    await client().sendBundle(signed)
    assert.deepEqual(lastParams(), [
      {
        items: [{ chainId: '0x385', tx: '0x02aa', mayRevert: true }, { chainId: '0x386', tx: '0x02bb' }],
        firstSlot: '0x5a',
        expirySlot: '0x64',
        replacementId: hash,
        replacementSignature: signed.replacementSignature,
        conditions: [
          { chainId: '0x385', blockNumberMin: '0x1', blockNumberMax: '0x2', timestampMin: '0x3', timestampMax: '0x4' },
          { chainId: '0x386', knownAccounts: { '0x4200000000000000000000000000000000000022': hash } },
        ],
        rebate: '0xffffffffffffffff',
      },
    ])
    await client().sendBundle(bundle().transaction(901, '0x02aa').until(1n).within(7))
    assert.deepEqual(lastParams(), [{ items: [{ chainId: '0x385', tx: '0x02aa' }], maxSlots: '0x7' }])
  })

  test('a bundle behind a transaction', async () => {
    await client().sendBundle(bundle().transaction(901, '0x02aa').behind(hash))
    assert.deepEqual(lastParams(), [{ items: [{ chainId: '0x385', tx: '0x02aa' }], follows: hash }])
  })

  test('a bundle that gives gas back has an ID of its own for the signature', () => {
    const ids = [1n, 1n].map((wei) => bundle().givingBack(wei).replacementId)
    assert.match(ids[0]!, /^0x[0-9a-f]{64}$/)
    assert.notEqual(ids[0], ids[1])
    assert.equal(bundle().replaceable(hash).givingBack(1n).replacementId, hash)
    assert.equal(bundle().givingBack(0n).replacementId, undefined)
  })

  test('builders do not change', () => {
    const first = bundle().transaction(901, '0x02aa')
    first.relay(902)
    assert.equal(first.items.length, 1)
  })

  test('what cannot be right is not sent', async () => {
    const before = server.calls.length
    const tx = { chainId: 901, transaction: '0x02' as Hex }
    for (const [wrong, message] of [
      [{ items: [] }, /has no items/],
      [{ items: [{ chainId: 901, transaction: '0x' }] }, /Item 0 has no transaction/],
      [{ items: [tx, { chainId: 901 }] }, /Item 1 has no transaction/],
      [{ items: [{ ...tx, relay: true }] }, /both a transaction and relay/],
      [{ items: [{ ...tx, chainId: 1.5 }] }, /chain ID of item 0 is 1.5/],
      [{ items: [tx], maxSlots: -1 }, /maxSlots is -1/],
      [{ items: [tx, tx], rebate: -1n }, /rebate is -1: expected a whole number/],
      [{ items: [tx, tx], rebate: 2n ** 64n }, /rebate is 18446744073709551616 wei: expected at most 18446744073709551615/],
      [{ items: [tx], rebate: 1n }, /has one transaction: expected another after it, whose priority fee pays/],
      [{ items: [tx, { chainId: 902, relay: true }], rebate: 1n }, /has one transaction/],
      [{ items: [tx, tx], rebate: 1n }, /A rebate needs a replacementId with the signature of who pays for it/],
      [{ items: [tx, tx], rebate: 1n, replacementId: hash }, /A rebate needs a replacementId with the signature/],
      [{ items: [tx, tx], Rebate: 1n }, /The bundle has Rebate, which is not known/],
      [{ items: [tx], maxSlots: 1, expirySlot: 1n }, /both expirySlot and maxSlots/],
      // What would be left out, and the bundle run without it.
      [{ items: [tx], maxSlot: 1 }, /The bundle has maxSlot, which is not known: expected items, firstSlot/],
      [{ items: [{ ...tx, mayrevert: true }] }, /Item 0 has mayrevert/],
      [{ items: [tx], conditions: [{ chainId: 901, blockNumbermax: 1n }] }, /Condition 0 has blockNumbermax/],
      [{ items: [tx], conditions: [{ chainId: 901, knownAccounts: { [account]: undefined } }] }, /expected its storage root/],
      [{ items: [tx], conditions: [{ chainId: 901, knownAccounts: { [account]: null } }] }, /expected its storage root/],
      [{ items: [tx], conditions: [{ chainId: 901, knownAccounts: { [account]: { [hash]: '0x1' } } }] }, /expected its storage root/],
      [{ items: [tx], conditions: [{ chainId: 901, knownAccounts: { [account.replace('5aA', '5aa')]: hash } }] }, /wrong checksum/],
    ] as const)
      await assert.rejects(client().sendBundle(wrong as unknown as Bundle), (e: Error) => {
        assert.ok(e instanceof BundleFormError)
        assert.match(e.message, message)
        return true
      })
    assert.equal(server.calls.length, before)
  })

  test('chain IDs and numbers as files and environments have them', async () => {
    const loose = { items: [{ chainId: '901', transaction: '0x02aa' }], maxSlots: '0x7', conditions: [{ chainId: '0x385', timestampMax: '9' }] }
    await client().sendBundle(loose as unknown as Bundle)
    const want = [{ items: [{ chainId: '0x385', tx: '0x02aa' }], maxSlots: '0x7', conditions: [{ chainId: '0x385', timestampMax: '0x9' }] }]
    assert.deepEqual(lastParams(), want)
    await client().sendBundle(bundle().transaction('0x385', '0x02aa').within(7).condition('901', { timestampMax: 9n }))
    assert.deepEqual(lastParams(), want)
    assert.throws(() => bundle().relay('op-mainnet' as '901'), /op-mainnet is no chain ID/)
  })

  test('what else a program keeps with a bundle is not sent', async () => {
    const noted = { items: [{ chainId: 901, transaction: '0x02aa', label: 'swap' }], maxSlots: 7, note: 'x' } as const
    await client().sendBundle(noted)
    assert.deepEqual(lastParams(), [{ items: [{ chainId: '0x385', tx: '0x02aa' }], maxSlots: '0x7' }])
  })

  test('a bundle that was asked for can be sent again', async () => {
    answers.getBundle = { bundleHash: hash, items: [{ chainId: '0x385', tx: '0x02aa' }], expirySlot: '0x64', bid: '0x1' }
    await client().sendBundle(await client().getBundle({ bundleHash: hash }))
    assert.deepEqual(lastParams(), [{ items: [{ chainId: '0x385', tx: '0x02aa' }], expirySlot: '0x64' }])
  })

  test('what is signed for a replacement ID is what Go says', async () => {
    const owner = privateKeyToAccount(testdata('cancel.json').privateKey)
    for (const vector of testdata('replacement.json')) {
      answers.getBundle = vector.bundle
      const stored = await client().getBundle({ bundleHash: hash })
      assert.equal(replacementMessage(stored), vector.message)
      const { replacementSignature } = stored
      if (replacementSignature) assert.equal((await signReplacement(stored, owner)).replacementSignature, replacementSignature)
    }
    assert.throws(() => replacementMessage(bundle().transaction(901, '0x02').replaceable(hash)), /needs expirySlot/)
    assert.throws(() => replacementMessage(bundle().transaction(901, '0x02').until(1n)), /has no replacementId/)
  })

  test('a cancellation is signed as Go signs it', async () => {
    const vector = testdata('cancel.json')
    answers.cancelBundle = { ...status, state: 'cancelled' }
    const account = privateKeyToAccount(vector.privateKey)
    const got = await client().cancelBundle({ bundleHash: vector.bundleHash, account })
    assert.equal(got.state, 'cancelled')
    assert.deepEqual(lastParams(), [{ bundleHash: vector.bundleHash, signature: vector.signature }])
    await client().cancelBundle({ bundleHash: vector.bundleHash, signature: '0x12' })
    assert.deepEqual(lastParams(), [{ bundleHash: vector.bundleHash, signature: '0x12' }])
  })

  test('getBundle', async () => {
    answers.getBundle = {
      bundleHash: hash,
      items: [{ chainId: '0x385', tx: '0x02aa', mayRevert: true }, { chainId: '0x386', relay: true }],
      expirySlot: '0x64',
      conditions: [{ chainId: '0x385', timestampMax: '0x4' }],
      rebate: '0x7',
      follows: hash,
      bid: '0x3b9aca00',
    }
    const got = await client().getBundle({ bundleHash: hash })
    assert.deepEqual(got.items, [{ chainId: 901, transaction: '0x02aa', mayRevert: true }, { chainId: 902, relay: true }])
    assert.equal(got.bid, 1_000_000_000n)
    assert.equal(got.rebate, 7n)
    assert.equal(got.follows, hash)
    assert.equal(got.expirySlot, 100n)
    assert.equal(got.conditions?.[0]?.timestampMax, 4n)
    assert.deepEqual(lastParams(), [hash])
  })

  test('statuses', async () => {
    answers.bundleStatus = {
      ...status,
      state: 'replaced',
      slot: '0x63',
      items: [{ item: '0x1', chainId: '0x386', txHash: hash, blockNumber: '0x9', status: '0x0', gasUsed: '0x5208', revertReason: 'no' }],
      latest: false,
      final: true,
      failure: { item: '0x0', chainId: '0x385', txHash: hash, reason: 'why', returnData: '0x01' },
      replacedBy: hash,
    }
    assert.deepEqual(await client().getBundleStatus({ bundleHash: hash }), {
      bundleHash: hash,
      state: 'replaced',
      expirySlot: 100n,
      attempts: 0,
      undone: 0,
      slot: 99n,
      items: [
        { item: 1, chainId: 902, transactionHash: hash, blockNumber: 9n, status: 'reverted', gasUsed: 21000n, revertReason: 'no' },
      ],
      latest: false,
      final: true,
      failure: { item: 0, chainId: 901, transactionHash: hash, reason: 'why', returnData: '0x01' },
      replacedBy: hash,
    })
  })

  test('simulations, with the messages they would initiate', async () => {
    const identifier = {
      origin: '0x4200000000000000000000000000000000000023',
      blockNumber: '0x9',
      logIndex: '0x2',
      timestamp: '0x63',
      chainID: '0x385',
    }
    answers.simulateBundle = {
      success: false,
      slot: '0x63',
      items: [
        {
          item: '0x0',
          chainId: '0x385',
          txHash: hash,
          blockNumber: '0x9',
          status: '0x1',
          gasUsed: '0x5208',
          position: '0x3',
          logs: [{ address: identifier.origin, topics: [hash], data: '0x', blockNumber: '0x9', logIndex: '0x2' }],
          messages: [{ destination: '0x386', identifier, payloadHash: hash, payload: '0x01' }],
        },
        { item: '0x1', chainId: '0x386', txHash: hash, blockNumber: '0x9', status: '0x0', gasUsed: '0x1', returnData: '0x08c379a0' },
      ],
      failure: { reason: 'reverted' },
    }
    const got = await client().simulateBundle(bundle().transaction(901, '0x02'))
    assert.equal(got.success, false)
    assert.equal(got.items[0]?.position, 3)
    assert.equal(got.items[0]?.logs[0]?.logIndex, 2)
    assert.deepEqual(got.items[0]?.messages, [
      {
        destination: 902,
        identifier: { origin: identifier.origin, blockNumber: 9n, logIndex: 2, timestamp: 99n, chainId: 901 },
        payloadHash: hash,
        payload: '0x01',
      },
    ])
    assert.equal(got.items[1]?.returnData, '0x08c379a0')
    assert.deepEqual(got.items[1]?.messages, [])
  })

  test('the sequencer and its operators', async () => {
    const zero = '0x0000000000000000000000000000000000000000'
    answers.leaderSchedule = [{ height: '0x5', leader: zero, expected: '0x10' }, { height: '0x6', leader: zero }]
    assert.deepEqual(await client().getLeaderSchedule({ turns: 2 }), [
      { height: 5n, leader: zero, expected: 16 },
      { height: 6n, leader: zero, expected: undefined },
    ])
    assert.deepEqual(lastParams(), ['0x2'])
    await client().getLeaderSchedule()
    assert.deepEqual(lastParams(), ['0x8'])
    await assert.rejects(client().getLeaderSchedule({ turns: 257 }), BundleFormError)

    answers.operators = {
      set: hash,
      height: '0x5',
      counted: '0x3',
      totalPower: '0x4',
      chains: ['0x385', '0x386'],
      operators: [
        {
          name: 'a', address: zero, consensusKey: hash, power: '0x4', missed: '0x1', shortened: true,
          led: '0x1', passed: '0x2', voted: '0x3', lastVoted: '0x4',
        },
      ],
      pending: [
        {
          id: hash,
          change: { kind: 'setPower', address: zero, power: '0x2', nonce: '0x1', expirySlot: '0x64' },
          proposer: zero,
          approvals: [zero],
          power: '0x1',
          needed: '0x3',
        },
      ],
    }
    const operators = await client().getOperators()
    assert.deepEqual(operators.chains, [901, 902])
    assert.deepEqual(operators.operators, [
      {
        name: 'a', address: zero, consensusKey: hash, power: 4n, missed: 1, shortened: true,
        led: 1n, passed: 2n, voted: 3n, lastVoted: 4n,
      },
    ])
    assert.equal(operators.pending[0]?.change.power, 2n)
    assert.equal(operators.pending[0]?.needed, 3n)

    answers.status = {
      slot: '0x64',
      leader: true,
      pendingBundles: '0x2',
      ordering: { order: 'fcfs', bundleOrder: 'auction', bundleShare: '0x1e', agreed: true },
      dependencySets: [{ chains: ['0x385', '0x386'], lagoonTime: '0x0' }, { chains: ['0x388'] }],
      bundles: { pending: '0x2', pendingBytes: '0x12c', executed: '0x3', undone: '0x0', ended: '0x4' },
      agreement: {
        nodeId: 'id', operator: zero, power: '0x1', height: '0x9', durable: '0x8', running: true, syncing: false, peers: '0x1',
        connected: ['other'], lastLeader: zero, lastRound: '0x2', removed: false,
        quorum: {
          lost: true, voting: '0x2', power: '0x4', round: '0x1', agreedAt: '0x63',
          missing: [{ name: 'b', address: zero, power: '0x1', since: '0x62', connected: false }],
        },
      },
      chains: [{ chainId: '0x385', ready: false, reason: 'why', head: { hash, number: '0x1', timestamp: '0x63' }, lastSlot: '0x62', warnings: ['gossip'] }],
      troubles: [{ kind: 'disk', what: 'ledger', reason: 'full', since: '0x60', times: '0x3' }],
    }
    assert.deepEqual(await client().getSharedSequencerStatus(), {
      slot: 100n,
      leader: true,
      pendingBundles: 2,
      ordering: { order: 'fcfs', bundleOrder: 'auction', bundleShare: 30, agreed: true },
      dependencySets: [{ chains: [901, 902], lagoonTime: 0n }, { chains: [904] }],
      bundles: { pending: 2, pendingBytes: 300, executed: 3, undone: 0, ended: 4 },
      chains: [{ chainId: 901, ready: false, reason: 'why', head: { hash, number: 1n, timestamp: 99n }, lastSlot: 98n, warnings: ['gossip'] }],
      troubles: [{ kind: 'disk', what: 'ledger', reason: 'full', since: 96n, times: 3 }],
      agreement: {
        nodeId: 'id', operator: zero, power: 1n, height: 9n, durable: 8n, running: true, syncing: false, peers: 1,
        connected: ['other'], lastLeader: zero, lastRound: 2, removed: false,
        quorum: {
          lost: true, voting: 2n, power: 4n, round: 1, agreedAt: 99,
          missing: [{ name: 'b', address: zero, power: 1n, since: 98, connected: false }],
        },
      },
    })
  })
})
