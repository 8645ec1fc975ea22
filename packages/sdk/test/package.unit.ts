import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { posix } from 'node:path'
import { test } from 'node:test'
import * as sdk from '@op-shared-sequencer/sdk'

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8')

test('a git URL installs the same package as the archive', () => {
  const archive = JSON.parse(read('package.json'))
  const root = JSON.parse(read('../../package.json').replaceAll('./packages/sdk/', './'))
  for (const member of Object.keys(archive))
    if (!['type', 'files', 'scripts', 'devDependencies'].includes(member))
      assert.deepEqual(root[member], archive[member], `"${member}" differs: copy it to the package.json of the repository's root`)
})

test('no module imports itself through others, not even for types', () => {
  const done = new Set<string>()
  const visit = (name: string, path: string[]) => {
    assert.ok(!path.includes(name), [...path, name].join(' imports '))
    if (!done.has(name))
      for (const [, next] of read(`src/${name}.ts`).matchAll(/from '(\.[\w./]+)\.js'/g)) visit(posix.join(name, '..', next!), [...path, name])
    done.add(name)
  }
  visit('index', [])
})

test('CommonJS has all that the ES module exports', () => {
  const require = createRequire(import.meta.url)
  // Newer versions of Node would also require the ES module.
  assert.match(require.resolve('@op-shared-sequencer/sdk'), /cjs.index\.js$/)
  assert.deepEqual(Object.keys(require('@op-shared-sequencer/sdk')).sort(), Object.keys(sdk))
})
