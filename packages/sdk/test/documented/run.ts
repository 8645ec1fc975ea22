// Runs an example as its page has it. Only the devnet's addresses, its well-known keys and placeholders are replaced.
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import type * as Sdk from '@op-shared-sequencer/sdk'
import * as viem from 'viem'
import * as accounts from 'viem/accounts'
import { environment, follow } from '../reader.js'
import { tools } from '../solc.js'
import { A, B, type Chains, devMnemonic, type User } from './chains.js'
import type { Example } from './manuals.js'

const exec = promisify(execFile)

/** What an example leaves to its reader. */
export type Given = {
  /** For TypeScript. */
  variables?: Record<string, unknown>
  /** For Go and shells. */
  env?: Record<string, string>
  files?: Record<string, unknown>
  /** Each replaces the first occurrence of a text. */
  placeholders?: [string, string][]
}

export type Setting = { example: Example; chains: Chains; user: User }

export const sdkOf = ({ tree }: Example): Promise<typeof Sdk> => import(join(tree, 'node_modules/@op-shared-sequencer/sdk/dist/index.js'))

const operatorURL = /http:\/\/(127\.0\.0\.1:7546|[\w.]+:8570)/g
const devKey = '0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d'

export async function run(setting: Setting, given: Given = {}): Promise<void> {
  const { example, chains, user } = setting
  let code = example.code
    .replaceAll('http://bob:8570', `${chains.endpoints.sharedSequencer}/?as=bob`) // the devnet has one operator
    .replaceAll(operatorURL, chains.endpoints.sharedSequencer)
    .replaceAll('http://127.0.0.1:9545', chains.rpc(A))
    .replaceAll('http://127.0.0.1:9546', chains.rpc(B))
    .replaceAll(devMnemonic, user.mnemonic)
    .replaceAll(devKey, user.key)
  for (const [placeholder, value] of given.placeholders ?? []) code = code.replace(placeholder, value)
  const env = { OP_SHARED_SEQUENCER_RPC: chains.endpoints.sharedSequencer, ROLLUP_A: chains.rpc(A), KEY: user.key, ...given.env }
  switch (example.language) {
    case 'ts':
      return runTypeScript(setting, code, given)
    case 'sh':
      return runCommands(setting, code, { ...given, env })
    case 'go':
      return void (await exec(join(example.tree, 'documented/documented'), [example.name], { env }))
    default:
      return runGuide(example, code)
  }
}

const AsyncFunction = (async () => {}).constructor as FunctionConstructor

async function runTypeScript({ example, chains, user: { account } }: Setting, code: string, { variables }: Given): Promise<void> {
  const sdk = await sdkOf(example)
  const { createClient, createWalletClient, custom, http, parseEther } = viem
  // Later examples of a page go on from its first one.
  const scope = {
    ...sdk,
    ...{ createClient, createWalletClient, custom, http, parseEther },
    modules: { '@op-shared-sequencer/sdk': sdk, viem, 'viem/accounts': accounts },
    console: { log() {}, error: console.error },
    client: createClient({ transport: http(chains.endpoints.sharedSequencer) }).extend(sdk.publicActionsSharedSequencer()),
    rollupA: chains.on(A),
    rollupB: chains.on(B),
    wallet: chains.on(A, account),
    account,
    ...variables,
  }
  const source = code.replace(/^import (\{.*\}) from ('.*')$/gm, 'const $1 = modules[$2]')
  const { code: body } = await tools('esbuild').transform(source, { loader: 'ts' })
  await new AsyncFunction(...Object.keys(scope), `{\n${body}}`)(...Object.values(scope))
}

async function runCommands({ example, user }: Setting, code: string, { env, files = {} }: Given): Promise<void> {
  const cwd = mkdtempSync(join(example.tree, 'commands-'))
  for (const name of ['user.key', 'sender.key']) writeFileSync(join(cwd, name), user.key, { mode: 0o600 })
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), JSON.stringify(content))
  symlinkSync(resolve('build/programs'), join(cwd, 'bin'))
  const usual = environment(cwd)
  // One block lists an operator's commands too, of which the first never ends.
  const script = code.replace(/^\S*op-shared-sequencer (status|check-config|audit) .*$/gm, '')
  await exec('bash', ['-euc', script], { cwd, env: { ...usual, ...env, PATH: `${cwd}/bin:${usual.PATH}` } })
}

async function runGuide({ page, tree }: Example, text: string): Promise<void> {
  const compiler = { FOUNDRY_SOLC: resolve('ops/clients/cached-solc.sh'), SOLC_CACHE: join(tree, '../../solc') }
  await follow(page, text, mkdtempSync(join(tree, '../../guide-')), join(tree, 'node_modules'), compiler)
}

/** Builds one program in each tree, with all the Go examples that its client runs. */
export async function buildGo(examples: Example[]): Promise<void> {
  const inGo = examples.filter(({ language }) => language === 'go')
  for (const tree of new Set(inGo.map((example) => example.tree))) {
    const functions = inGo.filter((example) => example.tree === tree).map(({ name, code }) => `"${name}": func() {\n${completed(code)}},\n`).join('')
    const packages = ['client', 'op-shared-sequencer/intent'].filter((path) => functions.includes(`${basename(path)}.`))
    const imports = packages.map((path) => `import "github.com/op-shared-sequencer/op-shared-sequencer/${path}"\n`).join('')
    const cwd = join(tree, 'documented')
    cpSync('ops/clients/testdata/documented', cwd, { recursive: true })
    writeFileSync(join(cwd, 'examples.go'), `package main\n${imports}var examples = map[string]func(){\n${functions}}\n`)
    await exec(process.env.GO ?? 'go', ['build', '-ldflags=-s -w'], { cwd })
  }
}

/** Adds the error handling that Go examples omit. */
const completed = (code: string) =>
  code
    .replace(/^(?:(\w+), )?err :?= .*\n(?:[\t}].*\n)*/gm, (statement, result = 'nil') => `${statement}handle(${result}, err)\n`)
    .replace('"http://127.0.0.1:8570"', 'operatorURL')
