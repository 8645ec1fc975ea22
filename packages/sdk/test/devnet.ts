// A devnet of its own for a test: bin/devnet on free ports, in a temporary directory. It agrees on five
// subblocks a slot, so that most transactions are agreed on before a block has them.
import { execFile, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { pace, until } from './server.js'

export const repository = fileURLToPath(new URL('../../../', import.meta.url))

/** What the devnet writes to endpoints.json, as far as it is used here. */
export type Endpoints = {
  l1: string
  sharedSequencer: string
  chains: Record<number, { rpc: string; ws: string; node: string }>
}

export type Devnet = { endpoints: Endpoints; file: string; fund(address: string, ether: string): Promise<unknown>; output(): string; stop(): Promise<void> }

export async function startDevnet(...flags: string[]): Promise<Devnet> {
  const binary = join(repository, 'bin', 'devnet')
  for (const [path, target] of [[binary, 'bin/devnet'], [join(repository, 'build', 'contracts'), 'contracts']] as const)
    if (!existsSync(path)) throw new Error(`${path} is missing: run "make ${target}" first`)
  const dir = mkdtempSync(join(tmpdir(), 'sdk-devnet-'))
  // It ends by itself if this process is killed.
  const times = [`--for=${30 * pace}m`, `--l2.block-time=${pace}`, `--l1.block-time=${2 * pace}`]
  const child = spawn(binary, ['up', '--free-ports', '--lean-genesis', ...times, '--subblocks', '5', '--datadir', dir, ...flags], { cwd: repository, stdio: ['ignore', 'pipe', 'pipe'] })
  let stdout = ''
  child.stdout.on('data', (data) => {
    stdout += data
  })
  let stderr = ''
  child.stderr.on('data', (data) => {
    stderr += data
  })
  let ended = false
  const exited = new Promise<void>((resolve) => child.on('exit', resolve)).then(() => {
    ended = true
  })
  const stop = async () => {
    child.kill('SIGTERM')
    await exited
    rmSync(dir, { recursive: true, force: true })
  }
  // It is written when everything runs.
  const file = join(dir, 'endpoints.json')
  try {
    const text = await until(() => {
      if (ended) throw new Error(`the devnet ended while it started: ${stderr}`)
      return existsSync(file) && readFileSync(file, 'utf8')
    })
    const fund = (address: string, ether: string) => promisify(execFile)(binary, ['fund', '--datadir', dir, '--ether', ether, address])
    return { endpoints: JSON.parse(text), file, fund, output: () => stdout, stop }
  } catch (error) {
    await stop()
    throw error
  }
}
