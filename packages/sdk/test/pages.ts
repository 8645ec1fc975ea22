// Does what the guides say, each in an empty folder outside the checkout. ops/clients/test.sh runs this in the checkout's root,
// with a node_modules into which npm has installed the SDK from git, and the URLs of a devnet and of a network for tests.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { follow, guideIn } from './reader.js'

const [fromGit, devnet, dev] = process.argv.slice(2) as [string, string, string]
const networks = { 'README.md': dev, 'docs/tutorial.md': devnet, 'docs/sync-calls.md': devnet }

for (const [page, url] of Object.entries(networks)) {
  test(page, async (t) => {
    const text = readFileSync(page, 'utf8').replaceAll('http://127.0.0.1:7546', url)
    const cwd = mkdtempSync(join(tmpdir(), 'page-'))
    t.after(() => rmSync(cwd, { recursive: true }))
    await follow(page, guideIn(page, text), cwd, fromGit)
  })
}
