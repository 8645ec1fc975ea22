// startDev with programs that misbehave. packages/dev-e2e tests it with the real one.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { inspect } from 'node:util'
import { DevNetworkError, type DevOptions, startDev } from '@op-shared-sequencer/sdk/dev'

const folder = mkdtempSync(join(tmpdir(), 'dev-'))
after(() => rmSync(folder, { recursive: true }))

let scripts = 0
function script(commands: string): string {
  const path = join(folder, `program-${scripts++}`)
  writeFileSync(path, `#!/bin/sh\n${commands}\n`, { mode: 0o755 })
  return path
}

const ready = `echo '${JSON.stringify({ url: 'http://127.0.0.1:0', chains: [], accounts: [] })}'`
const quiet = () => {}

test('the legacy bridge cannot be asked for', async () => {
  await assert.rejects(startDev({ program: script(ready), legacyBridge: true as never }), /legacyBridge is true.*TokenBridge/)
})

test('options become flags, and later lines are passed on', async () => {
  const lines: string[] = []
  const dev = await startDev({
    program: script(`${ready}; echo "$@"; echo reverted >&2; cat`),
    onOutput: (line, stream) => lines.push(`${stream}: ${line}`),
    chains: [1, 2],
    fork: ['https://a.example/key', 'wss://b.example@7'],
    legacyBridge: false,
    mining: false,
    blockTime: 2,
    relay: false,
    timestamp: 5n,
    loadState: 'state',
    abi: ['a', 'b'],
  })
  await dev.stop()
  await dev.stop()
  assert.deepEqual(lines.sort(), [
    'stderr: reverted',
    'stdout: --json --exit-with-stdin --port=0 --chains=1,2 --fork=https://a.example/key --fork=wss://b.example@7 --no-mining --block-time=2 --no-relay --timestamp=5 --load-state=state --abi=a --abi=b',
  ])
})

const failures: Record<string, [DevOptions, RegExp]> = {
  'no package': [{}, /install it, or set program/],
  'no program': [{ program: join(folder, 'absent') }, /absent could not be run.*ENOENT/],
  'a refusal': [{ program: script('echo port in use >&2; exit 1') }, /exit code 1\.\nport in use/],
  'another program': [{ program: script('echo hello; exec cat') }, /printed "hello"/],
  'a silent program': [{ program: script('exec cat'), timeout: 1 }, /not ready after 1 ms/],
  'an unknown option': [{ forkUrl: '' } as never, /no option forkUrl/],
  'a number of chains': [{ chains: 3 } as never, /chains is 3: expected an array/],
  'an origin outside a list': [{ fork: 'https://a.example/key' } as never, /^fork is not an array/],
  'an unset origin': [{ fork: ['https://a.example', 'undefined@7'] }, /^fork\[1\] is not a URL/],
}
for (const [what, [options, message]] of Object.entries(failures)) {
  test(`the start fails with ${what}`, () => assert.rejects(startDev({ ...options, onOutput: quiet }), { name: 'DevNetworkError', message }))
}

test("no error holds an origin's URL", async () => {
  const url = 'https://a.example/SECRET'
  const mistakes = [{ fork: url }, { fork: [[url]] }, { fork: [`${url}\0`] }, { forkUrl: url }, { fork: [url], program: join(folder, 'absent') }]
  for (const options of mistakes) {
    const error = await startDev({ program: script('exit 1'), ...options } as DevOptions).catch((error: unknown) => error)
    assert.ok(error instanceof DevNetworkError)
    assert.doesNotMatch(inspect(error, { depth: null }), /SECRET/)
  }
})

test('a timeout beyond what a timer takes is no limit', async (t) => {
  const timers = t.mock.method(globalThis, 'setTimeout')
  for (const timeout of [Infinity, 2 ** 31]) {
    const dev = await startDev({ program: script(`${ready}; cat`), timeout })
    await dev.stop()
    assert.ok(timers.mock.calls.every((call) => call.arguments[1] !== timeout))
  }
})

test('stop reports a crash', async () => {
  const dev = await startDev({ program: script(`${ready}; echo panic >&2; exit 2`), onOutput: quiet })
  await assert.rejects(dev.stop(), /exit code 2\.\npanic/)
})

test('stop kills a program that hangs', async (t) => {
  const dev = await startDev({ program: script(`${ready}; exec sleep 600`) })
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const stopped = dev.stop()
  t.mock.timers.runAll()
  await stopped
})
