// A faulty manual must not build.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { buildSite } from './build.js'

const contents = '| reader | task | pages |\n|---|---|---|\n| Everyone | Read | [Guide](../guide.md) |\n'

async function build(more: Record<string, string>): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'site-'))
  const files = { 'README.md': '# Home\n\n## Documentation\n', 'docs/README.md': contents, ...more }
  try {
    mkdirSync(join(root, 'docs'))
    for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text)
    await buildSite({ root, files: Object.keys(files) }, [], join(root, 'site'), '/manual/')
  } finally {
    rmSync(root, { recursive: true })
  }
}

test('a page that the manual does not list', () => assert.rejects(build({ 'guide.md': '', 'lost.md': '' }), /add these pages.*: lost\.md$/))

for (const diagram of ['flowchart LR\n  A[open --> B', 'sequenceDiagram\n  A->>', 'flowchat LR\n  A --> B']) {
  test(`the diagram ${JSON.stringify(diagram)}`, () =>
    assert.rejects(build({ 'guide.md': `# Guide\n\n\`\`\`mermaid\n${diagram}\n\`\`\`\n` }), /guide\.md:3: the diagram does not render/))
}

test('broken links and anchors, among good ones', async () => {
  const good = ['README.md#documentation', '#1-a-nodes-eth_call', 'guide.md#1-a-nodes-eth_call', 'main.go']
  const bad = ['gone.md', 'gone.go', 'README.md#gone', '#gone']
  const guide = `# 1. A node's \`eth_call\`\n\n\`[code](none.md) {{ .Go }}\` ${[...good, ...bad].map((link) => `[link](${link})`).join(' ')}`
  const message = ['gone.html', 'gone.go.html', '#gone', 'guide.html#gone'].map((link) => `guide.html: broken link to /manual/${link}`).join('\n')
  await assert.rejects(build({ 'guide.md': guide, 'main.go': 'package main' }), { message })
})
