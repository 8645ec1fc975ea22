// startDev with programs that misbehave. packages/dev-e2e tests it with the real one.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type DevOptions, startDev } from '@op-shared-sequencer/sdk/dev'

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

test('options become flags, and later lines are passed on', async () => {
  const lines: string[] = []
  const dev = await startDev({
    program: script(`${ready}; echo "$@"; echo reverted >&2; cat`),
    onOutput: (line, stream) => lines.push(`${stream}: ${line}`),
    chains: [1, 2],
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
    'stdout: --json --exit-with-stdin --port=0 --chains=1,2 --no-mining --block-time=2 --no-relay --timestamp=5 --load-state=state --abi=a --abi=b',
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
}
for (const [what, [options, message]] of Object.entries(failures)) {
  test(`the start fails with ${what}`, () => assert.rejects(startDev({ ...options, onOutput: quiet }), { name: 'DevNetworkError', message }))
}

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
