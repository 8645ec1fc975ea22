// Does what a page of docs/ says, in an empty folder outside the checkout.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { generatePrivateKey, privateKeyToAddress } from 'viem/accounts'
import type { Devnet } from './devnet.js'

const sdk = fileURLToPath(new URL('..', import.meta.url))
const pinned = join(sdk, '../gateway-e2e/node_modules')

/**
 * A block after a file's name in bold is appended to that file. Then the `sh` blocks run in one shell. One that is followed
 * by a `text` block must print that.
 */
export async function followPage(name: string, { endpoints, fund }: Pick<Devnet, 'endpoints' | 'fund'>): Promise<void> {
  const key = generatePrivateKey() // other tests use the page's
  await fund(privateKeyToAddress(key), '10')
  const page = readFileSync(join(sdk, '../../docs', name), 'utf8')
    .replaceAll('http://127.0.0.1:7546', endpoints.sharedSequencer)
    .replace(/KEY=0x\w+/, `KEY=${key}`)
  const cwd = mkdtempSync(join(tmpdir(), 'page-'))
  try {
    for (const [, file, code] of page.matchAll(/\*\*([\w/]+(?:\.\w+)+)\*\*[^`]*```\w+\n(.*?)```/gs)) appendFileSync(place(cwd, file!), code!)
    let [script, expected] = ['', '']
    for (const [, commands, output] of page.matchAll(/```sh\n(.*?)```(?:\s*```text\n(.*?)```)?/gs)) {
      script += output ? commands : `{\n${commands}} >&2\n`
      expected += output ?? ''
    }
    const installs = /^npm install (.*)$/gm
    for (const [, specs] of script.matchAll(installs)) for (const spec of specs!.split(' ')) install(cwd, spec)
    const { stdout, stderr } = await promisify(execFile)('bash', ['-euc', script.replace(installs, '')], { cwd, env: environment(cwd) })
    assert.notEqual(expected, '')
    // On a slow machine a bundle can be safe by the time that its state is read.
    assert.equal(stdout.replaceAll(': safe', ': executed'), expected, `${stderr}\nprinted:\n${stdout}\nexpected:\n${expected}`)
  } finally {
    rmSync(cwd, { recursive: true })
  }
}

/** A path whose directory exists. */
function place(...parts: string[]): string {
  const path = join(...parts)
  mkdirSync(dirname(path), { recursive: true })
  return path
}

/** Takes a package from our lockfiles. Installing from a git URL compiles the SDK again, and ops/clients/test.sh tests that. */
function install(folder: string, spec: string): void {
  const modules = join(folder, 'node_modules')
  const manifest = (dir: string) => JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'))
  if (spec.startsWith('git+file:')) {
    const { name, files, dependencies } = manifest(sdk)
    for (const part of ['package.json', ...files]) cpSync(join(sdk, part), place(modules, name, part), { recursive: true })
    for (const dependency of Object.keys(dependencies)) symlinkSync(join(sdk, 'node_modules', dependency), place(modules, dependency))
    return
  }
  const [name, version] = spec.split(/(?!^)@/) as [string, string?]
  const found = manifest(join(pinned, name))
  if (version) assert.equal(version, found.version, `the page's version of ${name} is not the pinned one`)
  symlinkSync(join(pinned, name), place(modules, name))
  for (const [program, file] of Object.entries<string>(found.bin ?? {})) symlinkSync(join(pinned, name, file), place(modules, '.bin', program))
}

/** Has Foundry on the path, with a compiler that it need not download. */
function environment(folder: string): NodeJS.ProcessEnv {
  const solc = join(pinned, '../solc.sh')
  const foundry = ['forge', 'cast'].map((tool) => join(pinned, `@foundry-rs/${tool}-${process.platform}-${process.arch.replace('x64', 'amd64')}/bin`))
  return { PATH: [...foundry, process.env.PATH].join(':'), HOME: folder, FOUNDRY_SOLC: solc, FOUNDRY_OFFLINE: 'true', npm_config_update_notifier: 'false' }
}
