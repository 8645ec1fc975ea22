// Does what a guide says, in a folder outside the checkout. The working directory has to be the checkout's root.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { scriptOf } from './examples.js'

const pinned = resolve('packages/gateway-e2e/node_modules')

/** The README's other commands build and test the project. In earlier releases its example precedes all sections. */
export function guideIn(page: string, text: string): string {
  if (page !== 'README.md') return text
  const sections = text.split('\n## ')
  return sections.find((section) => section.startsWith('Example\n')) ?? sections[0]!
}

/** Gas depends on the compiler, and a transaction's hash on its fees. Whether a bundle is safe yet depends on the network. */
const comparable = (output: string) =>
  output
    .replace(/\d+ (?=of \d+ on chain)/g, '')
    .replace(/\bgas:? \d+/g, 'gas')
    .replace(/transaction 0x\w{64}/g, 'transaction')
    .replaceAll(': safe', ': executed')

/** Runs a guide's commands, and compares their output with the guide's. `fromGit` is a node_modules with the SDK. */
export async function follow(page: string, guide: string, cwd: string, fromGit: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  const { script, output } = scriptOf(page, guide)
  const installs = /^npm install (.*)$/gm
  for (const [, specs] of script.matchAll(installs)) for (const spec of specs!.split(' ')) install(cwd, spec, fromGit)
  const { stdout, stderr } = await promisify(execFile)('bash', ['-euc', script.replace(installs, ':')], { cwd, env: { ...environment(cwd), ...env } })
  assert.equal(comparable(stdout), comparable(output), `${stderr}\nprinted:\n${stdout}\nexpected:\n${output}`)
}

/** A path whose directory exists. */
function place(...parts: string[]): string {
  const path = join(...parts)
  mkdirSync(dirname(path), { recursive: true })
  return path
}

/** Takes the SDK as npm has installed it from git, and other packages from our lockfile, so that their new versions break no run. */
function install(folder: string, spec: string, fromGit: string): void {
  const modules = join(folder, 'node_modules')
  const manifest = (dir: string) => JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'))
  if (spec.startsWith('git+file:')) {
    const sdk = '@op-shared-sequencer/sdk'
    const { dependencies } = manifest(join(fromGit, sdk))
    cpSync(join(fromGit, sdk), place(modules, sdk), { recursive: true })
    for (const dependency of Object.keys(dependencies)) symlinkSync(join(fromGit, dependency), place(modules, dependency))
    return
  }
  const [name, version] = spec.split(/(?!^)@/) as [string, string?]
  const found = manifest(join(pinned, name))
  if (version) assert.equal(version, found.version, `the page's version of ${name} is not the pinned one`)
  symlinkSync(join(pinned, name), place(modules, name))
  for (const [program, file] of Object.entries<string>(found.bin ?? {})) symlinkSync(join(pinned, name, file), place(modules, '.bin', program))
}

/** Has Foundry on the path, with a compiler that it need not download. */
export function environment(folder: string): NodeJS.ProcessEnv {
  const solc = join(pinned, '../solc.sh')
  const foundry = ['forge', 'cast'].map((tool) => join(pinned, `@foundry-rs/${tool}-${process.platform}-${process.arch.replace('x64', 'amd64')}/bin`))
  return { PATH: [...foundry, process.env.PATH].join(':'), HOME: folder, ETH_POLL_INTERVAL: '1', FOUNDRY_SOLC: solc, FOUNDRY_OFFLINE: 'true', npm_config_update_notifier: 'false' }
}
