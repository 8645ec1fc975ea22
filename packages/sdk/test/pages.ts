// Does what the guides say, each in an empty folder outside the checkout. ops/clients/test.sh runs this in the checkout's root,
// with a node_modules into which npm has installed the SDK from git.
import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { follow, guideIn } from './reader.js'

const fromGit = process.argv[2]!

/** Starts a network for tests in the guide's folder, where it finds the ABIs, and returns its URL. */
async function startNetwork(t: TestContext, cwd: string): Promise<string> {
  const network = spawn(resolve('bin/sharedseq-dev'), ['--port=0', '--json', '--exit-with-stdin'], { cwd })
  let errors = ''
  network.stderr.on('data', (text) => (errors += text))
  t.after(() => network.stdin.end())
  for await (const line of createInterface(network.stdout)) {
    network.stdout.resume()
    return JSON.parse(line).url
  }
  throw new Error(`sharedseq-dev did not start: ${errors}`)
}

async function tryOut(t: TestContext, page: string, written: string): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), 'page-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  const text = written.replaceAll('http://127.0.0.1:7546', await startNetwork(t, cwd)).replaceAll('/path/to/the/checkout/bin', `'${resolve('bin')}'`)
  await follow(page, guideIn(page, text), cwd, fromGit)
}

for (const page of ['README.md', 'docs/tutorial.md', 'docs/sync-calls.md']) test(page, (t) => tryOut(t, page, readFileSync(page, 'utf8')))

// The other guides of releases run on a devnet, in documented/main.ts.
const [release, commit] = readFileSync('ops/releases', 'utf8').trim().split('\n').at(-1)!.split(' ')
test(`the tutorial of ${release}`, async (t) => {
  const { status, stdout } = spawnSync('git', ['show', `${commit}:docs/tutorial.md`], { encoding: 'utf8' })
  if (status !== 0) return console.log(`SKIPPED: the release ${release} is not in this clone: git fetch --unshallow`)
  await tryOut(t, 'docs/tutorial.md', stdout)
})
