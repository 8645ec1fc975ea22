// How the installed packages start and end the program.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { expect, onTestFinished, test } from 'vitest'

/** Starts a command, and returns when it has printed a line. */
async function launch(command: string, ...args: string[]) {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  for await (const line of createInterface(child.stdout)) {
    child.stdout.resume()
    return { child, closed, line }
  }
  throw new Error(`${command} printed nothing`)
}

/** Connects to a network. Unlike its port, which another program can take, the connection tells when it has ended. */
async function watch(url: string) {
  const socket = new WebSocket(url.replace('http', 'ws'))
  await once(socket, 'open')
  return { ended: new Promise((resolve) => socket.addEventListener('close', resolve)) }
}

const startFromCommonJS = "require('@op-shared-sequencer/sdk/dev').startDev().then((dev) => console.log(dev.url))"

test('networks run side by side', async () => {
  const [first, second] = await Promise.all([startDev(), startDev({ chains: [901, 7, 8] })])
  onTestFinished(second.stop)
  const { address } = first.accounts[9]
  await first.chains[901].testClient.setBalance({ address, value: 1n })
  expect(await second.chains[901].publicClient.getBalance({ address })).toBeGreaterThan(1n)

  const port = Number(new URL(first.url).port)
  await expect(startDev({ port })).rejects.toThrow(/in use/)
  await first.stop()
  expect(await second.chains[8].publicClient.getChainId()).toBe(8)
})

test('a network that nobody stops does not keep Node alive', async () => {
  const { closed } = await launch('node', '-e', startFromCommonJS)
  expect(await closed).toEqual([0, null])
})

test('a network ends when its test is killed', async () => {
  const { child, line } = await launch('node', '-e', `${startFromCommonJS}; process.stdin.resume()`)
  const { ended } = await watch(line)
  child.kill('SIGKILL')
  await ended
})

test('npx starts it', async () => {
  const { child, closed, line } = await launch('npx', '--no', '--', 'sharedseq-dev', '--port=0', '--json', '--exit-with-stdin')
  expect(JSON.parse(line).chains).toMatchObject([{ id: 901 }, { id: 902 }])
  child.stdin.end()
  expect(await closed).toEqual([0, null])
})

test('the launcher passes on signals and the exit code', async () => {
  const launcher = 'node_modules/.bin/sharedseq-dev'
  const { child, line } = await launch(launcher, '--port=0', '--json')
  const { ended } = await watch(JSON.parse(line).url)
  child.kill('SIGTERM')
  await ended
  expect(spawnSync(launcher, ['--port=0', '--chains=none']).status).toBe(1)
})

test('the launcher names the package that it lacks', () => {
  const alone = mkdtempSync(join(tmpdir(), 'launcher-'))
  onTestFinished(() => rmSync(alone, { recursive: true }))
  cpSync('node_modules/@op-shared-sequencer/dev', alone, { recursive: true })
  const { status, stderr } = spawnSync(process.execPath, [join(alone, 'cli.js'), '--help'], { encoding: 'utf8', env: {} })
  expect(stderr).toContain(`@op-shared-sequencer/dev-${process.platform}-${process.arch} is missing`)
  expect(status).toBe(1)
})
