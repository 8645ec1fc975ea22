// Runs the manual's swap.test.mjs on two local origins that stand in for live chains. Each has a market, and is the market's chain once.
import assert from 'node:assert/strict'
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { tokenBridgeAddress } from '@op-shared-sequencer/sdk'
import { createPublicClient, erc20Abi, http, parseAbi } from 'viem'

const pace = Number(process.env.TEST_PACE ?? 1)

const dir = mkdtempSync(join(tmpdir(), 'origins-'))
const stops = []
after(async () => {
  await Promise.all(stops.map((stop) => stop()))
  rmSync(dir, { recursive: true })
})

/** Starts a program, and returns what a pattern captures of the line with which it says that it is ready. */
async function start(program, args, ready) {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  await once(child, 'spawn')
  const closed = once(child, 'close')
  stops.push(() => {
    child.kill()
    return closed
  })
  for await (const line of createInterface(child.stdout)) {
    const match = line.match(ready)
    if (!match) continue
    child.stdout.resume()
    return match[1]
  }
  throw new Error(`${program} ended while it started`)
}

/** op-geth answers questions for receipts with an error until it has indexed its first block. */
function untilIndexed(client) {
  return new Promise((indexed) => {
    const unwatch = client.watchBlockNumber({
      async onBlockNumber(number) {
        if (number === 0n || (await client.request({ method: 'eth_syncing' }))) return
        unwatch()
        indexed()
      },
    })
  })
}

/** A chain with the real predeploys from before Lagoon, and our routers. */
async function startDevnet() {
  const flags = ['--lagoon-in=1h', '--free-ports', `--datadir=${join(dir, 'devnet')}`]
  const times = [`--for=${15 * pace}m`, `--l2.block-time=${pace}`, `--l1.block-time=${2 * pace}`] // it ends even if this process is killed
  const endpoints = await start('../../bin/devnet', ['up', ...flags, ...times], /^all endpoints as JSON: (.+)/)
  const url = JSON.parse(readFileSync(endpoints)).chains[902].rpc
  await untilIndexed(createPublicClient({ transport: http(url), pollingInterval: 100 }))
  return url
}

/** A chain with no predeploys, and none of our contracts. */
async function startAnvil() {
  return `http://${await start('anvil', ['--port=0', '--chain-id=903'], /^Listening on (.+)/)}`
}

/** Deploys the manual's market, and returns the variables that it prints. */
async function withMarket(url) {
  const { stdout } = await promisify(execFile)(process.execPath, ['market.mjs', url])
  const [command, ...assignments] = stdout.trim().split(' ')
  assert.equal(command, 'export')
  const variables = Object.fromEntries(assignments.map((assignment) => assignment.split('=')))
  return { client: createPublicClient({ transport: http(url) }), variables }
}

function environment(app, market) {
  const { NODE_TEST_CONTEXT, ...inherited } = process.env // with that, a test file reports to this runner only
  return {
    ...inherited,
    ...market.variables,
    APP_ORIGIN: app.variables.MARKET_ORIGIN,
    SHAREDSEQ_DEV: resolve('../../bin/sharedseq-dev'),
    XDG_CACHE_HOME: join(dir, 'cache'),
  }
}

async function runExample(app, market) {
  const running = promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap', 'swap.test.mjs'], { env: environment(app, market) })
  const { stdout } = await running.catch((error) => assert.fail(`${error.message}\n${error.stdout}`))
  assert.match(stdout, /^# pass 2$/m)
  const { USDC, HOLDER } = market.variables
  const held = await market.client.readContract({ address: USDC, abi: erc20Abi, functionName: 'balanceOf', args: [HOLDER] })
  assert.equal(held, 5_000_000_000n, 'the fork has changed its origin')
}

/** The example of v0.1.6 deploys a wrapper's bytecode itself. viem refuses that before it calls anything of ours. */
async function runReleasedExample(t, app, market) {
  const [, commit] = readFileSync('../../ops/releases', 'utf8').match(/^v0\.1\.6 (\w+)/m)
  const shown = spawnSync('git', ['show', `${commit}:./swap.test.mjs`], { encoding: 'utf8' })
  if (shown.status !== 0) return t.skip('v0.1.6 is not in this clone: git fetch --unshallow')
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', shown.stdout], { env: environment(app, market) })
  await assert.rejects(running, ({ stdout, stderr }) => (stdout + stderr).includes('AbiConstructorNotFoundError'))
  assert.match(readFileSync('../../CHANGELOG.md', 'utf8'), /`AbiConstructorNotFoundError`: call the factory's `deploy`/)
}

test('the example swaps between forks of a devnet and an anvil', async (t) => {
  const devnet = await withMarket(await startDevnet())
  const anvil = await withMarket(await startAnvil())

  const messenger = { address: '0x4200000000000000000000000000000000000023', abi: parseAbi(['function version() view returns (string)']) }
  await assert.rejects(devnet.client.readContract({ ...messenger, functionName: 'version' }), /implementation not initialized/)
  assert.ok(await devnet.client.getCode({ address: tokenBridgeAddress }))
  assert.equal(await anvil.client.getCode({ address: tokenBridgeAddress }), undefined)

  await t.test('with Uniswap on the devnet', () => runExample(anvil, devnet))
  await t.test('with Uniswap on the anvil', () => runExample(devnet, anvil))
  await t.test("that of v0.1.6 ends with the error that the changelog's step quotes", (t) => runReleasedExample(t, devnet, anvil))
})
