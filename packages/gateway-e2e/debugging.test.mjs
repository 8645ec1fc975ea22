// A developer starts a devnet from a state file, looks at what a transaction did, tests on a fork, and reorgs L1.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import { ethers } from 'ethers'
import { chromium } from 'playwright-core'
import { startDevnet } from '../sdk/test/devnet.ts'
import { until } from '../sdk/test/server.ts'

const run = async (program, ...args) => (await promisify(execFile)(program, args).catch((e) => assert.fail(e.stdout + e.stderr))).stdout
const forge = 'node_modules/.bin/forge'
const stateFiles = 'op-e2e/internal/statefile/testdata'

let devnet, chains, sequencer, player, passed, failed

/** On a slow machine, the client's trace may run out of time. */
const trace = (hash) => until(() => sequencer.send('sharedseq_traceTransaction', [hash]).then((e) => !e.untraced && e))
/** The frames that arrive on a chain, as lines. */
const arrivals = (frames = [], indent = '') =>
  frames.filter((f) => f.chainId).flatMap((f) => [`${indent}${Number(f.chainId)} ${f.revertReason ?? Number(f.output)}`, ...arrivals(f.calls, `${indent} `)])

before(async () => {
  await run(forge, 'build')
  devnet = await startDevnet('--chains=901,902,903', ...['anvil.json', 'anvil.hex', 'forge.json'].map((file, i) => `--state=${901 + i}=${stateFiles}/${file}`))
  const dial = (url, id) => new ethers.JsonRpcProvider(url, id, { staticNetwork: true, pollingInterval: 100, cacheTimeout: -1 })
  chains = [901, 902, 903].map((id) => dial(devnet.endpoints.chains[id].gateway, id))
  sequencer = dial(devnet.endpoints.sharedSequencer, 1)
  const { abi, bytecode } = JSON.parse(readFileSync('dist/out/Fork.t.sol/Player.json', 'utf8'))
  const key = ethers.Wallet.fromPhrase(`${'test '.repeat(11)}junk`) // it has also deployed the state files' contract
  ;[player] = await Promise.all(chains.map(async (chain) => (await new ethers.ContractFactory(abi, bytecode, key.connect(chain)).deploy()).waitForDeployment()))
  passed = await (await player.pass([902, 903, 901])).wait()
  failed = await (await player.pass([902, 0], { gasLimit: 1_000_000 })).wait().catch((error) => error.receipt)
})

after(() => devnet?.stop())

test('the chains have the contract of their state files', async () => {
  for (const chain of chains) assert.equal(await new ethers.Contract('0x5FbDB2315678afecb367f032d93F642f64180aa3', ['function left() view returns (uint)'], chain).left(), 3n)
})

test('every hash leads to the call tree', async () => {
  const execution = await trace(passed.hash)
  assert.deepEqual(execution.transactions.map((tx) => `${Number(tx.chainId)} ${tx.role}`), ['901 open', '901 user', '901 close', '902 join', '903 join'])
  assert.deepEqual(arrivals(execution.calls), ['901 2', ' 902 2', '  903 2', '   901 2'])
  assert.deepEqual(arrivals(execution.hops), ['902 2', ' 903 2', '  901 2'])
  for (const { hash } of execution.transactions) assert.deepEqual(await trace(hash), execution)
  const atGateway = (hash) => chains[0].send('debug_traceTransaction', [hash, { tracer: 'callTracer' }])
  assert.deepEqual(await atGateway(passed.hash), { ...execution.calls[0], budget: execution.budget })
  assert.deepEqual(execution.budget.calls, { used: '0x3', limit: '0x10' })
  assert.equal((await atGateway(execution.transactions[0].hash)).chainId, undefined, 'a carrier keeps its own trace')
  assert.deepEqual(arrivals((await trace(failed.hash)).calls), ['901 <b>out</b>', ' 902 <b>out</b>'])
  assert.equal((await trace(player.deploymentTransaction().hash)).calls[0].type, 'CREATE')
  await assert.rejects(trace(ethers.ZeroHash), ({ error }) => error.code === -38104)
})

test('the status page shows it', { skip: !process.env.CHROMIUM }, async (t) => {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM })
  t.after(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(240_000)
  await page.goto(`${devnet.endpoints.statusPage}/#${(await trace(passed.hash)).transactions.at(-1).hash}`)
  assert.match(await page.textContent('[aria-label="Calls between chains"] [aria-level="3"]'), /^901 call .* returns 2$/)
  assert.deepEqual(await page.locator('[aria-label="All calls"] b').allTextContents(), ['901 ', '902 ', '903 ', '901 '])
  await page.fill('#hash', failed.hash)
  await page.press('#hash', 'Enter')
  assert.equal(await page.textContent('[aria-label="Calls between chains"] .fail'), ' reverted: <b>out</b>')
})

test('forge tests on a fork', async () => {
  process.env.PLAYER = player.target
  assert.match(await run(forge, 'test', '--fork-url', devnet.endpoints.chains[901].gateway, '--no-storage-caching'), /5 tests passed/)
})

test('an L1 reorg replaces blocks of the rollups, which go on', async () => {
  const reorg = (depth) => run('../../bin/devnet', 'reorg', '--l1.port', new URL(devnet.endpoints.l1).port, '--depth', `${depth}`)
  await assert.rejects(reorg(0), /expected 1 or more/)
  await assert.rejects(reorg(22), /finalized/)
  const l1 = new ethers.JsonRpcProvider(devnet.endpoints.l1)
  await until(async () => (await l1.getBlockNumber()) > 12)
  const { number, hash } = await until(async () => {
    const head = await chains[0].getBlock('latest') // one that is late has an older origin
    return head.timestamp >= (await l1.getBlock('latest')).timestamp - 4 && head
  })
  assert.match(await reorg(12), /^replaced L1 blocks \d+ to \d+/)
  await until(async () => ((await chains[0].getBlock(number))?.hash ?? hash) !== hash)
})
