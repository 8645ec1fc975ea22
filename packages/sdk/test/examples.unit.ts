import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptOf } from './examples.js'

const block = (language: string, code: string) => `\`\`\`${language}\n${code}\n\`\`\`\n\n`
const file = (name: string, code: string) => `Save this as **${name}**:\n\n${block('js', code)}`
const page = file('lib.mjs', 'console.log(1)') + file('app.mjs', "import './lib.mjs'") + block('sh', 'node app.mjs') + block('text', '1')

test('a page whose examples all run', () => assert.equal(scriptOf('page.md', page + block('mermaid', 'flowchart')).output, '1\n'))

for (const [what, more] of Object.entries({
  'code without a file': block('js', 'f()'),
  'a block without a language': block('', 'ls'),
  'another shell': block('bash', 'ls'),
  'output without a command': block('text', '2'),
  'a file that nothing uses': file('pp.mjs', 'f()') + block('sh', 'node app.mjs'),
  'code that is added after the last run': file('app.mjs', 'f()'),
  'a file that is replaced before it has run': file('b.mjs', 'f()') + `Replace **b.mjs**:\n\n${block('js', 'g()')}` + block('sh', 'node b.mjs'),
  'a fence in a list': '- Run:\n  ```sh\n  ls\n  ```\n',
  'indented code': 'Run:\n\n    ls\n',
})) {
  test(`a page fails with ${what}`, () => assert.throws(() => scriptOf('page.md', page + more), /page\.md.*: no test runs/))
}
