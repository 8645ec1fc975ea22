import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { CertificateError, publicActionsSharedSequencer, SequencerUnavailableError } from '@op-shared-sequencer/sdk'
import { createClient, http } from 'viem'
import { Refused, serve } from './server.js'
import { answerOf, trustOf } from './spec/certificates.js'
import { specification } from './spec/schema.js'

const [vector] = JSON.parse(readFileSync(new URL('vectors/certificates2.json', specification), 'utf8'))
const [answer, trust, bundleHash] = [answerOf(vector.encoding), trustOf(vector.given), vector.given.bundle]
const items = answer.receipts.map((r, i) => ({ item: `0x${i}`, chainId: r.chainId, txHash: r.txHash, blockNumber: answer.certificate.statement.blocks[i]!.number, status: `0x${1 - i}`, gasUsed: '0x1' }))

test('a node that lies about a bundle is found out', async (t) => {
  let lie: object = {}
  let refusals = ['pending']
  const server = await serve({
    sharedseq_bundleStatus: ([hash]) => ({ bundleHash: hash, state: 'executed', slot: answer.certificate.statement.slot, expirySlot: '0x1', attempts: '0x0', undone: '0x0', items, ...lie }),
    sharedseq_certificate: () => {
      if (refusals.length > 0) throw new Refused({ code: -38106, message: 'no certificate', data: { kind: refusals.shift() } })
      return answer
    },
  })
  t.after(() => server.close())
  const client = createClient({ transport: http(server.http, { retryCount: 0 }) }).extend(publicActionsSharedSequencer())
  const wait = (hash = bundleHash) => client.waitForBundle({ bundleHash: hash, trust, pollingInterval: 1 })
  assert.equal((await wait()).state, 'executed')

  const { receipts, trust: later, certified } = await client.getCertificate({ trust, bundleHash })
  assert.deepEqual(certified, answer)
  assert.equal(later.epoch, '0x2')
  assert.equal(receipts[0]!.logs[0]!.data, '0x64617461')
  for (const subject of [{ height: 5n }, { slot: 101n }, { transactionHash: items[0]!.txHash, chainId: 902 }])
    await assert.rejects(client.getCertificate({ trust, ...subject }), CertificateError)
  await assert.rejects(wait(`0x${'ab'.repeat(32)}`), CertificateError)
  for (lie of [{ slot: '0x1' }, { items: items.slice(1) }, { items: items.map((item) => ({ ...item, status: '0x1' })) }]) await assert.rejects(wait(), CertificateError)
  refusals = ['uncertified']
  await assert.rejects(wait(), SequencerUnavailableError)
})
