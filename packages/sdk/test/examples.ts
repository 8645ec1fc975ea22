// Turns a page of docs/ into a shell script that does what its reader would.
import assert from 'node:assert/strict'
import { basename } from 'node:path'

type File = { name: string; code: string; line: number }

/**
 * `sh` blocks run in order, and a `text` block right after one is its output. Other code is appended to the file that the
 * paragraph before it names in bold, or replaces it after the word "Replace". Throws if the script would not run some block.
 */
export function scriptOf(name: string, page: string): { script: string; output: string } {
  const block = /^```(\w*)\n(.*?)^```$(?:\s*^```text\n(.*?)^```$)?/gms
  const stray = page.replace(block, '').match(/^.*(```|~~~).*|(?<=\n\n)( {4}|\t).*/m)
  assert.ok(!stray, `${name}: no test runs "${stray?.[0].trim()}": use a fence of three backticks, without indentation`)

  let [script, output] = ['', '']
  const unused = new Set<File>()
  const use = (code: string) => {
    for (const file of unused) if (uses(code, file) && unused.delete(file)) use(file.code)
  }
  for (const { 1: language, 2: code = '', 3: printed, index } of page.matchAll(block)) {
    if (language === 'sh') {
      script += printed ? code : `{\n${code}} >&2\n`
      output += printed ?? ''
      use(code)
    } else if (language !== 'mermaid' || printed) {
      const before = page.slice(0, index)
      const line = before.split('\n').length
      const [, replaces, file] = before.trimEnd().split('\n\n').at(-1)!.match(/(Replace )?\*\*([\w/-]+(?:\.\w+)+)\*\*/) ?? []
      assert.ok(file && !printed, `${name}:${line}: no test runs this block: expected sh, its output, or a file that is named in bold`)
      assert.ok(!replaces || ![...unused].some((old) => old.name === file), `${name}:${line}: no test runs the ${file} that this block replaces`)
      script += `mkdir -p "$(dirname ${file})"\ncat ${replaces ? '>' : '>>'}${file} <<'END OF FILE'\n${code}END OF FILE\n`
      unused.add({ name: file, code, line })
    }
  }
  for (const file of unused) assert.fail(`${name}:${file.line}: no test runs this block: no later command uses ${file.name}`)
  assert.notEqual(output, '', `${name} shows no output to compare with`)
  return { script, output }
}

/** Whether commands or source code name a file, or have forge find it. */
function uses(code: string, file: File): boolean {
  const tests = /^forge test/m.test(code)
  if (file.name === 'foundry.toml' || file.name.endsWith('.t.sol')) return tests
  if (tests && file.name.startsWith('src/')) return true
  const deployed = [...code.matchAll(/forge inspect (\w+)/g)].some(([, contract]) => file.code.includes(`contract ${contract} `))
  return deployed || code.split(/[^\w.-]/).includes(basename(file.name))
}
