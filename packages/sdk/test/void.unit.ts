import assert from 'node:assert/strict'
import { test } from 'node:test'
import { voidBundle } from '@op-shared-sequencer/sdk'
import { createClient, http, keccak256, parseTransaction, zeroAddress } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { Refused, serve } from './server.js'

test("a sponsored authorization is voided at the chain's fees, not at the sponsor's", async (t) => {
  const rollup = await serve({
    eth_chainId: () => '0x385',
    eth_getTransactionCount: () => '0x0',
    eth_getBlockByNumber: () => ({ baseFeePerGas: '0x64' }),
    eth_maxPriorityFeePerGas: () => '0x5',
    eth_sendRawTransaction: () => {
      throw new Refused({ code: -32000, message: 'already known' }) // as when it is voided twice
    },
  })
  const broken = await serve({})
  t.after(() => Promise.all([rollup.close(), broken.close()]))
  const user = privateKeyToAccount(generatePrivateKey())
  const sponsor = privateKeyToAccount(generatePrivateKey())
  const authorizationList = [await user.signAuthorization({ chainId: 0, nonce: 0, address: zeroAddress })]
  const fee = 10n ** 14n
  const transaction = await sponsor.signTransaction({ chainId: 901, to: zeroAddress, authorizationList, maxFeePerGas: fee, maxPriorityFeePerGas: fee })

  const chains = [broken, rollup].map((server) => createClient({ transport: http(server.http) }))
  const voided = await voidBundle({ bundle: { items: [{ chainId: 901, transaction }] }, chains, accounts: [user] })
  const [sent] = rollup.calls.at(-1)!.params
  assert.equal(parseTransaction(sent).maxPriorityFeePerGas, 5n)
  assert.deepEqual(voided, [{ chainId: 901, voided: keccak256(transaction), hash: keccak256(sent) }])
  assert.deepEqual(voided.remaining.map((r) => [r.address, r.reason]), [
    [sponsor.address, 'its signer is not among the accounts'],
    [user.address, 'the authorization is valid on all other chains too'],
  ])
})
