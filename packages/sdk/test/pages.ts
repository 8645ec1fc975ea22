// Does what the guides say, each in an empty folder outside the checkout. ops/clients/test.sh runs this in the checkout's root,
// with a node_modules into which npm has installed the SDK from git, and the URL of a devnet.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { follow, guideIn } from './reader.js'

const [fromGit, devnet] = process.argv.slice(2) as [string, string]

for (const page of ['README.md', 'docs/tutorial.md', 'docs/sync-calls.md']) {
  test(page, async (t) => {
    const text = readFileSync(page, 'utf8').replaceAll('http://127.0.0.1:7546', devnet)
    const cwd = mkdtempSync(join(tmpdir(), 'page-'))
    t.after(() => rmSync(cwd, { recursive: true }))
    await follow(page, guideIn(page, text), cwd, fromGit)
  })
}
