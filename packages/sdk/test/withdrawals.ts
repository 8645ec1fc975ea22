// Runs the manual's example of a withdrawal, from both rollups. They have been through opcm.migrate, so the manual asks for viem 2.58.4,
// which is why package.json has that version for tests.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { createPublicClient, http, parseEther } from 'viem'
import { generatePrivateKey, privateKeyToAddress } from 'viem/accounts'
import type { Devnet } from './devnet.js'
import { pace } from './server.js'

export async function withdrawals(devnet: Devnet): Promise<void> {
  const script = fileURLToPath(new URL('../examples/withdraw.mjs', import.meta.url))
  const users = Object.keys(devnet.endpoints.chains).map((chain) => ({ chain, key: generatePrivateKey(), to: privateKeyToAddress(generatePrivateKey()) }))
  for (const { key } of users) await devnet.fund(privateKeyToAddress(key), '10')
  const l1 = createPublicClient({ transport: http(devnet.endpoints.l1) })
  await Promise.all(
    users.map(async ({ chain, key, to }) => {
      await promisify(execFile)(process.execPath, [script, devnet.file, chain, to], { env: { KEY: key }, timeout: pace * 600_000 })
      assert.equal(await l1.getBalance({ address: to }), parseEther('1'))
    }),
  )
}
